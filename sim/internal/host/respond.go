package host

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// This file takes the place of the HTTP handlers in server/internal/peerhttp, with their timeouts.
const (
	membersTimeout = 2 * time.Second
	readmitTimeout = 4 * time.Second
)

var errNothingIntact = errors.New("the peer has no such data")

// submit passes a request to the replica and blocks until the reply or the timeout.
func (t *task) submit(r replica.Request, timeout time.Duration) replica.Reply {
	reply := replica.Reply{Err: replica.ErrTimeout}
	if timeout <= 0 {
		return reply
	}
	t.await(timeout, func(wake func()) {
		r.Done = func(got replica.Reply) {
			reply = got
			t.host.world.After(0, wake)
		}
		t.host.running.post(replica.SubmitEvent{Requests: []*replica.Request{&r}})
	})
	return reply
}

func (h *Host) roster(r *running, members []state.Member) recovery.Roster {
	roster := recovery.RosterOf(r.Config.Cluster, r.Replica.Core.Status(), members)
	for i, m := range roster.Members {
		if id := raft.NodeID(m.ID); len(m.ClientURLs) == 0 && h.Published != nil && h.Published(id) {
			roster.Members[i].ClientURLs = []string{"http://n" + id.String() + ":2379"}
		}
	}
	return roster
}

func (t *task) serveSurvey() (recovery.Roster, error) {
	if r := t.host.running; r != nil {
		return t.host.roster(r, r.Replica.Apply.State().Members()), nil
	}
	response := t.host.waiting.Response
	history, err := recovery.DecodeHistory(response.History.Encode()) // no Hello carries a waiting member's history
	response.History = history
	return response.Roster, cmp.Or(err, response.Err)
}

func (t *task) serveMembers() (recovery.Roster, error) {
	if t.host.running == nil {
		return t.serveSurvey()
	}
	reply := t.submit(replica.Request{Kind: replica.Read}, membersTimeout)
	if reply.Err != nil {
		return recovery.Roster{}, fmt.Errorf("%w: %v", recovery.ErrNoQuorum, reply.Err)
	}
	return t.host.roster(t.host.running, reply.View.Members()), nil
}

func (t *task) serveReadmit(asked recovery.Readmission) error {
	r, deadline := t.host.running, t.Now()+readmitTimeout
	if r == nil {
		return recovery.ErrNoQuorum
	}
	if err := asked.CheckAddress(r.Replica.Apply.State().Members(), t.Waiting); err != nil {
		return err
	}
	return recovery.Readmit(asked, func(c replica.MemberChange) error {
		return t.submit(replica.Request{Kind: replica.ChangeMember, Body: replica.AppendMemberChange(nil, c)}, deadline-t.Now()).Err
	})
}

func (t *task) serveWaiting() (recovery.Readmission, error) {
	if t.host.waiting == nil {
		return recovery.Readmission{}, errors.New("the member is running")
	}
	return t.host.waiting.Readmission, nil
}

func (t *task) serveEntries(wanted wal.Wanted) ([]raft.Entry, error) {
	h := t.host
	if h.running == nil {
		if h.waiting.Intact == nil {
			return nil, errNothingIntact
		}
		return h.waiting.Intact.Copies(wanted)
	}
	var entries []raft.Entry
	err := ErrNoRoute
	t.await(requestTimeout, func(wake func()) {
		h.running.post(replica.CopiesEvent{Wanted: wanted, Done: func(got []raft.Entry) {
			entries, err = got, nil
			h.world.After(0, wake)
		}})
	})
	return entries, err
}

func (t *task) serveSnapshot(wanted wal.Wanted) (SnapshotFile, error) {
	var sender *snapshot.Sender
	err := errNothingIntact
	if h := t.host; h.running != nil {
		sender, err = h.running.Replica.NewestSnapshot()
	} else if h.waiting.Intact != nil {
		sender, err = h.waiting.Intact.NewestSnapshot()
	}
	if err != nil {
		return SnapshotFile{}, err
	}
	file, err := ReadSnapshot(sender)
	if err == nil && file.Last.Index < wanted.Last {
		err = errNothingIntact
	}
	return file, err
}
