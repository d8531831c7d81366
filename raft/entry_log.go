package raft

// entryLog is the in-memory view of the Raft log: the term of every entry, the data of the newest
// entries, and the commit index. The driver stores older entries, and reads them on request
// (Output.Load).
//
// Invariants:
//  1. tail.next = terms.last+1.
//  2. terms.prev.Index ≤ commit ≤ terms.last, and commit never decreases.
//  3. Committed entries are never truncated (State Machine Safety, Raft Figure 3).
//  4. Two members' logs that contain the same EntryID are identical up to that entry (Log
//     Matching). The code relies on this property, but a single member cannot verify it.
type entryLog struct {
	terms  termTable
	tail   tail
	commit Index
	extEntryLog
}

func (l *entryLog) last() Index  { return l.terms.last }
func (l *entryLog) end() EntryID { return l.terms.end() }
func (l *entryLog) first() Index { return l.terms.first() }

// term returns the term of the entry at index i. It panics if i is outside [first-1, last].
func (l *entryLog) term(i Index) Term {
	t, ok := l.terms.at(i)
	if !ok {
		panic("raft: term of an index outside the log")
	}
	return t
}

func (l *entryLog) id(i Index) EntryID { return EntryID{Term: l.term(i), Index: i} }

func (l *entryLog) append(e Entry) {
	l.terms.append(e.ID())
	l.tail.append(e)
	l.extAppended(&e)
}

// truncate removes the entries at and after the given index. They must be uncommitted.
func (l *entryLog) truncate(from Index) {
	if from <= l.commit {
		panic("raft: truncation at or below the commit index")
	}
	l.terms.truncate(from)
	l.tail.truncate(from)
	l.extTruncated(from)
}

// reset empties the log after a snapshot was installed. id is the snapshot's last entry.
func (l *entryLog) reset(id EntryID) {
	l.terms.reset(id)
	l.tail.reset(id.Index + 1)
	l.commit = id.Index
}

func (l *entryLog) compact(first Index) {
	if first > l.first() {
		l.terms.compact(first)
		l.tail.trimTo(first)
	}
}

// upToDate reports whether another log, given by its last entry, is at least as up to date as this log.
// The other log must have a higher last term, or the same last term and at least the same length (Raft §5.4.1).
func (l *entryLog) upToDate(other EntryID) bool {
	end := l.end()
	return other.Term > end.Term || other.Term == end.Term && other.Index >= end.Index
}

// firstConflict returns the position in es of the first entry that this log lacks or has with a
// different term. It returns len(es) if the log contains all of es. The caller has checked that the
// entry before es matches.
func (l *entryLog) firstConflict(es []Entry) int {
	for k := range es {
		if !l.terms.contains(es[k].ID()) {
			return k
		}
	}
	return len(es)
}

// matches validates entries that the driver read from disk, which may have been truncated during the read. It
// reports whether es is non-empty, starts at the given index, and is still part of this log. Comparing indexes
// and terms is enough, because they determine an entry's content.
func (l *entryLog) matches(from Index, es []Entry) bool {
	for k := range es {
		if es[k].Index != from+Index(k) || !l.terms.contains(es[k].ID()) {
			return false
		}
	}
	return len(es) > 0
}
