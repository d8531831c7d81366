package replica

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// readmit asks for a member to be taken in again until it is expected with the incarnation,
// and returns what was answered.
func (c *cluster) readmit(via *member, m MemberChange) (answers []error) {
	m.Op = ReadmitMember
	for range 10 {
		r := via.ask(changeMember(m))
		answers = append(answers, r.Err)
		if errors.Is(r.Err, ErrMemberExists) {
			return answers
		}
		c.tick(1)
	}
	c.t.Fatalf("member %d is not expected: %v", m.ID, answers)
	return nil
}

// A member's disk is emptied. It comes back under its id as a learner, and is a voter again
// when it has caught up.
func TestReadmitAfterWipe(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.leader()
	leader.mustPut("a", "1")
	lost := c.follower()
	if r := leader.ask(changeMember(MemberChange{Op: ReadmitMember, ID: lost.id, Incarnation: 77})); !errors.Is(r.Err, ErrMemberRuns) {
		t.Fatalf("a member that runs was given to another disk: %v", r.Err)
	}
	lost.crash()
	lost.fs = disk.NewMem()
	c.tick(11)
	answers := c.readmit(leader, MemberChange{ID: lost.id, Incarnation: 77})
	if len(answers) != 3 || answers[0] != nil || answers[1] != nil {
		t.Fatalf("answers: %v", answers)
	}
	c.tweak = func(cfg *Config) { cfg.Incarnation = 77 }
	lost.startEmpty()
	c.tick(30)
	config := c.leader().r.Core.Status().Config.Config
	if m, _ := config.Find(lost.id); !m.Voter || m.Incarnation != 77 {
		t.Fatalf("it is %+v", m)
	}
	if got := lost.get("a"); got != "1" {
		t.Errorf("it reads %q", got)
	}
	// It counts: with another member down the two are a quorum.
	for _, m := range c.nodes {
		if m != lost && m != c.leader() {
			m.crash()
			break
		}
	}
	c.tick(30)
	c.leader().mustPut("a", "2")
}

// Members that the leader can't readmit.
func TestReadmitRefused(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.leader()
	config := leader.r.Core.Status().Config.Config
	bound, _ := config.Find(c.follower().id)
	for _, test := range []struct {
		id          raft.NodeID
		incarnation raft.Incarnation
		want        error
	}{
		{9, 77, ErrMemberNotFound},
		{leader.id, 77, ErrMemberRuns},
		{bound.ID, bound.Incarnation, ErrMemberExists},
	} {
		r := leader.ask(changeMember(MemberChange{Op: ReadmitMember, ID: test.id, Incarnation: test.incarnation}))
		if !errors.Is(r.Err, test.want) {
			t.Errorf("member %d: %v, want %v", test.id, r.Err, test.want)
		}
	}
}
