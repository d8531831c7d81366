package archive

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Change is the effect of one command.
type Change struct {
	Point
	User      string // "" without authentication, and for the cluster's own commands
	Operation string // one of Operations, or FromBase
	Detail    string // the lease, user, role or member; never a password, hash or token
	// Puts and Deletes count the keys.
	Puts, Deletes int
	// Keys yields the new version of each changed key. Version is 0 for a deletion. Keys may only be used while the change
	// is visited, and the slices must not be modified.
	Keys iter.Seq2[int, mvcc.KeyValue]
}

// KeyCount returns the number of changed keys.
func (c *Change) KeyCount() int { return c.Puts + c.Deletes }

func (c *Change) setKeys(keys iter.Seq2[int, mvcc.KeyValue]) {
	c.Keys = keys
	for _, kv := range keys {
		if kv.Version == 0 {
			c.Deletes++
		} else {
			c.Puts++
		}
	}
}

// FromBase is the operation of a key's version that is only known from a base, and so has no user or exact time.
const FromBase = "base"

// Filter selects changes. The zero value selects all changes.
type Filter struct {
	History string
	// Key selects the changes of one key or, with Prefix, of all keys that begin with Key.
	Key    string
	Prefix bool
	// FromRevision and ToRevision are inclusive. Since and Until select the changes that may be within those times.
	FromRevision, ToRevision int64
	Since, Until             Time
	// Bases adds the versions in the first base of each span.
	Bases bool
}

func (f *Filter) hasKey(key []byte) bool {
	return f.Key == "" || string(key) == f.Key || f.Prefix && bytes.HasPrefix(key, []byte(f.Key))
}

// startsAfter reports whether the filter excludes all changes up to the mark.
func (f *Filter) startsAfter(m *Mark) bool {
	return m.HashFormat != 0 && m.Revision < f.FromRevision || m.Received < f.Since
}

// endsBefore reports whether the filter excludes a change with this revision and earliest time.
func (f *Filter) endsBefore(revision int64, earliest Time) bool {
	return f.ToRevision != 0 && revision > f.ToRevision || f.Until != 0 && earliest > f.Until
}

// Changes replays the archive, and calls visit for the selected changes in log order. Duplicate and refused commands,
// and commands without an effect, are not changes. Changes skips damaged parts, which Err then reports.
func (a *Archive) Changes(f Filter, visit func(*Change) error) error {
	histories, err := a.Select(f.History)
	if err != nil {
		return err
	}
	for _, h := range histories {
		u := &auditor{filter: &f, history: h, visit: visit}
		for u.auditSpans(a) == errFoundDamage && u.err == nil {
		}
		if u.err != nil {
			return u.err
		}
	}
	return nil
}

// spansOf returns the spans of the history that the filter selects, or of all histories.
func (a *Archive) spansOf(f Filter) (spans []*Span) {
	histories, _ := a.Select(f.History) // an unknown history has no spans
	for _, h := range histories {
		spans = append(spans, h.Spans...)
	}
	return spans
}

// Gaps describes the missing parts, within and between histories, that may have had changes which the filter selects.
func (a *Archive) Gaps(f Filter) (list []string) {
	spans := a.spansOf(f)
	for i := 1; i < len(spans); i++ {
		before, after := spans[i-1].History, spans[i].History
		switch end, next := spans[i-1].To, spans[i].From; {
		case f.endsBefore(end.Revision, end.Confirmed):
		case before == after && !f.startsAfter(&next):
			list = append(list, "history "+after.ID+" is missing "+Missing(end, next))
		case before != after && next.Received >= f.Since:
			list = append(list, fmt.Sprintf("history %s doesn't continue history %s: any changes from %v to %v are missing",
				after.ID, before.ID, end.Confirmed, next.Received))
		}
	}
	return list
}

// Omissions describes the gaps and the probably missing files, whose changes Changes skips without an error.
func (a *Archive) Omissions(f Filter) []string { return append(a.Gaps(f), a.Suspicions()...) }

// Period returns the times between which the selected histories have recorded changes. Both are 0 if there is no span.
func (a *Archive) Period(f Filter) (from, to Time) {
	if spans := a.spansOf(f); len(spans) > 0 {
		from = spans[0].From.Received
		to = max(from, last(spans).To.Confirmed)
	}
	return from, to
}

// auditor reports the changes of one history.
type auditor struct {
	filter  *Filter
	history *History
	visit   func(*Change) error
	err     error // of visit
	done    Point // the end of the previous replay; a later replay doesn't report changes up to this point again

	replay *replayer
	hub    *mvcc.Hub // has one watcher, of all keys
	keys   int64     // the number of keys before the current command
	tables tables    // before the current command
}

func (u *auditor) auditSpans(a *Archive) (err error) {
	for _, s := range u.history.Spans {
		if u.err != nil || s.To.Index <= u.done.Entry || u.filter.startsAfter(&s.To) ||
			!u.filter.Bases && u.filter.endsBefore(s.From.Revision, 0) {
			continue
		}
		files := s.filesFrom(u.filter.startsAfter)
		if u.filter.Until != 0 {
			files = a.filesUntil(files, u.filter.Until)
		}
		if u.replay, err = a.load(files[0]); err != nil {
			return err
		}
		if u.filter.Bases {
			u.reportBase()
		}
		u.attach()
		err = u.replay.run(files)
		u.done = u.replay.point(u.history)
		if err != nil {
			return err
		}
	}
	return nil
}

// filesUntil drops the trailing files whose changes are all later than until, and keeps the base files[0]. It reads those
// files without replay, because an earlier time follows a later time after the clock has jumped back.
func (a *Archive) filesUntil(files []*file, until Time) []*file {
	for len(files) > 1 && (last(files).isBase() || a.isLater(last(files), until)) {
		files = files[:len(files)-1]
	}
	return files
}

// isLater reports whether a segment is readable, and all its batches are later than t.
func (a *Archive) isLater(f *file, t Time) bool {
	err := a.eachBatch(f, func(b *batch) error {
		if b.earliest <= t {
			return errStop
		}
		return nil
	})
	return err == nil
}

func (u *auditor) attach() {
	r := u.replay
	u.keys, u.tables = r.state.Store().Keys(), tablesOf(r.state)
	u.watch()
	r.afterCommand = u.afterCommand
	r.afterConfig = func() {
		for _, c := range memberChanges(u.tables.members, r.state.Members()) {
			c.setKeys(slices.All([]mvcc.KeyValue{}))
			u.report(&c)
		}
		u.tables = tablesOf(r.state)
	}
	r.stopBefore = func(*batch) bool { return u.err != nil || u.filter.endsBefore(r.state.Revision(), 0) }
}

// watch replaces the hub with a hub that delivers the changes after the current revision.
func (u *auditor) watch() {
	u.hub = mvcc.NewHub(u.replay.state.Store(), mvcc.HubOptions{})
	u.hub.Open(0)
	u.hub.Grant(0, mvcc.Credit{Responses: math.MaxInt32, Bytes: math.MaxInt32})
	u.hub.Create(0, &mvcc.WatchRequest{Key: []byte{0}, End: []byte{0}})
}

func keyValueOf(v mvcc.Record) mvcc.KeyValue {
	return mvcc.KeyValue{Key: v.Key, Value: v.Value, CreateRevision: v.CreateRevision, ModRevision: v.Revision.Main, Version: v.Version, Lease: v.Lease}
}

func (u *auditor) reportBase() {
	at := u.replay.point(u.history)
	u.err = u.replay.state.View().KV.Export(func(v mvcc.Record) error {
		at.Revision = v.Revision.Main
		if !u.filter.hasKey(v.Key) || at.Revision <= u.done.Revision || u.filter.endsBefore(at.Revision, 0) {
			return nil
		}
		c := Change{Point: at, Operation: FromBase}
		c.setKeys(slices.All([]mvcc.KeyValue{keyValueOf(v)}))
		return u.visit(&c)
	})
}

func (u *auditor) afterCommand(command *state.Encoded, result *state.Result) {
	if result.Err != nil {
		return
	}
	c := Change{User: command.Caller.Name}
	c.setKeys(u.changedKeys())
	if c.KeyCount() == 0 && u.filter.Key != "" {
		return
	}
	body, _ := state.DecodeBody(command.Body) // the state machine has just decoded the same bytes
	before := u.tables
	if c.KeyCount() == 0 {
		u.tables = tablesOf(u.replay.state)
	}
	if c.describe(body, before, u.tables) {
		u.report(&c)
	}
}

// A deletion is large if it has more than largeDeleteKeys keys, and more than one key for each largeDeleteBytes of the store.
const largeDeleteKeys, largeDeleteBytes = 1024, 4096

// changedKeys returns the versions that were written since the last call, if the filter selects their keys.
//
// The hub holds all events of a revision at once, which for a large deletion takes several times the store's memory.
// Such a revision is read from an export instead, which needs little memory but visits the whole store.
func (u *auditor) changedKeys() iter.Seq2[int, mvcc.KeyValue] {
	store := u.replay.state.Store()
	deleted := u.keys - store.Keys()
	u.keys = store.Keys()
	if deleted <= max(largeDeleteKeys, store.Bytes()/largeDeleteBytes) {
		return slices.All(u.publishedKeys())
	}
	u.watch()
	return func(yield func(int, mvcc.KeyValue) bool) {
		export, n := store.View().Exporter(), 0
		defer export.Close()
		for v, ok := export.Next(); ok; v, ok = export.Next() {
			if v.Revision.Main == store.Revision() && u.filter.hasKey(v.Key) {
				if !yield(n, keyValueOf(v)) {
					return
				}
				n++
			}
		}
	}
}

func (u *auditor) publishedKeys() (keys []mvcc.KeyValue) {
	var responses []mvcc.WatchResponse
	u.hub.Publish(func(_ mvcc.StreamID, list []mvcc.WatchResponse) { responses = slices.Concat(responses, list) })
	for _, response := range responses {
		u.hub.Grant(0, response.Cost())
		for _, event := range response.Events {
			if u.filter.hasKey(event.KV.Key) {
				keys = append(keys, event.KV)
			}
		}
	}
	return keys
}

func (u *auditor) report(c *Change) {
	c.Point = u.replay.point(u.history)
	if f := u.filter; u.err == nil && c.Entry > u.done.Entry && (f.Key == "" || c.KeyCount() > 0) &&
		c.Revision >= f.FromRevision && c.Time.Latest >= f.Since && !f.endsBefore(c.Revision, c.Time.Earliest) {
		u.err = u.visit(c)
	}
}
