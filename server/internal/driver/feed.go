package driver

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

const (
	// feedBytes is the target size of a response's entries: the member stops reading the WAL once it has this many
	// bytes. It is also the size of the parts in which a base snapshot is sent.
	feedBytes = 1 << 20
	// feedReadEntries is the most entries in one read of the WAL. Reads must be short because they block WAL writes.
	feedReadEntries = 128
	// feedRetry is how often awaitLogged checks whether an applied entry has reached this member's WAL.
	feedRetry = 2 * time.Millisecond
)

// feedMember is the part of a Member that a feedSource uses.
type feedMember interface {
	appliedState(ctx context.Context, export bool) (appliedState, error)
	Copies(context.Context, wal.Wanted) ([]raft.Entry, error)
	snapshotCovers(index uint64) bool
	openBase(context.Context, *state.Exporter) (io.ReadCloser, error)
}

// feedSource serves one client of a continuous backup (`holdfast backup --follow`). It sends committed entries and,
// on request, a base snapshot: a full copy of the state, to which later entries apply.
type feedSource struct {
	member  feedMember
	timeout time.Duration
	sent    feed.Position // the end of the last response, which is known to be in this member's history
	base    io.ReadCloser // the base snapshot in progress, or nil
}

// OpenFeed returns the source for one stream of a continuous backup.
func (m *Member) OpenFeed() feed.Source {
	return &feedSource{member: m, timeout: m.set.RequestTimeout()}
}

// appliedState describes the state machine as of its last applied entry.
type appliedState struct {
	feed.Position
	stamps raft.Stamps
	export *state.Exporter // nil unless requested
}

// stampAt returns the random ID ([raft.Stamp]) of the leader that wrote the entry at index, or 0 if it is unknown.
func (a *appliedState) stampAt(index uint64) uint64 {
	if stamps := a.stamps.UpTo(raft.Index(index)); len(stamps) > 0 {
		return stamps[len(stamps)-1].Value
	}
	return 0
}

// appliedState returns a state that includes every write that was acknowledged before the call.
func (m *Member) appliedState(ctx context.Context, export bool) (appliedState, error) {
	if _, err := m.View(ctx, true); err != nil {
		return appliedState{}, err
	}
	var a appliedState
	c := m.newCall(replica.Request{})
	m.driver.post(replica.InspectEvent{Inspect: func(s *state.State, meta raft.SnapshotMeta) {
		if meta.Config.At.Index == 0 { // the first leader has not committed the initial configuration yet
			c.finish(replica.Reply{Err: replica.ErrNoLeader})
			return
		}
		a = appliedState{stamps: meta.Stamps, Position: feed.Position{Lineage: meta.Config.Config.Lineage.ID,
			Index: s.AppliedIndex(), Term: s.AppliedTerm(), HashFormat: s.Format(), Hash: s.Hash(), Revision: s.Revision()}}
		if export {
			a.export = s.Export()
		}
		c.finish(replica.Reply{})
	}})
	if _, err := c.wait(ctx); err != nil {
		return appliedState{}, err
	}
	a.Cluster, a.Stamp = m.Head().Cluster, a.stampAt(a.Index)
	return a, nil
}

func (m *Member) snapshotCovers(index uint64) bool {
	last := m.published.snapshot.Load()
	return last != nil && uint64(last.Index) >= index
}

// Next implements feed.Source.
func (f *feedSource) Next(ctx context.Context, q feed.Request) (r feed.Response, err error) {
	if !q.BaseOnly {
		if r, err = f.advance(ctx, q); err != nil {
			return r, err
		}
	}
	// On a slow link the entries go first: the WAL may discard them, whereas the base snapshot can wait.
	if f.base == nil || !q.BaseOnly && !r.Current {
		return r, nil
	}
	r.Base = make([]byte, feedBytes)
	n, err := io.ReadFull(f.base, r.Base)
	r.Base = r.Base[:n]
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
		r.BaseEnds, err = true, nil
		f.Close()
	}
	return r, err
}

// Close implements feed.Source. It releases the base snapshot in progress.
func (f *feedSource) Close() {
	if f.base != nil {
		_ = f.base.Close() // only releases memory and a temporary file
		f.base = nil
	}
}

// advance builds the response to q, except for the bytes of the base snapshot. If the log continues from q.After,
// the response has the entries that follow, and q.WantBase opens a new base snapshot once those entries reach the
// applied index. If the log has a gap or has diverged, q.Restart opens a new base snapshot.
func (f *feedSource) advance(ctx context.Context, q feed.Request) (r feed.Response, err error) {
	limited, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	applied, err := f.member.appliedState(limited, q.WantBase || q.Restart)
	if err != nil {
		return r, err
	}
	if applied.CRC, err = f.awaitLogged(limited, &applied); err != nil {
		return r, err
	}
	r.End, r.Current = applied.Position, true
	if r.Relation, err = f.compare(limited, q.After, &applied); err == nil && r.Relation == feed.Continues {
		err = f.readEntries(limited, q.After, &applied, &r)
	}
	if err != nil {
		return r, err
	}
	f.sent = r.End
	r.BaseBegins = q.Restart
	if r.Relation == feed.Continues {
		r.BaseBegins = q.WantBase && r.Current
	}
	if r.BaseBegins {
		f.Close()
		f.base, err = f.member.openBase(ctx, applied.export)
	}
	return r, err
}

// read returns a prefix of the committed entries in the range [first, last]. The WAL may still hold a deposed
// leader's entries at those indexes, so read returns nothing unless the WAL contains the last applied entry. That
// entry proves that all earlier ones are committed (Log Matching, Raft §5.3).
func (f *feedSource) read(ctx context.Context, first, last uint64, applied *appliedState) ([]raft.Entry, error) {
	entries, err := f.member.Copies(ctx, wal.Wanted{First: raft.Index(first), Last: raft.Index(last),
		End: raft.EntryID{Term: raft.Term(applied.Term), Index: raft.Index(applied.Index)}})
	for i, e := range entries {
		if uint64(e.Index) != first+uint64(i) { // Copies skips compacted and corrupt entries
			return entries[:i], err
		}
	}
	return entries, err
}

// awaitLogged waits until the last applied entry is in the WAL. The wait is needed because the other members can
// commit an entry before this member has written it. The result is the entry's CRC, or 0 if a snapshot has replaced
// the entry.
func (f *feedSource) awaitLogged(ctx context.Context, applied *appliedState) (crc uint32, err error) {
	if applied.Index == f.sent.Index {
		return f.sent.CRC, nil
	}
	for ; ctx.Err() == nil; time.Sleep(feedRetry) {
		entries, err := f.read(ctx, applied.Index, applied.Index, applied)
		if len(entries) > 0 {
			return entries[0].CRC, nil
		}
		if err != nil || f.member.snapshotCovers(applied.Index) {
			return 0, err
		}
	}
	return 0, ctx.Err()
}

// compare returns Continues if the log position p is provably in this member's history, and Foreign if not.
//
// Each leader writes a random ID, its stamp, to the log. Different stamps at p.Index show that the histories have
// diverged, even if the entry is compacted. Equal stamps are weaker evidence: a leader that is restored from a VM
// snapshot keeps its stamp, but may write different entries. So compare also checks the state hash or the entry's
// CRC, if one is available.
func (f *feedSource) compare(ctx context.Context, p feed.Position, applied *appliedState) (feed.Relation, error) {
	stamp := applied.stampAt(p.Index)
	stamped := stamp != 0 && p.Stamp != 0
	same := stamped
	switch {
	case p.Index == 0, p.Index > applied.Index, p.Cluster != applied.Cluster, p.Lineage != applied.Lineage, stamped && stamp != p.Stamp:
		same = false
	case p == f.sent:
		same = true
	case p.Index == applied.Index && p.HashFormat == applied.HashFormat:
		same = p.Term == applied.Term && p.Hash == applied.Hash
	case p.CRC != 0:
		entries, err := f.read(ctx, p.Index, p.Index, applied)
		if err != nil {
			return feed.Foreign, err
		}
		if len(entries) > 0 {
			same = uint64(entries[0].Term) == p.Term && entries[0].CRC == p.CRC
		}
	}
	if same {
		return feed.Continues, nil
	}
	return feed.Foreign, nil
}

// readEntries adds the entries after p to r. The caller must have set r.End and r.Current as if the response reached
// the last applied entry. If readEntries stops short of that entry, it moves r.End back and clears r.Current. If it
// can't read even the first entry, it sets r.Relation to Gap instead.
func (f *feedSource) readEntries(ctx context.Context, p feed.Position, applied *appliedState, r *feed.Response) error {
	last, bytes := p.Index, 0
	for last < applied.Index && bytes < feedBytes && len(r.Entries)+feedReadEntries <= feed.EntriesMax {
		entries, err := f.read(ctx, last+1, min(last+feedReadEntries, applied.Index), applied)
		if err != nil {
			return err
		}
		if len(entries) == 0 {
			break
		}
		for _, e := range entries {
			bytes += len(e.Data)
		}
		r.Entries, last = append(r.Entries, entries...), last+uint64(len(entries))
	}
	switch last {
	case applied.Index:
	case p.Index:
		r.Relation = feed.Gap
	default:
		e := r.Entries[len(r.Entries)-1]
		r.Current, r.End = false, feed.Position{Cluster: p.Cluster, Lineage: p.Lineage, Index: last, Term: uint64(e.Term),
			Stamp: applied.stampAt(last), CRC: e.CRC, Revision: p.Revision}
	}
	return nil
}
