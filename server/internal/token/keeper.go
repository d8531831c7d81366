package token

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// Keeper makes tokens and tells whose they are.
type Keeper interface {
	// Sign makes a token for a user whose password was compared, and is the same in v. ""
	// without an error means that the token takes a login in the log, under a
	// Prefix.
	Sign(u *auth.User, v *auth.View) (string, error)
	// Prefix is the random part of a token that the log completes.
	Prefix() string
	// Assigned is called with each login that this member applies.
	Assigned(state.Token)
	// Who returns the caller whose token it is, judged by a view of the users.
	// The error is auth.ErrInvalidToken if the token is unknown or void.
	Who(text string, v *auth.View) (auth.Caller, error)
}

// ErrOptions: --auth-token has a wrong value, or its files can't be used.
var ErrOptions = errors.New("auth: invalid auth options")

// New makes the keeper that --auth-token describes: "simple", or "jwt" followed
// by options NAME=VALUE, separated by commas. ttl is that of simple tokens. lineage returns
// the ID of the cluster's history, or 0 while that is unknown. The warnings name options that have no effect.
func New(spec string, ttl time.Duration, lineage func() uint64) (k Keeper, warnings []string, err error) {
	kind, rest, _ := strings.Cut(spec, ",")
	options, unknown, err := parseOptions(rest)
	if err != nil {
		return nil, nil, fmt.Errorf("--auth-token=%s: %w", kind, err)
	}
	switch kind {
	case "simple":
		return NewSimple(ttl), nil, nil
	case "jwt":
		if k, err = newJWT(options, lineage); err != nil {
			return nil, nil, fmt.Errorf("--auth-token=jwt: %w", err)
		}
		return k, unknown, nil
	}
	return nil, nil, fmt.Errorf("--auth-token=%s: %w: the type must be simple or jwt", kind, ErrOptions)
}

var known = map[string]bool{"sign-method": true, "pub-key": true, "priv-key": true, "ttl": true}

func parseOptions(list string) (options map[string]string, unknown []string, err error) {
	options = map[string]string{}
	if list == "" {
		return options, nil, nil
	}
	for o := range strings.SplitSeq(list, ",") {
		name, value, ok := strings.Cut(o, "=")
		if !ok || strings.Contains(value, "=") {
			return nil, nil, fmt.Errorf("%w: %q is not NAME=VALUE", ErrOptions, o)
		}
		if _, twice := options[name]; twice {
			return nil, nil, fmt.Errorf("%w: %s is set twice", ErrOptions, name)
		}
		options[name] = value
		if !known[name] {
			unknown = append(unknown, "--auth-token: unknown JWT option "+name)
		}
	}
	return options, unknown, nil
}
