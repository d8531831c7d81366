package condition

import (
	"errors"
	"iter"
	"strings"
)

// Set is a set of conditions. The empty set describes a healthy member.
type Set uint32

// Each constant is the set of one condition. The table gives the meaning of each condition.
const (
	Starting Set = 1 << iota
	DataDirRemoved
	Diverged
	NoLeader
	ElectionOverdue
	NotServing
	Learner
	Joining
	NoVote
	CatchingUp
	Stranded
	SlowDisk
	DiskFull
	FullBesideQuorum
	NoSpaceForSnapshot
	CorruptAlarm
	NoSpaceAlarm
	MemoryFull
	Draining
	Stopped

	count = iota
)

// If returns c if holds is true, and otherwise the empty set.
func If(holds bool, c Set) Set {
	if holds {
		return c
	}
	return 0
}

// Has reports whether s has any of the given conditions.
func (s Set) Has(conditions Set) bool { return s&conditions != 0 }

// First returns the condition of s that has precedence among the given conditions, or the empty set.
func (s Set) First(among Set) Set { return (s & among).first().condition }

// Err returns the error of a request that the first condition of s refuses, or nil if that condition refuses nothing.
func (s Set) Err() error { return s.first().err }

// WatchErr returns the error with which the first condition of s ends a watch, or a wait for a lock or an election.
func (s Set) WatchErr() error { return s.first().streams.watchErr }

// Check returns the name of the check of /readyz that the first condition of s fails, or "".
func (s Set) Check() string { return s.first().readiness.check }

// Diverts reports whether a request of the given kind must take the slow path, because a condition may refuse it.
func (s Set) Diverts(kind Requests) bool { return s.Has(diverting[kind]) }

// diverting has the conditions that divert each kind of request, so that the fast path doesn't search the table.
var diverting = func() (sets [GrowingWrites + 1]Set) {
	for i := range table {
		for kind := table[i].diverts; kind != 0 && kind <= GrowingWrites; kind++ {
			sets[kind] |= table[i].condition
		}
	}
	return sets
}()

// Permanent reports whether err is the error of a condition that makes further attempts at this member pointless.
func Permanent(err error) bool {
	for i := range table {
		if table[i].permanent && errors.Is(err, table[i].err) {
			return true
		}
	}
	return false
}

// String returns the names of the conditions, in order of precedence.
func (s Set) String() string {
	var names []string
	for r := range s.rows() {
		names = append(names, r.name)
	}
	return strings.Join(names, ", ")
}

// rows yields the rows of the conditions in s, in order of precedence.
func (s Set) rows() iter.Seq[*row] {
	return func(yield func(*row) bool) {
		for i := range table {
			if s.Has(table[i].condition) && !yield(&table[i]) {
				return
			}
		}
	}
}

// first returns the row of the first condition of s. The empty set has a row without effects.
func (s Set) first() row {
	for r := range s.rows() {
		return *r
	}
	return row{}
}
