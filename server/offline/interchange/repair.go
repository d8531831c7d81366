package interchange

import (
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
)

// A store requires each key's records to be consecutive (see follows). etcd returns its rows without such a check, and
// its bugs have left rows that are not. A compaction can lose the put that recreated a key (etcd #22376), and an
// interrupted defragmentation could bring back compacted rows (etcd #11613). After a restart, etcd also numbers a
// key's next version by counting the remaining rows.
//
// A repair keeps the revision, value and lease of every put. The last record of an existing key also keeps its version
// and create revision, because transactions compare them and locks are ordered by them. Earlier records are renumbered
// to fit, and records are added where renumbering is not enough.

// lostVersionsMax limits the records that a repair adds to one key, so that a damaged number can't exhaust the memory.
const lostVersionsMax = 1000

// follows reports whether r may follow a record of its key with the given version and create revision. The version is
// 0 for a tombstone, or if r is the key's first record.
func follows(r *mvcc.Record, version, create, compacted int64) bool {
	switch main := r.Revision.Main; {
	case r.Version == 0:
		return version > 0 || main == compacted
	case r.Version == 1:
		return version == 0 && r.CreateRevision == main
	case main <= compacted:
		return 2 <= r.CreateRevision && r.CreateRevision <= main
	}
	return r.Version == version+1 && r.CreateRevision == create
}

// repair builds the consecutive history of one key.
type repair struct {
	key       []byte
	compacted int64
	report    *Report
	records   []mvcc.Record // in order; an added record may have the same revision as its neighbor
}

// repairHistory returns consecutive records for all the records of one key, of which only the first may be at or below
// the compacted revision.
func repairHistory(history []mvcc.Record, compacted int64, report *Report) ([]mvcc.Record, error) {
	p := &repair{key: history[0].Key, compacted: compacted, report: report}
	last := history[len(history)-1]
	// The current generation has the puts that the last record's version counts.
	current := len(history)
	for current > 0 && int64(len(history)-current) < last.Version &&
		history[current-1].Version > 0 && history[current-1].Revision.Main >= last.CreateRevision {
		current--
	}
	for _, r := range history[:current] {
		p.addEarlier(r)
	}
	if last.Version == 0 || current < len(history) && p.addCurrent(history[current:]) {
		return p.records, nil
	}
	action := "to import the current keys without history, add --bump-revision=1 --mark-compacted"
	if !follows(&last, 0, 0, last.Revision.Main) {
		action = "delete the key on etcd, compact, and take a new snapshot"
	}
	return nil, fmt.Errorf("%w: key %q has version %d and create revision %d at revision %d, which contradicts its history; %s",
		ErrBadFile, p.key, last.Version, last.CreateRevision, last.Revision.Main, action)
}

func (p *repair) adjusted(format string, args ...any) {
	p.report.adjusted("key %q: %s", p.key, fmt.Sprintf(format, args...))
}

// last returns the last record so far, or a zero record.
func (p *repair) last() mvcc.Record {
	if len(p.records) == 0 {
		return mvcc.Record{}
	}
	return p.records[len(p.records)-1]
}

// addEarlier adds a record that doesn't belong to an existing key's current generation.
func (p *repair) addEarlier(r mvcc.Record) {
	switch before := p.last(); {
	case follows(&r, before.Version, before.CreateRevision, p.compacted):
		p.records = append(p.records, r)
	case r.Version == 0: // a watcher may have seen the lost put, and needs this event
		p.adjusted("the delete at revision %d follows no put; added an empty put before it, which only watches see", r.Revision.Main)
		p.records = append(p.records, mvcc.Record{Key: p.key, Revision: r.Revision, Version: 1, CreateRevision: r.Revision.Main}, r)
	case before.Version == 0:
		p.addAs(r, 1, r.Revision.Main)
	default:
		p.addAs(r, before.Version+1, before.CreateRevision)
	}
}

// addAs adds a put with the given version and create revision.
func (p *repair) addAs(r mvcc.Record, version, create int64) {
	if r.Version != version || r.CreateRevision != create {
		p.adjusted("the superseded put at revision %d now has version %d and create revision %d, instead of %d and %d",
			r.Revision.Main, version, create, r.Version, r.CreateRevision)
	}
	r.Version, r.CreateRevision = version, create
	p.records = append(p.records, r)
}

// addCurrent adds the puts of the current generation, numbered so that the last put stays as it is. It returns false
// if that is impossible.
func (p *repair) addCurrent(puts []mvcc.Record) bool {
	first, last := puts[0], puts[len(puts)-1]
	create, lost := last.CreateRevision, last.Version-int64(len(puts))
	if create < 2 || lost == 0 && first.Revision.Main != create {
		return false
	}
	if first.Revision.Main > p.compacted && !p.beginCurrent(first, create, lost) {
		return false
	}
	for i, r := range puts {
		p.addAs(r, lost+int64(i)+1, create)
	}
	return true
}

// beginCurrent adds the records that must precede first, the oldest remaining put of the current generation: a
// tombstone for the previous generation, and copies of first in place of the lost puts.
func (p *repair) beginCurrent(first mvcc.Record, create, lost int64) bool {
	before := p.last()
	start := first
	start.CreateRevision, start.Version = create, 1
	if create < first.Revision.Main {
		start.Revision = mvcc.Revision{Main: create}
	}
	switch {
	case create <= p.compacted: // one record stands for all the lost puts, and no other may precede it
		if before.Version > 0 || before.Revision.Main > p.compacted {
			return false
		}
		if len(p.records) > 0 {
			p.adjusted("dropped the delete at the compacted revision %d, which the next version contradicts", p.compacted)
		}
		p.records, start.Version = nil, lost
	case before.Revision.Main > create || lost > lostVersionsMax:
		return false
	case start.Revision.Less(before.Revision):
		start.Revision = before.Revision
	}
	if before.Version > 0 {
		p.adjusted("created again at revision %d without a delete; added the delete, which only watches see", create)
		p.records = append(p.records, mvcc.Record{Key: p.key, Revision: start.Revision})
	}
	if lost > 0 {
		p.adjusted("versions before %d are lost; from revision %d, the history has the value of revision %d in their place", lost+1, create, first.Revision.Main)
	}
	for ; start.Version <= lost; start.Version++ {
		p.records = append(p.records, start)
		start.Revision = first.Revision
	}
	return true
}
