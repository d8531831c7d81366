package state

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/mvcc"
)

// alarms is the list of raised alarms, sorted by member and then by kind. A change builds a new list rather than
// modifying the old one, so that immutable views can share the list.
type alarms []Alarm

// Public returns the alarm as etcd's API represents it. That API has no kind for [AlarmConflict], so Public
// reports such an alarm as [AlarmCorrupt].
func (a Alarm) Public() Alarm {
	if a.Kind == AlarmConflict {
		a.Kind = AlarmCorrupt
	}
	return a
}

func compareAlarms(a, b Alarm) int {
	return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Kind, b.Kind))
}

func (list alarms) with(a Alarm) alarms {
	at, found := slices.BinarySearchFunc(list, a, compareAlarms)
	if found {
		return list
	}
	return slices.Insert(slices.Clone(list), at, a)
}

func (list alarms) without(gone func(Alarm) bool) alarms {
	if !slices.ContainsFunc(list, gone) {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), gone)
}

func (list alarms) raised(kind AlarmKind) bool {
	return slices.ContainsFunc(list, func(a Alarm) bool { return a.Kind == kind })
}

// alarm applies a request to raise or disarm an alarm, and returns the affected alarm as a list of at most one. As
// in etcd, raising an alarm that is already raised still returns the alarm, and disarming an alarm that isn't
// raised returns an empty list. An alarm with member ID 0 belongs to the whole cluster, so removing a member never
// clears it.
func (s *State) alarm(q *AlarmRequest) ([]Alarm, error) {
	a := Alarm{Member: q.Member, Kind: q.Kind}
	if q.Kind == AlarmNone {
		return nil, nil
	}
	if q.Activate {
		if q.Member != 0 && s.members.findOrAdd(q.Member) == nil {
			return nil, ErrMemberNotFound
		}
		s.alarms = s.alarms.with(a)
		return []Alarm{a}, nil
	}
	meant := func(b Alarm) bool { return b == a || b.Public() == a }
	if !slices.ContainsFunc(s.alarms, meant) {
		return nil, nil
	}
	s.alarms = s.alarms.without(meant)
	return []Alarm{a}, nil
}

// CheckAlarms returns [ErrNoSpace] or [ErrCorrupt] if a raised alarm forbids a command. NOSPACE blocks every
// command that may add data, even if only in a transaction branch that wouldn't run. CORRUPT blocks puts, deletes,
// transactions, compactions, and lease grants and revocations. etcd applies the same rules.
//
// [State.Apply] makes the authoritative check. Calling CheckAlarms before proposing a command is only an
// optimization, which keeps commands that would fail out of the log.
func CheckAlarms(body Body, noSpace, corrupt bool) error {
	switch {
	case corrupt && writesData(body):
		return ErrCorrupt
	case noSpace && addsData(body):
		return ErrNoSpace
	}
	return nil
}

// check returns ErrNoSpace or ErrCorrupt if an alarm in the list forbids the command (see CheckAlarms).
func (list alarms) check(body Body) error {
	if len(list) == 0 {
		return nil
	}
	return CheckAlarms(body, list.raised(AlarmNoSpace), list.raised(AlarmCorrupt))
}

func writesData(body Body) bool {
	switch body.(type) {
	case *mvcc.PutRequest, *mvcc.DeleteRangeRequest, *mvcc.TxnRequest,
		*CompactRequest, *LeaseGrantRequest, *LeaseRevokeRequest:
		return true
	}
	return false
}

func addsData(body Body) bool {
	switch b := body.(type) {
	case *mvcc.PutRequest, *LeaseGrantRequest:
		return true
	case *mvcc.TxnRequest:
		return txnPuts(b)
	}
	return false
}

func txnPuts(t *mvcc.TxnRequest) bool {
	puts := func(op mvcc.Op) bool {
		return op.Put != nil || op.Txn != nil && txnPuts(op.Txn)
	}
	return slices.ContainsFunc(t.Success, puts) || slices.ContainsFunc(t.Failure, puts)
}
