package mvcc

import (
	"encoding/binary"
	"errors"
)

// Attribution is the time and the author of a revision. It only informs: no command, order or deletion depends on it.
// The zero value means that both are unknown.
type Attribution struct {
	// Time is in milliseconds since the Unix epoch, from 1 to TimeMax. A later revision may have an earlier time.
	Time int64
	// User is the authenticated user, or empty.
	User string
	// Lease is the ID of the lease whose expiry caused the revision, or 0. If Lease is set, User is empty.
	Lease int64
}

// TimeMax is the latest [Attribution.Time], in the year 10889.
const TimeMax = 1<<(8*timeBytes) - 1

var errAttribution = errors.New("time or author is invalid")

// Valid reports whether a store can record a.
func (a *Attribution) Valid() bool {
	if a.Time == 0 {
		return *a == Attribution{}
	}
	return a.Time > 0 && a.Time <= TimeMax && (a.User == "" || a.Lease == 0)
}

// TimeMark says that the store had a certain revision at a certain time. The mark from which a store has recorded times
// lets [View.RevisionAt] place all earlier revisions, although they have no times.
//
// The zero value belongs to a store without any time. If only Time is 0, the store holds another cluster's times, and
// will set the mark at its next timed command.
type TimeMark struct{ Revision, Time int64 }

// valid reports whether a store at the revision rev can have the mark m.
func (m TimeMark) valid(rev int64) bool {
	return m == TimeMark{} || m.Revision >= 1 && m.Revision <= rev && m.Time >= 0 && m.Time <= TimeMax
}

// SetAttribution sets the time and the author of the following commands. It panics unless a is valid.
func (s *Store) SetAttribution(a Attribution) {
	if a.Time != 0 && s.timedSince.Time == 0 {
		s.timedSince, s.view = TimeMark{Revision: s.rev, Time: a.Time}, nil
		s.state.mark(s.timedSince)
	}
	if a == s.author.Attribution {
		return
	}
	if !a.Valid() {
		panic("mvcc: " + errAttribution.Error())
	}
	s.users.add(a.User)
	s.author = encodedAttribution{Attribution: a, bytes: s.users.encode(s.author.bytes[:0], &a), sum: sumAttribution(&a)}
}

// TimedSince returns the mark from which the store has recorded times.
func (s *Store) TimedSince() TimeMark { return s.timedSince }

// TimedSince returns [Store.TimedSince] at the time of the view.
func (v *View) TimedSince() TimeMark { return v.timedSince }

// AttributionAt returns the time and the author of the key's newest version at or below the revision rev. It returns false
// if the view has no such version.
func (v *View) AttributionAt(key []byte, rev int64) (Attribution, bool) {
	for c := range v.Changes(key, nil, 0, Revision{Main: min(max(rev, 0), v.rev) + 1}) {
		return c.Attribution, true
	}
	return Attribution{}, false
}

// encodedAttribution holds what the store derives once for all records of an Attribution.
type encodedAttribution struct {
	Attribution
	bytes []byte // empty if the attribution is unknown
	sum   uint64
}

// Each record has its own attribution, so that the attribution lasts exactly as long as the version. In a chunk, the
// encoding is
//
//	+---------+-----------------+--------------------------------------------+
//	| tag     | time            | tagLease: ID, 8 bytes                      |
//	| uvarint | 6 bytes, or none| tagName:  length uvarint, name             |
//	+---------+-----------------+--------------------------------------------+
//
// An unknown attribution is only its tag. The usual attribution takes 7 bytes.
const (
	tagUnknown   = iota
	tagAnonymous // no author
	tagLease
	tagName // a user who isn't in the store's userTable
	tagUser // the first user in the store's userTable; the other users have the following tags

	timeBytes = 6
)

// attributionBytes returns the length of the encoded attribution at the start of b.
func attributionBytes(b []byte) int {
	if b[0] == tagAnonymous { // kept short, so that the compiler inlines the most common case
		return 1 + timeBytes
	}
	return otherAttributionBytes(b)
}

func otherAttributionBytes(b []byte) int {
	tag, n := binary.Uvarint(b)
	n += timeBytes
	switch tag {
	case tagUnknown:
		return 1
	case tagLease:
		return n + 8
	case tagName:
		length, m := binary.Uvarint(b[n:])
		return n + m + int(length)
	}
	return n
}

// timeOf returns the time in an encoded attribution.
func timeOf(b []byte) int64 {
	tag, n := binary.Uvarint(b)
	if tag == tagUnknown {
		return 0
	}
	return int64(binary.LittleEndian.Uint32(b[n:])) | int64(binary.LittleEndian.Uint16(b[n+4:]))<<32
}

// usersMax bounds a userTable, which never forgets a name. A store that is loaded from a snapshot has a new table.
const usersMax = 4096

// userTable numbers the users, so that a record needn't repeat a name. The numbers can differ between replicas.
type userTable struct {
	userNames
	numbers map[string]int // for lookup; never ranged over
}

// userNames lists the users by number. The list only grows, so a View can share it.
type userNames []string

// add gives the user a number, unless the table is full.
func (t *userTable) add(name string) {
	if _, known := t.numbers[name]; known || name == "" || len(t.userNames) == usersMax {
		return
	}
	if t.numbers == nil {
		t.numbers = map[string]int{}
	}
	t.numbers[name] = len(t.userNames)
	t.userNames = append(t.userNames, name)
}

// encode appends the encoding of a, or nothing if a is unknown.
func (t *userTable) encode(b []byte, a *Attribution) []byte {
	switch number, known := t.numbers[a.User]; {
	case a.Time == 0:
		return b
	case known:
		return appendTagged(b, tagUser+number, a.Time)
	case a.User != "":
		b = appendTagged(b, tagName, a.Time)
		return append(binary.AppendUvarint(b, uint64(len(a.User))), a.User...)
	case a.Lease != 0:
		return binary.LittleEndian.AppendUint64(appendTagged(b, tagLease, a.Time), uint64(a.Lease))
	}
	return appendTagged(b, tagAnonymous, a.Time)
}

func appendTagged(b []byte, tag int, time int64) []byte {
	b = binary.AppendUvarint(b, uint64(tag))
	b = binary.LittleEndian.AppendUint32(b, uint32(time))
	return binary.LittleEndian.AppendUint16(b, uint16(time>>32))
}

func (names userNames) decode(b []byte) Attribution {
	a := Attribution{Time: timeOf(b)}
	switch tag, n := binary.Uvarint(b); {
	case tag == tagLease:
		a.Lease = int64(binary.LittleEndian.Uint64(b[n+timeBytes:]))
	case tag == tagName:
		_, m := binary.Uvarint(b[n+timeBytes:])
		a.User = string(b[n+timeBytes+m:])
	case tag >= tagUser:
		a.User = names[tag-tagUser]
	}
	return a
}
