package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// tickOne lets time pass for one actor only, as when the other is too busy to
// look at the clock.
func (c *cluster) tickOne(m *member, to ActorID, n int) {
	for range n {
		m.queue = append(m.queue, TickEvent{To: to})
		c.settle()
	}
}

// The actors' clocks drift apart over a process's life. Deadlines and leases
// mean the same whichever of them is ahead.
func TestActorClocksDrift(t *testing.T) {
	for _, ahead := range []ActorID{ToCore, ToApply} {
		c := newCluster(t, 1, nil)
		m := c.leader()
		// The single voter stays leader however fast its clock runs.
		c.tickOne(m, ahead, 1000)

		grant(c, m, 7, 5)
		if r := m.ask(write(&mvcc.PutRequest{Key: []byte("a"), Value: []byte("1"), Lease: 7})); r.Err != nil {
			t.Fatalf("actor %d ahead: put: %v", ahead, r.Err)
		}
		c.tick(40)
		if r := m.ask(&Request{Kind: KeepAlive, Lease: 7}); r.Err != nil || r.TTL != 5 {
			t.Fatalf("actor %d ahead: keep-alive: %+v", ahead, r)
		}
		c.tick(45)
		if got := m.get("a"); got != "1" {
			t.Errorf("actor %d ahead: the lease ended before its time", ahead)
		}
		c.tick(10)
		if got := m.get("a"); got != "" {
			t.Errorf("actor %d ahead: the lease outlived its time", ahead)
		}
	}
}

// A request's deadline is counted by whichever actor has it, from when it came.
func TestDeadlinesWhileClocksDrift(t *testing.T) {
	for _, ahead := range []ActorID{ToCore, ToApply} {
		c := newCluster(t, 1, nil)
		m := c.leader()
		c.tickOne(m, ahead, 1000)
		r := write(&state.LeaseGrantRequest{ID: 1, TTL: 5})
		answers := 0
		r.Done = func(Reply) { answers++ }
		var out Output
		m.r.Core.Step(SubmitEvent{Requests: []*Request{r}}, &out)
		m.r.Core.Flush(&out)
		for _, ev := range out.Events {
			if _, ok := ev.(registerEvent); ok {
				m.step(ev) // and the write goes nowhere
			}
		}
		c.tickOne(m, ToApply, 69)
		if answers != 0 {
			t.Errorf("actor %d ahead: answered before its deadline", ahead)
		}
		c.tickOne(m, ToApply, 1)
		if answers != 1 {
			t.Errorf("actor %d ahead: %d answers at its deadline", ahead, answers)
		}
	}
}

// A member that stood still, for longer than a lease lasts, hears the renewal that
// waits before it ends the lease; one that nobody renews ends an election timeout
// later.
func TestLeasesAfterGap(t *testing.T) {
	for _, renewed := range []bool{true, false} {
		c := newCluster(t, 1, nil)
		m := c.leader()
		grant(c, m, 7, 5)
		for _, to := range []ActorID{ToCore, ToLog, ToApply} {
			m.queue = append(m.queue, TickEvent{To: to, Ticks: 300})
		}
		c.settle()
		c.tick(c.node(1).r.Core.cfg.ElectionTicks - 2)
		if renewed {
			if r := m.ask(&Request{Kind: KeepAlive, Lease: 7}); r.Err != nil || r.TTL != 5 {
				t.Fatalf("keep-alive after the gap: %+v", r)
			}
		}
		c.tick(5)
		if _, left := m.r.Apply.State().Lease(7); left != renewed {
			t.Errorf("renewed %v, is there: %v", renewed, left)
		}
	}
}

// On a machine that is always busy every event brings much time. Leases end there
// as well, by the clock and a little later.
func TestLeasesEndWhileEachEventIsLate(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	grant(c, m, 7, 5)
	passed := 0
	for _, left := m.r.Apply.State().Lease(7); left; _, left = m.r.Apply.State().Lease(7) {
		for _, to := range []ActorID{ToCore, ToLog, ToApply} {
			m.queue = append(m.queue, TickEvent{To: to, Ticks: 3})
		}
		c.settle()
		if passed += 3; passed > 200 {
			t.Fatal("the lease doesn't end")
		}
	}
	if passed < 50 || passed > 50+3*12 {
		t.Errorf("a lease of 50 ticks ended after %d", passed)
	}
}

// A member that stood still doesn't campaign because time has passed: the leader's
// messages wait for it.
func TestNoCampaignAfterGap(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	for _, m := range c.nodes {
		if m != l {
			term := m.r.Core.term
			m.step(TickEvent{To: ToCore, Ticks: 1000})
			if m.r.Core.leader != l.id || m.r.Core.term != term {
				t.Errorf("member %d follows %d in term %d", m.id, m.r.Core.leader, m.r.Core.term)
			}
		}
	}
}

// Without a leader a renewal is refused after the request timeout, by the clock.
func TestRenewalWithoutLeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	for _, m := range c.nodes {
		if m != l {
			m.crash()
		}
	}
	c.tick(25)
	var got *Reply
	r := &Request{Kind: KeepAlive, Lease: 7, Done: func(r Reply) { got = &r }}
	l.step(SubmitEvent{Requests: []*Request{r}})
	l.step(TickEvent{To: ToCore, Ticks: 69})
	l.step(TickEvent{To: ToCore})
	if got == nil || got.Err != ErrNoLeader {
		t.Errorf("after 70 ticks: %+v", got)
	}
}

// A fresh lease has less left than its TTL, in whole seconds, as in etcd.
func TestTimeToLiveOfFreshLease(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	grant(c, m, 7, 90)
	if r := m.ask(&Request{Kind: TimeToLive, Lease: 7}); r.TTL != 89 || r.GrantedTTL != 90 {
		t.Errorf("%+v", r)
	}
}
