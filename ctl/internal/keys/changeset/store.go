package changeset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Store is a cluster, as one user sees it.
type Store struct {
	Client  *clientv3.Client
	Timeout time.Duration // of each request; 0 means 5 seconds
}

func (s Store) timeout() time.Duration { return cmp.Or(s.Timeout, 5*time.Second) }

// Entry is a key with its value, revisions and lease.
type Entry struct {
	Key, Value                  string
	Create, Mod, Version, Lease int64
}

func entryOf(kv *mvccpb.KeyValue) *Entry {
	return &Entry{string(kv.Key), string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease}
}

// firstOf returns the first of kvs, or nil.
func firstOf(kvs []*mvccpb.KeyValue) *Entry {
	if len(kvs) == 0 {
		return nil
	}
	return entryOf(kvs[0])
}

// RevisionError means that a revision is compacted or doesn't exist yet.
type RevisionError struct {
	Revision int64
	Oldest   int64 // of a compacted revision: the oldest readable revision, if it is known
	Latest   int64 // of a future revision: the current revision
}

func (e *RevisionError) Error() string {
	switch {
	case e.Latest != 0:
		return fmt.Sprintf("revision %d doesn't exist yet: the current revision is %d", e.Revision, e.Latest)
	case e.Oldest != 0:
		return fmt.Sprintf("revision %d is compacted: the oldest readable revision is %d", e.Revision, e.Oldest)
	}
	return fmt.Sprintf("revision %d is compacted: use a later revision", e.Revision)
}

func (s Store) get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	resp, err := s.Client.Get(ctx, key, opts...)
	if denied(err) {
		err = fmt.Errorf("reading %v: %w", Range{key, string(clientv3.OpGet(key, opts...).RangeBytes())}, err)
	}
	return resp, err
}

// denied reports a missing permission. The server's error names no key, so the caller adds the keys of the request.
func denied(err error) bool { return errors.Is(err, rpctypes.ErrPermissionDenied) }

// Revision returns the current revision, by a linearizable read within the scope.
func (s Store) Revision(ctx context.Context, scope Scope) (int64, error) {
	key, _ := scope.Bounds()
	resp, err := s.get(ctx, key, clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return resp.Header.Revision, nil
}

// Readable returns the oldest revision that is not compacted, and the current revision. It needs the permission to read
// the lowest key.
func (s Store) Readable(ctx context.Context) (oldest, latest int64, err error) {
	const lowest = "\x00"
	oldest = 1
	if _, err = s.get(ctx, lowest, clientv3.WithRev(oldest), clientv3.WithCountOnly()); errors.Is(err, rpctypes.ErrCompacted) {
		oldest, err = s.compactedRevision(ctx, lowest, oldest)
	}
	if err == nil {
		latest, err = s.Revision(ctx, Scope{Key: lowest})
	}
	return oldest, latest, err
}

// explain turns the failure of a read at rev into a RevisionError, if the revision is the cause.
func (s Store) explain(ctx context.Context, err error, scope Scope, rev int64) error {
	switch {
	case errors.Is(err, rpctypes.ErrFutureRev):
		if latest, err := s.Revision(ctx, scope); err == nil {
			return &RevisionError{Revision: rev, Latest: latest}
		}
	case errors.Is(err, rpctypes.ErrCompacted):
		key, _ := scope.Bounds()
		oldest, _ := s.compactedRevision(ctx, key, rev)
		return &RevisionError{Revision: rev, Oldest: oldest}
	}
	return err
}
