package changeset

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// verifyEvery is the time between two checks of an open stream. A proxy keeps a stream open through a restore.
const verifyEvery = 10 * time.Second

// ErrRewound means that the store may have lost changes that a Cursor has seen.
var ErrRewound = errors.New("the store has returned to an older state or has a new cluster ID, as after a restore")

// Cursor is the position of a watch. It replaces the watch of etcd's client, which resumes silently after a lost
// connection, even in a restored store whose revisions have another meaning.
type Cursor struct {
	Client  *clientv3.Client
	Timeout time.Duration // of a read
	Scope   Scope
	Next    int64 // the first revision to deliver; 0 for those after the member's revision

	seen    atomic.Pointer[observation] // nil before the first response
	cluster atomic.Uint64               // the ID in the first response; etcd's proxy reports none
}

// observation is a fact about the store's history that only a restore can undo.
type observation struct {
	revision int64         // the store has reached this revision
	newest   *mvccpb.Event // the state of the last changed key at revision; nil if unknown
}

// Read returns the current keys, and moves the cursor to the next revision.
func (c *Cursor) Read(ctx context.Context) (*clientv3.GetResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	key, end := c.Scope.Bounds()
	resp, err := c.Client.Get(ctx, key, clientv3.WithRange(end))
	if err != nil {
		return nil, err
	}
	c.Next = resp.Header.Revision + 1
	seen := &observation{revision: resp.Header.Revision}
	for _, kv := range resp.Kvs {
		if kv.ModRevision > seen.newest.GetKv().GetModRevision() {
			seen.newest = &mvccpb.Event{Kv: kv}
		}
	}
	c.cluster.Store(resp.Header.ClusterId)
	c.seen.Store(seen)
	return resp, nil
}

// Watch opens one stream, and returns the error that ends the stream. deliver gets the events of whole revisions, and
// the revision up to which all events are delivered. A report of progress has no events.
func (c *Cursor) Watch(ctx context.Context, deliver func(events []*mvccpb.Event, revision int64) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stream, err := pb.NewWatchClient(c.Client.ActiveConnection()).Watch(clientv3.WithRequireLeader(ctx),
		grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return clientv3.ContextError(ctx, err)
	}
	key, end := c.Scope.Bounds()
	// Progress is never requested: older releases of etcd respond ahead of events, and their proxy panics.
	create := &pb.WatchCreateRequest{Key: []byte(key), RangeEnd: []byte(end), StartRevision: c.Next, ProgressNotify: true}
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}) // Recv returns the stream's error
	go func() { cancel(c.monitor(ctx)) }()
	for err == nil {
		var resp *pb.WatchResponse
		switch resp, err = stream.Recv(); {
		case err != nil:
		case resp.CompactRevision != 0:
			err = rpctypes.ErrCompacted
		case resp.Canceled:
			err = fmt.Errorf("the server canceled the watch (%s)", cmp.Or(resp.CancelReason, "no reason was given"))
		case resp.Created && c.seen.Load() != nil:
			err = c.verify(ctx, true)
		case resp.Created:
			c.Next = cmp.Or(c.Next, resp.Header.GetRevision()+1)
			c.cluster.Store(resp.Header.GetClusterId())
			c.seen.Store(&observation{revision: resp.Header.GetRevision()})
		case len(resp.Events) == 0:
			c.advance(resp.Header.GetRevision())
			err = deliver(nil, resp.Header.GetRevision())
		default:
			last := resp.Events[len(resp.Events)-1]
			c.Next = last.Kv.ModRevision + 1
			c.seen.Store(&observation{last.Kv.ModRevision, last})
			err = deliver(resp.Events, last.Kv.ModRevision)
		}
	}
	if errors.Is(context.Cause(ctx), ErrRewound) {
		return ErrRewound
	}
	return clientv3.ContextError(ctx, err)
}

// advance moves the cursor past revisions without events, so that an idle watch can resume after their compaction.
func (c *Cursor) advance(revision int64) {
	if seen := c.seen.Load(); seen != nil && revision >= c.Next {
		c.Next = revision + 1
		c.seen.Store(&observation{revision, seen.newest})
	}
}

// monitor verifies the cursor, until ctx ends or the result is ErrRewound.
func (c *Cursor) monitor(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(verifyEvery):
		}
		if err := c.verify(ctx, false); errors.Is(err, ErrRewound) {
			return err
		}
	}
}

// verify returns ErrRewound if the cluster's ID has changed, its revision has gone backwards, or its history lacks the
// newest change. The read is linearizable, so a lagging member is not mistaken for a restored member.
func (c *Cursor) verify(ctx context.Context, compareValue bool) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	seen := cmp.Or(c.seen.Load(), &observation{})
	newest, want := seen.newest, seen.newest.GetKv()
	var opts []clientv3.OpOption
	if newest != nil {
		opts = append(opts, clientv3.WithRev(seen.revision))
	}
	if !compareValue || newest == nil {
		opts = append(opts, clientv3.WithKeysOnly())
	}
	resp, err := c.Client.Get(ctx, cmp.Or(string(want.GetKey()), c.Scope.Key, "\x00"), opts...)
	switch {
	case errors.Is(err, rpctypes.ErrCompacted): // the store has passed the revision, and no evidence remains
		c.seen.CompareAndSwap(seen, &observation{revision: seen.revision})
		return nil
	case errors.Is(err, rpctypes.ErrFutureRev), err == nil && resp.Header.Revision < seen.revision:
		return ErrRewound
	case err == nil && c.cluster.Load() != 0 && resp.Header.ClusterId != c.cluster.Load():
		return ErrRewound
	case err != nil, newest == nil, newest.Type == mvccpb.Event_DELETE && len(resp.Kvs) == 0:
		return err
	case len(resp.Kvs) == 0, resp.Kvs[0].ModRevision != want.ModRevision, compareValue && !bytes.Equal(resp.Kvs[0].Value, want.Value):
		return ErrRewound
	}
	return nil
}

// Disconnected reports whether an error of Watch concerns only the stream or its member, so that a new stream may work.
func Disconnected(err error) bool {
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return known.Code() == codes.Unavailable && !errors.Is(err, rpctypes.ErrNoLeader)
	}
	return status.Code(err) == codes.Unavailable || status.Code(err) == codes.Internal || errors.Is(err, context.DeadlineExceeded)
}
