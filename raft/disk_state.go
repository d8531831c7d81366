package raft

import "fmt"

// check verifies that the fields of d are consistent with each other. New calls it before using d.
func (d *DiskState) check() error {
	switch {
	case d.First != d.Prev.Index+1 || d.Last+1 < d.First:
		return fmt.Errorf("raft: stored log [%d, %d] is not contiguous with its previous entry %s", d.First, d.Last, d.Prev)
	case d.Prev.Index > d.Snapshot.Last.Index || d.Last < d.Snapshot.Last.Index:
		return fmt.Errorf("raft: stored log (%s, %d] does not cover snapshot %s", d.Prev, d.Last, d.Snapshot.Last)
	case !d.Stamps.valid(d.Last):
		return fmt.Errorf("raft: stamps %v are inconsistent with the stored log, which ends at %d", d.Stamps, d.Last)
	case d.HardState.Commit > d.Last:
		return fmt.Errorf("raft: stored commit index %d exceeds the last index %d", d.HardState.Commit, d.Last)
	}
	if err := d.Snapshot.Check(); err != nil {
		return err
	}
	return d.checkTerms()
}

func (d *DiskState) checkTerms() error {
	if (len(d.Terms) == 0) != (d.Last < d.First) || len(d.Terms) > 0 && d.Terms[0].Index != d.First {
		return fmt.Errorf("raft: terms %v are inconsistent with the stored log [%d, %d]", d.Terms, d.First, d.Last)
	}
	before := d.Prev
	for i, id := range d.Terms {
		if id.Index > d.Last || id.Index <= before.Index || id.Term < before.Term || i > 0 && id.Term == before.Term {
			return fmt.Errorf("raft: terms %v of the stored log are out of order", d.Terms)
		}
		before = id
	}
	if before.Term > d.HardState.Term {
		return fmt.Errorf("raft: stored log has term %d, above the hard state's term %d", before.Term, d.HardState.Term)
	}
	return d.checkTail()
}

func (d *DiskState) checkTail() error {
	var t termTable
	t.load(*d)
	for k, e := range d.Tail {
		if e.Index != d.Last-Index(len(d.Tail)-1-k) || !t.contains(e.ID()) {
			return fmt.Errorf("raft: stored log tail has unexpected entry %s at position %d of %d", e.ID(), k, len(d.Tail))
		}
	}
	if !t.contains(d.Snapshot.Last) {
		return fmt.Errorf("raft: stored log does not contain the snapshot's last entry %s", d.Snapshot.Last)
	}
	for _, c := range d.Configs {
		if !t.contains(c.At) {
			return fmt.Errorf("raft: stored log does not contain the configuration at %s", c.At)
		}
		if err := c.Config.Check(); err != nil {
			return err
		}
	}
	return nil
}

func (t *termTable) load(d DiskState) {
	*t = termTable{prev: d.Prev, last: d.Last, runs: append([]EntryID(nil), d.Terms...)}
}

func (l *entryLog) load(d DiskState) {
	l.terms.load(d)
	l.stamps = d.Stamps
	l.tail.reset(d.Last + 1)
	l.tail.entries = append(l.tail.entries, d.Tail...)
	l.tail.bytes = payloadBytes(d.Tail)
	l.tail.evictable = min(l.tail.first()-1, d.Snapshot.Last.Index)
	l.commit = max(d.HardState.Commit, d.Snapshot.Last.Index)
}
