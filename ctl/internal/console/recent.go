package console

import (
	"context"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// The limits of the list of recent changes.
const (
	recentRevisions      = 200      // that are replayed
	recentRevisionsMax   = 5000     // that are replayed if keys with leases leave the list short
	recentKeysMax        = 10       // rows for keys without a lease
	recentFoldsMax       = 3        // rows for keys with leases
	recentPerRevisionMax = 3        // so that one import doesn't displace all other changes
	recentExaminedMax    = 10       // changes of one revision among which the keys without a lease are sought
	replayBytesMax       = 16 << 20 // that one watch reads
)

// recentChange is the latest change of a key.
type recentChange struct {
	Key      key    `json:"key"`
	Kind     string `json:"kind"` // "add", "change" or "delete"
	Revision int64  `json:"revision"`
	Value    string `json:"value"`  // an excerpt
	Others   int    `json:"others"` // further keys that the revision changed; a lower bound if the list is partial
	// Fold is set for a key with a lease. The row then stands for all such keys of this folder, which changed in
	// Repeats further revisions.
	Fold    key `json:"fold"`
	Repeats int `json:"repeats"`

	By *attribution `json:"by,omitempty"`

	leased   bool
	previous int64 // the revision of the key's previous change, or 0 if the replay doesn't know it
	excess   bool  // the change stands for those beyond recentExaminedMax that may have no lease
	outdated bool  // a read has found a later change
}

type recentChanges struct {
	Changes  []recentChange `json:"changes"`  // newest first
	Revision int64          `json:"revision"` // request.Since for the next changes
	Partial  bool           `json:"partial"`  // revisions were skipped for their size
}

// recent returns the readable keys that changed last: the rows q.Shown, updated with the changes after revision q.Since.
// It replays the latest revisions with a watch, so its cost doesn't depend on the number of keys. A range that is sorted
// by revision would visit every key, and would miss deletions.
func recent(ctx context.Context, c *session, q *request) (any, error) {
	parts, err := c.readable(span{})
	if err != nil {
		return nil, err
	}
	until, err := c.revision(ctx)
	if err != nil {
		return nil, err
	}
	list, err := c.replayRecent(ctx, q, parts, until)
	if err != nil {
		return nil, err
	}
	var lookups []lookup
	for i, row := range list.Changes {
		if row.By == nil { // the page's rows keep their attributions
			lookups = append(lookups, lookup{row.Key, row.Revision, &list.Changes[i].By})
		}
	}
	err = c.attribute(ctx, lookups...)
	return list, err
}

// replayRecent replays more revisions only if keys with leases leave the list short.
func (c *session) replayRecent(ctx context.Context, q *request, parts spans, until int64) (recentChanges, error) {
	changes, err := c.newReplay(parts, until).list(ctx, q, recentRevisions)
	if err != nil {
		return recentChanges{}, err
	}
	edits, folds := countRows(changes.Changes, q.Since)
	if folds == 0 || edits == recentKeysMax || changes.Partial || until-max(q.Since, 1) <= recentRevisions {
		return changes, nil
	}
	if more, err := c.newReplay(parts, until).list(ctx, q, recentRevisionsMax); err == nil && !more.Partial {
		return more, nil
	}
	return changes, nil
}

// list replays at most so many revisions after q.Since, and puts their rows before the page's rows.
func (r *replay) list(ctx context.Context, q *request, revisions int64) (_ recentChanges, err error) {
	older := r.adopt(q.Shown)
	if q.Since > r.until { // a restore has lowered the revision
		r.gapEnd = r.until + 1
	}
	const firstChange = 2 // revision 1 is the empty store
	for from := max(firstChange, q.Since+1, r.until-revisions+1); from <= r.until; {
		if from > q.Since+1 {
			r.gapEnd = from
		}
		if from, err = r.watch(ctx, from); err != nil {
			return recentChanges{}, err
		}
	}
	changes := r.inOrder()
	if err := r.session.markLeasedDeletions(ctx, changes); err != nil {
		return recentChanges{}, err
	}
	rows, err := r.confirmed(ctx, rowsOf(append(listedOf(changes), older...), r.latest))
	return recentChanges{rows, r.until, r.partial}, err
}

// adopt turns the page's rows into changes that precede the replay.
func (r *replay) adopt(shown []recentChange) (older []recentChange) {
	for _, row := range shown[:min(len(shown), recentKeysMax+recentFoldsMax)] {
		if row.Revision <= r.until {
			row.leased = row.Fold != ""
			r.latest.note(row.Key, row.Revision)
			older = append(older, row)
		}
	}
	return older
}

// replay collects the first changes of each revision up to until.
type replay struct {
	session    *session
	parts      spans
	until      int64
	byRevision map[int64][]recentChange
	latest     latestRevisions
	partial    bool
	gapEnd     int64 // the replay may have missed changes before this revision; 0 if it has missed none
}

func (c *session) newReplay(parts spans, until int64) *replay {
	return &replay{session: c, parts: parts, until: until, byRevision: map[int64][]recentChange{}, latest: latestRevisions{}}
}

// watch reads the changes from a revision on, and returns a later revision at which to continue. It uses the stream
// directly, because etcd's client would join the fragments of a deletion of a million keys in memory.
func (r *replay) watch(ctx context.Context, from int64) (next int64, err error) {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), r.session.timeout)
	defer cancel()
	stream, err := pb.NewWatchClient(r.session.ActiveConnection()).Watch(ctx, grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(requestBytesMax))
	if err != nil {
		return 0, err
	}
	progress, allCreated := changeset.NewProgress(ctx, r.session.Client), make(chan struct{})
	go func() {
		r.create(stream, from)
		askProgress(ctx, stream, progress, allCreated)
	}()
	for created, size := 0, 0; ; {
		response, err := stream.Recv()
		switch {
		case err != nil:
			return 0, err
		case response.CompactRevision != 0:
			clear(r.byRevision) // the next watch repeats the events of the other ranges
			r.gapEnd = max(response.CompactRevision, from+1)
			return r.gapEnd, nil
		case response.Canceled:
			return 0, watchRefusal(response.CancelReason)
		case response.Created:
			created++
			if created == len(r.parts) {
				close(allCreated)
			}
		case len(response.Events) == 0:
			if created == len(r.parts) && response.Header.GetRevision() >= r.until && progress.Trusted() {
				return r.until + 1, nil
			}
		default:
			if response.Events[0].Kv.ModRevision <= r.until {
				progress.NoteEvents()
			}
			size += r.add(response.Events)
			last := response.Events[len(response.Events)-1].Kv.ModRevision
			if len(r.parts) == 1 && (last > r.until || last == r.until && !response.Fragment) {
				return r.until + 1, nil
			} else if size > replayBytesMax {
				return r.skip(last), nil
			}
		}
	}
}

// watchRefusal is the reason why a server has canceled a watch.
type watchRefusal string

func (r watchRefusal) Error() string { return string(r) }

// create requests a watch for each range. Recv reports any error.
func (r *replay) create(stream pb.Watch_WatchClient, from int64) {
	for _, part := range r.parts {
		first, end := part.wire()
		create := &pb.WatchCreateRequest{Key: []byte(first), RangeEnd: []byte(end), StartRevision: from, Fragment: true}
		_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	}
}

// askProgress sends progress requests from the creation of all watches until ctx ends. Recv reports any error.
func askProgress(ctx context.Context, stream pb.Watch_WatchClient, progress *changeset.Progress, allCreated <-chan struct{}) {
	select {
	case <-ctx.Done():
		return
	case <-allCreated:
	}
	for created := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(changeset.ProgressEvery):
		}
		if progress.MayAsk(created) {
			_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
		}
	}
}

// add returns the size of the events' keys and values.
func (r *replay) add(events []*mvccpb.Event) (size int) {
	for _, e := range events {
		size += len(e.Kv.Key) + len(e.Kv.Value)
		if e.Kv.ModRevision > r.until {
			continue
		}
		k, revision := key(e.Kv.Key), e.Kv.ModRevision
		previous := r.latest[k]
		r.latest.supersede(k, revision)
		changes := r.byRevision[revision]
		if excess := len(changes) == recentExaminedMax; len(changes) < recentExaminedMax || excess && e.Kv.Lease == 0 {
			changes = append(changes, recentChange{
				Key: k, Kind: kindOf(e), Revision: revision, Value: excerpt(e.Kv.Value),
				leased: e.Kv.Lease != 0, previous: previous, excess: excess,
			})
			r.byRevision[revision] = changes
			r.latest.note(k, revision)
		}
		if len(changes) > 1 {
			changes[0].Others++
		}
	}
	return size
}

func kindOf(e *mvccpb.Event) string {
	switch {
	case e.Type == mvccpb.Event_DELETE:
		return "delete"
	case e.Kv.Version == 1:
		return "add"
	}
	return "change"
}

// skip abandons a watch that has read too much at a revision, and returns the start of the last eighth of the rest.
func (r *replay) skip(revision int64) (next int64) {
	r.partial = true
	if revision >= r.until {
		r.gapEnd = r.until
		return r.until + 1
	}
	next = r.until - (r.until-revision)/8
	for later := next; later <= r.until; later++ {
		delete(r.byRevision, later) // of another range
	}
	return next
}

// inOrder returns the changes, newest revision first.
func (r *replay) inOrder() (list []recentChange) {
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(r.byRevision))) {
		for _, c := range r.byRevision[revision] {
			c.Others = r.byRevision[revision][0].Others
			list = append(list, c)
		}
	}
	return list
}
