package conn

import (
	"errors"
	"strings"
)

// unusedContext is the reason why a command ignores $HOLDFAST_CONTEXT, followed by the next step. The value is "" if the
// variable is unset, in use, or replaced by --context.
type unusedContext string

// unusedContextError is an error that the unused context's certificates or user might have prevented.
type unusedContextError struct {
	err    error
	unused unusedContext
}

func (e *unusedContextError) Unwrap() error { return e.err }

func (e *unusedContextError) Error() string {
	text, separator := e.err.Error(), "; "
	if strings.Contains(text, "\n") {
		separator = "\n"
	}
	return text + separator + "$HOLDFAST_CONTEXT is unused, because " + string(e.unused)
}

// explain adds the reason to an error, once.
func (u unusedContext) explain(err error) error {
	if u == "" || errors.As(err, new(*unusedContextError)) {
		return err
	}
	return &unusedContextError{err, u}
}

// explainTLS is explain for a failed connection, and returns any error but a tlsSettingsError unchanged.
func (u unusedContext) explainTLS(err error) error {
	if !errors.As(err, new(tlsSettingsError)) {
		return err
	}
	return u.explain(err)
}

// ExplainTLS adds to a failed connection's error that $HOLDFAST_CONTEXT is unused, if that can be the cause.
func (f *Flags) ExplainTLS(err error) error { return f.login.unused.explainTLS(err) }
