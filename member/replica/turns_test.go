package replica

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/internal/admission"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// outcomes records the replies to writes, in the order of their arrival.
type outcomes struct {
	order []string
	errs  map[string][]error // failures by name
}

// send submits n copies of a command as one client, without running the cluster.
func (o *outcomes) send(m *member, name string, flow *Flow, n int, body state.Body) {
	var rs []*Request
	for range n {
		r := write(body)
		r.Flow, r.Done = flow, func(reply Reply) {
			if reply.Err == nil {
				o.order = append(o.order, name)
				return
			}
			if o.errs == nil {
				o.errs = map[string][]error{}
			}
			o.errs[name] = append(o.errs[name], reply.Err)
		}
		rs = append(rs, r)
	}
	m.queue = append(m.queue, SubmitEvent{Requests: rs})
}

func putOf(bytes int) state.Body {
	return &mvcc.PutRequest{Key: []byte("k"), Value: make([]byte, bytes)}
}

// guard compares all keys that fillPrefix has written, many times.
func guard() state.Body {
	compare := mvcc.Compare{Key: []byte("p/"), End: []byte("p0"), Op: mvcc.CompareGreater, Target: mvcc.CompareMod}
	return &mvcc.TxnRequest{Compare: slices.Repeat([]mvcc.Compare{compare}, 100), Success: []mvcc.Op{{Put: &mvcc.PutRequest{Key: []byte("k")}}}}
}

func (m *member) fillPrefix(keys int, lease int64) {
	var ops []mvcc.Op
	for i := range keys {
		ops = append(ops, mvcc.Op{Put: &mvcc.PutRequest{Key: fmt.Appendf(nil, "p/%d/%d", lease, i), Lease: lease}})
	}
	if r := m.ask(write(&mvcc.TxnRequest{Success: ops})); r.Err != nil || r.Result.Err != nil {
		m.c.t.Fatalf("fill: %+v", r)
	}
}

// A write that arrives after another client's backlog overtakes that backlog, at the leader and at a follower.
func TestClientsTakeTurns(t *testing.T) {
	for name, busy := range map[string]state.Body{"large puts": putOf(256 << 10), "comparisons": guard()} {
		for _, size := range []int{10, 100 << 10} { // for each lane
			c := newCluster(t, 3, nil)
			c.leader().fillPrefix(1000, 0)
			for _, m := range []*member{c.leader(), c.follower()} {
				var o outcomes
				o.send(m, "busy", new(Flow), 40, busy)
				o.send(m, "modest", new(Flow), 1, putOf(size))
				c.tick(1)
				if at := slices.Index(o.order, "modest"); at < 0 || at > 20 || len(o.order) != 41 {
					t.Errorf("%s, member %d: a put of %d bytes is reply %d of %d", name, m.id, size, at, len(o.order))
				}
			}
		}
	}
}

func TestSmallWriteOvertakesItsClientsLargeWrites(t *testing.T) {
	c := newCluster(t, 3, nil)
	for _, m := range []*member{c.leader(), c.follower()} {
		var o outcomes
		flow := new(Flow)
		o.send(m, "large", flow, 40, putOf(256<<10))
		o.send(m, "small", flow, 1, putOf(10))
		c.tick(1)
		if at := slices.Index(o.order, "small"); at < 0 || at > 20 || len(o.order) != 41 {
			t.Errorf("member %d: the small put is reply %d of %d", m.id, at, len(o.order))
		}
	}
}

// Two busy clients get equal cost, not equal numbers of commands, and the long commands don't starve.
func TestTurnsFollowCost(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	var o outcomes
	o.send(l, "short", new(Flow), 400, putOf(32<<10))
	o.send(l, "long", new(Flow), 40, putOf(320<<10))
	c.tick(1)
	long := 0
	for _, name := range o.order[:220] {
		if name == "long" {
			long++
		}
	}
	if long < 14 || long > 22 {
		t.Errorf("%d of the first 220 commands are long, want about a tenth", long)
	}
}

// A comparison that ends at its first key is estimated by its whole range, until the flow has learned better. Without
// the correction, each command would need an entry of its own.
func TestEstimatesAreCorrected(t *testing.T) {
	c := newCluster(t, 1, nil)
	l := c.leader()
	l.fillPrefix(1000, 0)
	failing := guard().(*mvcc.TxnRequest)
	failing.Compare[0].Op = mvcc.CompareLess
	var o outcomes
	before := l.r.Core.node.Commit()
	o.send(l, "busy", new(Flow), 200, failing)
	c.tick(1)
	if entries := l.r.Core.node.Commit() - before; len(o.order) != 200 || entries > 100 {
		t.Errorf("%d commands took %d entries", len(o.order), entries)
	}
}

func TestRefusalsFallOnTheBusiestClient(t *testing.T) {
	for name, limit := range map[string]func(*Config){"bytes": smallLimits, "count": func(cfg *Config) { cfg.PendingMax = 128 }} {
		c := newCluster(t, 3, limit)
		l := c.leader()
		c.stopCommits()
		var o outcomes
		o.send(l, "busy", new(Flow), 300, putOf(valueBytes))
		c.tick(1)
		o.send(l, "modest", new(Flow), 2, putOf(valueBytes))
		c.tick(1)
		c.deliver = nil
		c.tick(10)
		if busy := o.errs["busy"]; len(o.errs["modest"]) > 0 || len(busy) == 0 || busy[0] != ErrTooManyRequests || len(o.order)+len(busy) != 302 {
			t.Errorf("limit on %s: %d writes succeeded; %d of the busy client failed; the modest client got %v", name, len(o.order), len(busy), o.errs["modest"])
		}
	}
}

func (c *cluster) dropForwarded() {
	c.deliver = func(_, _ raft.NodeID, frame transport.Frame) int {
		if frame.Kind == transport.KindForward {
			return 0
		}
		return 1
	}
}

// A lost write completes only at its deadline, and must not hold its lane until then.
func TestLostWritesLeaveTheWindow(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	c.dropForwarded()
	var o outcomes
	o.send(f, "lost", new(Flow), 1, putOf(2<<20))
	c.settle()
	c.deliver = nil
	o.send(f, "later", new(Flow), 10, putOf(1<<20))
	for range f.r.Core.cfg.ElectionTicks {
		f.mustPut("k", "v") // the modest lane's progress says nothing about the main lane
		c.tick(1)
	}
	if len(o.order) != 10 {
		t.Errorf("replies within an election timeout: %v", o.order)
	}
}

// A write that waits for its turn has no request ID. It has no effect if its client leaves, and times out at its deadline.
func TestWaitingWritesEnd(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	resume := l.stall(ToApply)
	var o outcomes
	o.send(l, "first", new(Flow), 1, putOf(4<<20))
	ctx, cancel := context.WithCancel(t.Context())
	left, stays := write(putOf(1<<20)), write(putOf(1<<20))
	left.Client = ctx
	leftReply, staysReply := l.begin(left), l.begin(stays)
	cancel()
	c.tick(1)
	if *leftReply == nil || (*leftReply).Err != context.Canceled || *staysReply != nil {
		t.Fatalf("after the cancellation: %+v and %+v", *leftReply, *staysReply)
	}
	c.tick(l.r.Core.cfg.RequestTimeoutTicks)
	if *staysReply == nil || (*staysReply).Err != ErrTimeout {
		t.Errorf("after the deadline: %+v", *staysReply)
	}
	resume()
	if RequestIDOf(left).Seq != 0 || RequestIDOf(stays).Seq != 0 || l.r.Waiting().Writes != 0 {
		t.Errorf("IDs %v and %v; %+v", RequestIDOf(left), RequestIDOf(stays), l.r.Waiting())
	}
}

// The lanes stay full behind a stalled apply actor. Only lost writes are forgotten.
func TestUnappliedWritesStayInTheWindow(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	f.stall(ToApply)
	var o outcomes
	o.send(f, "busy", new(Flow), 20, putOf(1<<20))
	c.tick(1)
	before := f.r.Core.admission.Waiting()
	c.tick(2 * f.r.Core.cfg.ElectionTicks)
	if after := f.r.Core.admission.Waiting(); before == 0 || after != before {
		t.Errorf("%d writes waited at first, and %d later", before, after)
	}
}

func TestDisabledAdmission(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) {
		smallLimits(cfg)
		cfg.DisableAdmission = true
	})
	l := c.leader()
	c.stopCommits()
	var o outcomes
	o.send(l, "first", new(Flow), 20, putOf(valueBytes))
	o.send(l, "second", new(Flow), 100, putOf(valueBytes))
	c.tick(1)
	c.checkEntryMemory()
	c.deliver = nil
	c.tick(10)
	refused := o.errs["second"]
	if slices.Index(o.order, "second") != 20 || len(o.order) > 4*smallLimit/valueBytes+2 || len(o.order)+len(refused) != 120 {
		t.Fatalf("replies %v, and %d refusals; want the order of arrival, up to the limit on bytes", o.order, len(refused))
	}
	if refused[0] != ErrTooManyRequests {
		t.Errorf("refused with %v", refused[0])
	}
}

// A command that follows changes to other users and roles succeeds. It still fails after a change to its own user's
// password, applied or not, and after the loss of its permission.
func TestOtherUsersChangesFailNoCommand(t *testing.T) {
	unrelated := &auth.RoleAdd{Name: "other"}
	for name, tt := range map[string]struct {
		changes []state.Body
		want    error
	}{
		"unrelated":       {[]state.Body{unrelated, &auth.UserPassword{Name: auth.Root, Hash: []byte("new")}}, nil},
		"password":        {[]state.Body{&auth.UserPassword{Name: "bob", Hash: []byte("new")}}, auth.ErrOldRevision},
		"user replaced":   {[]state.Body{&auth.UserDelete{Name: "bob"}, &auth.UserAdd{Name: "bob"}, &auth.UserGrant{User: "bob", Role: auth.Root}}, auth.ErrOldRevision},
		"auth off and on": {[]state.Body{&auth.Disable{}, &auth.Enable{}}, auth.ErrOldRevision},
		"role revoked":    {[]state.Body{&auth.UserRevoke{User: "bob", Role: auth.Root}}, auth.ErrDenied},
	} {
		for _, applied := range []bool{true, false} {
			c := newCluster(t, 3, nil)
			l, f := c.leader(), c.follower()
			as := func(user string, revision uint64, body state.Body) error {
				r := write(body)
				r.Caller = auth.Caller{Name: user, Revision: revision}
				return f.ask(r).Result.Err
			}
			must := func(changes ...state.Body) {
				for _, change := range changes {
					if err := as(auth.Root, 1, change); err != nil {
						t.Fatalf("%s: %T: %v", name, change, err)
					}
				}
			}
			for _, user := range []string{auth.Root, "bob"} {
				must(&auth.UserAdd{Name: user, Hash: []byte("hash")}, &auth.UserGrant{User: user, Role: auth.Root})
			}
			must(&auth.Enable{})
			revision := f.r.Apply.State().Auth().Revision()
			if !applied {
				l.holdEntries()
			}
			must(tt.changes...)
			if err := as("bob", revision, putOf(1)); err != tt.want {
				t.Errorf("%s, applied by the leader: %t; got %v, want %v", name, applied, err, tt.want)
			}
		}
	}
}

// By cost alone, a large put's turn would come long after its deadline, because many busy flows share the virtual time.
func TestLongCommandIsNotStarved(t *testing.T) {
	c := newCluster(t, 1, nil)
	core := c.node(1).r.Core
	narrow := admissionConfig(&core.cfg, core.origin, core.clock.batchTime)
	narrow.BytesMax = 128 << 10
	core.admission = admission.New(narrow)
	l := c.leader()
	l.holdEntries()
	var o outcomes
	for range 100 {
		o.send(l, "busy", new(Flow), 200, putOf(4<<10))
	}
	c.settle()
	o.send(l, "long", new(Flow), 1, putOf(1<<20))
	for range 3 * l.r.Core.cfg.ElectionTicks {
		held := l.held // one window for each tick
		l.held = nil
		for _, ev := range held {
			l.step(ev)
		}
		c.tick(1)
	}
	if !slices.Contains(o.order, "long") {
		t.Errorf("the put still waits after %d other writes", len(o.order))
	}
}

// A write that can't complete before its deadline fails early, so that its flow's later writes have time to succeed.
func TestHopelessWriteFailsEarly(t *testing.T) {
	c := newCluster(t, 1, nil)
	l := c.leader()
	var o outcomes
	resume := l.holdEntries()
	o.send(l, "slow", new(Flow), 1, putOf(4<<20))
	const latency = 3
	c.settle()
	c.tick(latency)
	resume()
	l.holdEntries()
	o.send(l, "first", new(Flow), 1, putOf(4<<20))
	o.send(l, "waiting", new(Flow), 1, putOf(1<<20))
	c.settle()
	c.tick(l.r.Core.cfg.RequestTimeoutTicks - 2*latency - 1)
	early := len(o.errs["waiting"])
	c.tick(1)
	if errs := o.errs["waiting"]; early != 0 || len(errs) != 1 || errs[0] != ErrTimeout {
		t.Errorf("%d errors before two latencies remained, and then %v", early, errs)
	}
}
