package changeset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// TooLargeError means that the server refused a transaction for its size or its number of operations.
type TooLargeError struct {
	Changes, Bytes int
	Key            string // set if this single change is too large, so that steps don't help
	operations     bool   // the number is the cause
}

func (e *TooLargeError) Error() string {
	limit := "--max-request-bytes"
	if e.operations {
		limit = "--max-txn-ops"
	}
	size := cli.BytesText(int64(e.Bytes))
	if e.Key != "" {
		return fmt.Sprintf("the change of %s (%s) exceeds the server's %s", Text(e.Key), size, limit)
	}
	return fmt.Sprintf("%d changes (%s) in one transaction exceed the server's %s", e.Changes, size, limit)
}

// bytes is the size of a change's key and new value.
func (c Change) bytes() int {
	if c.New == nil {
		return len(c.Key)
	}
	return len(c.Key) + len(c.New.Value)
}

func (t step) tooLarge(cause error) error {
	e := &TooLargeError{Changes: t.to - t.from, operations: errors.Is(cause, rpctypes.ErrTooManyOps)}
	for _, c := range t.changes() {
		e.Bytes += c.bytes()
	}
	if e.Changes == 1 {
		e.Key = t.changes()[0].Key
	}
	return e
}

// ConflictError means that a transaction wrote nothing, because keys changed after the plan was made.
type ConflictError struct {
	Keys []string // as far as a later read found them
}

// keysNamedMax bounds the keys in a message.
const keysNamedMax = 5

// NameKeys lists the first few keys for a message.
func NameKeys(keys []string) string {
	var names []string
	for _, key := range keys[:min(len(keys), keysNamedMax)] {
		names = append(names, Text(key))
	}
	if len(keys) > keysNamedMax {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}

func (e *ConflictError) Error() string {
	if len(e.Keys) == 0 {
		return "conflict: another client changed a key in the meantime"
	}
	return "conflict: another client changed " + NameKeys(e.Keys) + " in the meantime"
}

func (t step) keys() (keys []string) {
	for _, c := range t.changes() {
		keys = append(keys, c.Key)
	}
	return keys
}

// named adds a step's keys to a permission error.
func (t step) named(err error) error {
	if denied(err) {
		return fmt.Errorf("writing %s: %w", NameKeys(t.keys()), err)
	}
	return err
}

// conflict looks for the keys that made a step fail. The conflict is certain even if these reads fail.
func (s Store) conflict(ctx context.Context, t step) error {
	var keys []string
	found, _, _ := s.lookUp(ctx, t.keys(), 0)
	for i, now := range found {
		if c := t.changes()[i]; modOf(now) != modOf(c.Old) {
			keys = append(keys, c.Key)
		}
	}
	for key, end := range t.exclusive {
		resp, err := s.get(ctx, key, clientv3.WithRange(end), clientv3.WithKeysOnly(),
			clientv3.WithMinCreateRev(t.plan.Revision+1), clientv3.WithLimit(keysNamedMax+1))
		if err == nil {
			for _, kv := range resp.Kvs {
				keys = append(keys, string(kv.Key))
			}
		}
	}
	slices.Sort(keys)
	return &ConflictError{slices.Compact(keys)}
}

// UnknownError means that a transaction got no definite response. It is applied entirely or not at all.
type UnknownError struct {
	Changes int
	NotAt   int64 // a later revision at which every key was still unchanged; 0 if no read showed that
	Err     error
}

func (e *UnknownError) Error() string {
	known := "may or may not be applied"
	if e.NotAt != 0 {
		known = fmt.Sprintf("was not in effect at revision %d, but may still be applied", e.NotAt)
	}
	return fmt.Sprintf("outcome unknown: the transaction with %s %s. Cause: %v", cli.Plural(uint64(e.Changes), "change"), known, e.Err)
}

func (e *UnknownError) Unwrap() error { return e.Err }

// Unwritten reports whether the error of a transaction proves that the transaction wrote nothing.
func Unwritten(err error) bool { return refused(err) || ExceedsLimit(err) }

// refused reports whether err proves that a transaction wrote nothing.
func refused(err error) bool {
	var known rpctypes.EtcdError
	return errors.As(err, &known) && (errors.Is(err, rpctypes.ErrTooManyRequests) ||
		slices.Contains([]codes.Code{codes.InvalidArgument, codes.PermissionDenied, codes.Unauthenticated, codes.NotFound}, known.Code()))
}

// verify reads a step's keys after an indefinite error. It returns the revision of the read if all changes are in
// effect. A full database is such an error: etcd applies the write that exceeds the quota, and then reports failure.
func (s Store) verify(ctx context.Context, t step, cause error) (int64, error) {
	unknown := &UnknownError{Changes: t.to - t.from, Err: cause}
	found, rev, err := s.lookUp(ctx, t.keys(), 0)
	if err != nil {
		return 0, unknown
	}
	applied, untouched := true, true
	for i, c := range t.changes() {
		same := modOf(found[i]) == modOf(c.Old)
		applied, untouched = applied && !same && sameValue(found[i], c.New), untouched && same
	}
	switch {
	case applied:
		return rev, nil
	case untouched && errors.Is(cause, rpctypes.ErrNoSpace):
		return 0, cause
	case untouched:
		unknown.NotAt = rev
	}
	return 0, unknown
}
