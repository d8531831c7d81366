package state

import (
	"fmt"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Apply applies the log entry with the given index and term. data is an encoded batch of commands, which are
// executed in order and each atomically; empty data is a leader's no-op entry. Unless reply is nil, Apply calls it
// for each command that has a request ID (but see Options.Awaited), passing a result that reply may keep.
//
// An error means that this release cannot decode the data. Commands are validated before they are
// proposed, so the cause is corruption or a newer format. The commands before the error have been
// applied; the caller must stop using the State.
func (s *State) Apply(index, term uint64, data []byte, reply func(RequestID, *Result)) error {
	err := s.eachCommand(index, term, data, func(c *Encoded, body Body) {
		awaited := reply != nil && c.ID.Seq != 0 && (s.options.Awaited == nil || s.options.Awaited(c.ID))
		result := s.applyCommand(c, body, awaited)
		if awaited {
			kept := result // only this copy is allocated on the heap
			reply(c.ID, &kept)
		}
	})
	if err != nil {
		return fmt.Errorf("state: entry %d@%d: %w", index, term, err)
	}
	return nil
}

// Replay is like [State.Apply], but invokes the callback after every command, even one without a request ID. A View
// taken inside the callback shows the state just after that command, even in the middle of an entry.
func (s *State) Replay(index, term uint64, data []byte, after func(*Encoded, *Result)) error {
	return s.eachCommand(index, term, data, func(c *Encoded, body Body) {
		command, result := *c, s.applyCommand(c, body, true)
		s.view = nil
		after(&command, &result)
	})
}

// eachCommand begins an entry, and calls apply for each of its commands up to the first that can't be decoded. The
// arguments of apply are valid only during the call.
func (s *State) eachCommand(index, term uint64, data []byte, apply func(*Encoded, Body)) error {
	s.begin(index, term)
	if len(data) == 0 {
		return nil
	}
	batch := OpenBatch(data)
	for {
		err := s.ahead.fill(&batch)
		if len(s.ahead.keys) > 1 {
			s.store.Prefetch(s.ahead.keys)
		}
		commands := s.ahead.commands
		for i := range commands {
			s.store.SetAttribution(attribution(batch.Time, &commands[i]))
			apply(&commands[i].Encoded, commands[i].body)
		}
		s.ahead.reset()
		if len(commands) < lookaheadMax { // the entry has ended, or err is set
			return err
		}
	}
}

// attribution returns the time and the author that a command's revision records.
func attribution(time int64, c *decoded) mvcc.Attribution {
	if time == 0 {
		return mvcc.Attribution{}
	}
	if revoke, ok := c.body.(*LeaseRevokeRequest); ok && revoke.Expired {
		return mvcc.Attribution{Time: time, Lease: revoke.ID}
	}
	return mvcc.Attribution{Time: time, User: c.Caller.Name}
}

// applyCommand runs one command, unless the command is a duplicate, is blocked by an alarm, or lacks permission.
// Those rejections are reported in Result.Err. Even a rejected command's request ID is recorded as applied, so that a
// duplicate can't succeed later. Unless the result is awaited, it may be incomplete.
func (s *State) applyCommand(c *Encoded, body Body, awaited bool) (result Result) {
	before := s.countedCost()
	if result.Err = s.checkCommand(c, body); result.Err == nil {
		s.run(c, body, awaited, &result)
	}
	result.Revision = s.store.Revision()
	s.noteCost(c, body, &result, before)
	if s.options.Progress != nil {
		s.options.Progress()
	}
	return result
}

// checkCommand returns the reason why a command must not run, or nil. It also records the command's
// request ID as applied.
func (s *State) checkCommand(c *Encoded, body Body) error {
	if c.ID.Seq != 0 {
		if err := s.members.markApplied(c.ID); err != nil {
			return err
		}
	}
	if err := s.alarms.check(body); err != nil {
		return err
	}
	return permit(&s.auth.View, &s.leases, c.Caller, body)
}

// run executes a command. If the command fails, the error is stored in the result and the state is
// unchanged.
func (s *State) run(c *Encoded, body Body, awaited bool, r *Result) {
	switch b := body.(type) {
	case *mvcc.PutRequest:
		r.Put, r.Err = s.store.Put(b, &s.leases)
	case *mvcc.DeleteRangeRequest:
		r.Delete, r.Err = s.store.DeleteRange(b, &s.leases)
	case *mvcc.TxnRequest:
		if awaited {
			r.Txn, r.Err = s.store.Txn(b, &s.leases)
		} else {
			r.Err = s.store.TxnWithoutRanges(b, &s.leases)
		}
	case *CompactRequest:
		r.Err = s.store.Compact(b.Revision)
	case *LeaseGrantRequest:
		r.Lease, r.Err = s.grant(b)
	case *LeaseRevokeRequest:
		r.Err = s.revoke(b, c.Caller.Name, c.Term, s.term)
	case *LeaseCheckpointRequest:
		s.checkpoint(b)
	case *AlarmRequest:
		r.Alarms, r.Err = s.alarm(b)
	case *MemberAttributesRequest:
		r.Err = s.members.publish(b)
	case *LoginRequest:
		r.Token, r.Err = s.login(b)
	case auth.Change:
		r.Err = s.changeAuth(c.Caller, b)
	default:
		panic(fmt.Sprintf("state: decoded an unknown body %T", body))
	}
}
