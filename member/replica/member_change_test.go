package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// join makes the machine of a member that is yet to be added.
func (c *cluster) join() *member {
	n := len(c.nodes)
	m := &member{c: c, id: raft.NodeID(n + 1), fs: disk.NewMem(), rng: rand.New(rand.NewPCG(uint64(n), 7))}
	c.nodes = append(c.nodes, m)
	return m
}

// startEmpty starts the member without a configuration.
func (m *member) startEmpty() {
	tweak := m.c.tweak
	m.c.tweak = func(cfg *Config) {
		if tweak != nil {
			tweak(cfg)
		}
		cfg.Initial = raft.Configuration{}
	}
	m.start()
	m.c.tweak = tweak
}

func changeMember(m MemberChange) *Request {
	return &Request{Kind: ChangeMember, Body: AppendMemberChange(nil, m)}
}

// A voter is added while it isn't there: the answer comes at once, the quorum
// stays what it was, and once the member is started it becomes a voter by
// itself. All of it through a follower.
func TestAddVoter(t *testing.T) {
	for _, size := range []int{1, 3} {
		c := newCluster(t, size, nil)
		via := c.leader()
		if size > 1 {
			via = c.follower()
		}
		joiner := c.join()
		r := via.ask(changeMember(MemberChange{Op: AddMember, ID: joiner.id, URLs: []string{"http://new"}}))
		if r.Err != nil || len(r.Result.Members) != size+1 || r.Result.Members[size].Learner {
			t.Fatalf("of %d: %+v", size, r)
		}
		c.tick(50)
		via.mustPut("a", "1")
		joiner.startEmpty()
		c.tick(30)
		config := c.leader().r.Core.node.Status().Config.Config
		if m, _ := config.Find(joiner.id); !m.Voter || m.Joining {
			t.Fatalf("of %d: %+v", size, m)
		}
		if got := joiner.get("a"); got != "1" {
			t.Errorf("of %d: the new member reads %q", size, got)
		}
		c.checkEqual()
	}
}

// Members that join don't wait for each other: one that gets no entries stays a
// joiner, and the next becomes a voter.
func TestStuckJoinerDelaysNoOther(t *testing.T) {
	c := newCluster(t, 1, nil)
	leader := c.leader()
	for i := range 100 {
		leader.mustPut(fmt.Sprint(i), "v")
	}
	stuck, next := c.join(), c.join()
	c.deliver = func(_, to raft.NodeID, f transport.Frame) int {
		if m, err := transport.DecodeMessage(f.Payload); f.Kind == transport.KindRaft && err == nil && to == stuck.id && m.Type == raft.AppendEntries {
			return 0 // heartbeats arrive
		}
		return 1
	}
	for _, joiner := range []*member{stuck, next} {
		url := fmt.Sprintf("http://n%d", joiner.id)
		if r := leader.ask(changeMember(MemberChange{Op: AddMember, ID: joiner.id, URLs: []string{url}})); r.Err != nil {
			t.Fatal(r.Err)
		}
		joiner.startEmpty()
	}
	c.tick(300)
	config := leader.r.Core.node.Status().Config.Config
	if m, _ := config.Find(stuck.id); m.Voter || !m.Joining {
		t.Errorf("the member without entries: %+v", m)
	}
	if m, _ := config.Find(next.id); !m.Voter {
		t.Errorf("the member that has the whole log: %+v", m)
	}
}

// Refusals reach the client, wherever it asked; they leave nothing behind.
func TestMemberChangeErrors(t *testing.T) {
	c := newCluster(t, 3, nil)
	dead := c.join()
	add := MemberChange{Op: AddMember, ID: dead.id, URLs: []string{"http://new"}, Learner: true, LearnersMax: 1}
	if r := c.leader().ask(changeMember(add)); r.Err != nil || !r.Result.Members[3].Learner {
		t.Fatalf("add a learner: %+v", r)
	}
	c.leader().mustPut("a", "1")
	for _, via := range []*member{c.leader(), c.follower()} {
		for _, tt := range []struct {
			change MemberChange
			want   error
		}{
			{MemberChange{Op: AddMember, ID: 2, URLs: []string{"http://x"}}, ErrMemberExists},
			{MemberChange{Op: AddMember, ID: 9, URLs: []string{"http://x", "http://n2"}}, ErrPeerURLExists},
			{MemberChange{Op: AddMember, ID: 9, URLs: []string{"http://x"}, Learner: true, LearnersMax: 1}, ErrTooManyLearners},
			{MemberChange{Op: RemoveMember, ID: 9}, ErrMemberNotFound},
			{MemberChange{Op: UpdateMember, ID: 9, URLs: []string{"http://x"}}, ErrMemberNotFound},
			{MemberChange{Op: UpdateMember, ID: 1, URLs: []string{"http://n2"}}, ErrPeerURLExists},
			{MemberChange{Op: PromoteMember, ID: 9}, ErrMemberNotFound},
			{MemberChange{Op: PromoteMember, ID: 1}, ErrNotLearner},
			{MemberChange{Op: PromoteMember, ID: dead.id}, ErrLearnerNotReady},
		} {
			if r := via.ask(changeMember(tt.change)); !errors.Is(r.Err, tt.want) {
				t.Errorf("%+v through %d: %v, want %v", tt.change, via.id, r.Err, tt.want)
			}
		}
	}
	if r := c.follower().ask(changeMember(MemberChange{Op: UpdateMember, ID: 1, URLs: []string{"http://n1"}})); r.Err != nil {
		t.Errorf("an update that changes nothing: %v", r.Err)
	}
	c.checkEqual()
}

// Two changes at once: the second waits for the first, it isn't refused.
func TestMemberChangesWaitForEachOther(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, f := c.leader(), c.follower()
	var replies []**Reply
	for i, via := range []*member{l, f, l} {
		replies = append(replies, via.begin(changeMember(MemberChange{
			Op: UpdateMember, ID: raft.NodeID(i + 1), URLs: []string{fmt.Sprintf("http://moved%d", i)},
		})))
	}
	c.tick(10)
	for i, r := range replies {
		if *r == nil || (*r).Err != nil {
			t.Errorf("change %d: %+v", i, *r)
		}
	}
}

// A joint configuration still lists the member that it removes. The next change is judged by the final configuration, in
// which that member's URL is free.
func TestChangeIsJudgedAfterJointConfiguration(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader, gone := c.leader(), c.follower()
	successor := MemberChange{Op: AddMember, ID: c.join().id, URLs: []string{fmt.Sprintf("http://n%d", gone.id)}}
	c.cutOff(leader) // the joint configuration can't commit yet
	removal := leader.begin(removeMember(gone))
	addition := leader.begin(changeMember(successor))
	c.deliver = nil
	if r := c.await(removal); r.Err != nil {
		t.Errorf("the removal: %v", r.Err)
	}
	if r := c.await(addition); r.Err != nil {
		t.Errorf("the addition: %v", r.Err)
	}
}

func strictReconfig(cfg *Config) { cfg.StrictReconfig = true }

func removeMember(m *member) *Request { return changeMember(MemberChange{Op: RemoveMember, ID: m.id}) }

// followers returns the members that don't lead.
func (c *cluster) followers() []*member {
	leader := c.leader()
	return slices.DeleteFunc(slices.Clone(c.nodes), func(m *member) bool { return m == leader })
}

// Four voters can spare one running voter while another is down, but not two, however recently that voter has stopped.
func TestConcurrentRemovalsKeepQuorum(t *testing.T) {
	for _, downTicks := range []int{0, 300} {
		c := newCluster(t, 4, strictReconfig)
		l, f := c.leader(), c.followers()
		c.cutOff(f[2])
		c.tick(downTicks)
		first, second := l.begin(removeMember(f[0])), f[1].begin(removeMember(f[1]))
		if r := c.await(first); r.Err != nil {
			t.Errorf("down for %d ticks: the first removal: %v", downTicks, r.Err)
		}
		if r := c.await(second); r.Err != ErrMemberRuns {
			t.Errorf("down for %d ticks: the second removal: %v", downTicks, r.Err)
		}
		l.mustPut("a", "1")
		if r := f[1].ask(removeMember(f[2])); r.Err != nil {
			t.Errorf("down for %d ticks: the removal of the stopped voter: %v", downTicks, r.Err)
		}
	}
}

// A joining member can't replace the vote of a removed member, because the removal would block its promotion.
func TestRemovalBesideJoiningMember(t *testing.T) {
	c := newCluster(t, 3, strictReconfig)
	l, f, joiner := c.leader(), c.followers(), c.join()
	if r := l.ask(changeMember(MemberChange{Op: AddMember, ID: joiner.id, URLs: []string{"http://new"}})); r.Err != nil {
		t.Fatal(r.Err)
	}
	c.deliver = func(_, to raft.NodeID, frame transport.Frame) int {
		m, _ := transport.DecodeMessage(frame.Payload)
		if to == f[1].id || to == joiner.id && m.Type == raft.AppendEntries {
			return 0
		}
		return 1
	}
	joiner.startEmpty()
	for _, voter := range []*member{l, f[0]} {
		if r := l.ask(removeMember(voter)); r.Err != ErrMemberRuns {
			t.Errorf("removing %d: %v", voter.id, r.Err)
		}
	}
	if r := l.ask(removeMember(joiner)); r.Err != nil {
		t.Errorf("removing the joining member: %v", r.Err)
	}
}

func TestPromotionOfStoppedLearnerKeepsQuorum(t *testing.T) {
	c := newCluster(t, 1, strictReconfig)
	l, learner := c.leader(), c.join()
	if r := l.ask(changeMember(MemberChange{Op: AddMember, ID: learner.id, URLs: []string{"http://new"}, Learner: true, LearnersMax: 1})); r.Err != nil {
		t.Fatal(r.Err)
	}
	learner.startEmpty()
	c.tick(30)
	if r := l.ask(removeMember(l)); !errors.Is(r.Err, raft.ErrBadConfiguration) {
		t.Errorf("removing the last voter: %v", r.Err)
	}
	c.cutOff(learner)
	promote := MemberChange{Op: PromoteMember, ID: learner.id}
	if r := l.ask(changeMember(promote)); r.Err != ErrLearnerNotReady {
		t.Fatalf("promoting the stopped learner: %v", r.Err)
	}
	c.deliver = nil
	c.tick(30)
	if r := l.ask(changeMember(promote)); r.Err != nil {
		t.Errorf("promoting the running learner: %v", r.Err)
	}
}

func TestPromotionWaitsForEntriesInFlight(t *testing.T) {
	c := newCluster(t, 1, strictReconfig)
	l, learner := c.leader(), c.join()
	if r := l.ask(changeMember(MemberChange{Op: AddMember, ID: learner.id, URLs: []string{"http://new"}, Learner: true, LearnersMax: 1})); r.Err != nil {
		t.Fatal(r.Err)
	}
	learner.startEmpty()
	c.tick(30)
	c.cutOff(learner)
	l.mustPut("k", "v") // one entry of a short log
	c.deliver = nil
	if r := l.ask(changeMember(MemberChange{Op: PromoteMember, ID: learner.id})); r.Err != nil {
		t.Error(r.Err)
	}
}

// A frame that arrives twice changes the members once, and is answered well.
func TestRepeatedMemberChangeIsAnsweredOnce(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	c.deliver = func(_, _ raft.NodeID, fr transport.Frame) int {
		if fr.Kind == transport.KindForward {
			return 2
		}
		return 1
	}
	r := f.ask(changeMember(MemberChange{Op: AddMember, ID: c.join().id, URLs: []string{"http://new"}, Learner: true, LearnersMax: 1}))
	if r.Err != nil || len(r.Result.Members) != 4 {
		t.Fatalf("%+v", r)
	}
}

// A change that finds no leader waits for one.
func TestMemberChangeWithoutLeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	gone, f := c.leader(), c.follower()
	gone.crash()
	r := f.ask(changeMember(MemberChange{Op: RemoveMember, ID: gone.id}))
	if r.Err != nil && !errors.Is(r.Err, ErrTimeoutLeaderFailed) {
		t.Fatalf("%+v", r)
	}
	if r := c.leader().ask(changeMember(MemberChange{Op: RemoveMember, ID: gone.id})); r.Err != nil && !errors.Is(r.Err, ErrMemberNotFound) {
		t.Fatalf("%+v", r)
	}
	if !c.leader().r.Apply.state.Removed(uint64(gone.id)) {
		t.Error("the state doesn't know that the member was removed")
	}
}

// A member that is removed while it runs learns of it.
func TestRemovedMemberLearnsOfRemoval(t *testing.T) {
	c := newCluster(t, 3, nil)
	for _, gone := range []*member{c.follower(), c.leader()} {
		via := c.follower()
		if via == gone {
			via = c.leader()
		}
		if r := via.ask(changeMember(MemberChange{Op: RemoveMember, ID: gone.id})); r.Err != nil {
			t.Fatal(r.Err)
		}
		c.tick(5)
		if !gone.r.Apply.state.Removed(uint64(gone.id)) {
			t.Errorf("member %d doesn't know that it was removed", gone.id)
		}
		gone.crash()
	}
}

func TestMemberChangeCodec(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := MemberChange{Op: MemberOp(rapid.IntRange(1, 5).Draw(t, "op")), ID: raft.NodeID(rapid.Uint64Min(1).Draw(t, "id"))}
		if m.Op == AddMember || m.Op == UpdateMember {
			m.URLs = rapid.SliceOfN(rapid.StringMatching(`[a-z:/]{1,20}`), 1, 3).Draw(t, "urls")
		}
		if m.Op == AddMember {
			m.Learner, m.LearnersMax = rapid.Bool().Draw(t, "learner"), rapid.Uint64().Draw(t, "max")
		}
		if m.Op == ReadmitMember {
			m.Incarnation = raft.Incarnation(rapid.Uint64Min(1).Draw(t, "incarnation"))
		}
		b := AppendMemberChange(nil, m)
		got, err := DecodeMemberChange(b)
		if err != nil || !reflect.DeepEqual(got, m) {
			t.Fatalf("%+v became %+v, %v", m, got, err)
		}
		for n := range b {
			if _, err := DecodeMemberChange(b[:n]); !errors.Is(err, ErrBadMemberChange) {
				t.Fatalf("%d of %d bytes: %v", n, len(b), err)
			}
		}
	})
}

func FuzzDecodeMemberChange(f *testing.F) {
	f.Add(AppendMemberChange(nil, MemberChange{Op: AddMember, ID: 7, URLs: []string{"http://a:1", "http://b:2"}, Learner: true, LearnersMax: 1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := DecodeMemberChange(b)
		if err != nil {
			return
		}
		again, err := DecodeMemberChange(AppendMemberChange(nil, m))
		if err != nil || !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v became %+v, %v", m, again, err)
		}
	})
}

// New addresses change nothing else of a member: a learner stays one, and so does a
// joining member (etcd #21736 made voters of learners).
func TestUpdateKeepsRole(t *testing.T) {
	config := raft.Configuration{Members: []raft.Member{
		{ID: 1, Voter: true, Address: "http://a"}, {ID: 2, Address: "http://b"}, {ID: 3, Joining: true, Address: "http://c"},
	}}
	for _, before := range config.Members {
		m := MemberChange{Op: UpdateMember, ID: before.ID, URLs: []string{"http://moved"}}
		change, err := m.toConfigChange(&config)
		want := before
		want.Address = "http://moved"
		if err != nil || len(change.Set) != 1 || change.Set[0] != want {
			t.Errorf("%+v, %v; want %+v", change, err, want)
		}
	}
}

// Peer URLs that the log's superblock can't hold would end every member at its next
// snapshot. The leader refuses them, however many requests they come in, and what is
// there already can always be removed.
func TestLongURLsAreRefused(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = 64<<10, 10 })
	urls := func(n int) (list []string) {
		for i := range n {
			list = append(list, fmt.Sprintf("http://a-quite-long-name-of-a-host-%03d.example.org:2380", i))
		}
		return list
	}
	update := func(id raft.NodeID, n int) error {
		return c.leader().ask(changeMember(MemberChange{Op: UpdateMember, ID: id, URLs: urls(n)})).Err
	}
	if err := update(3, 100); !errors.Is(err, ErrBadMemberChange) {
		t.Errorf("5 KB of URLs: %v", err)
	}
	if err := update(3, 36); err != nil { // nearly as much as a member may have
		t.Errorf("2 KB of URLs: %v", err)
	}
	refused := false
	for range 10 {
		id := c.join().id
		list := []string{fmt.Sprintf("http://%d.%s:1", id, strings.Repeat("x", 900))}
		err := c.leader().ask(changeMember(MemberChange{Op: AddMember, ID: id, URLs: list, Learner: true, LearnersMax: 20})).Err
		if refused = errors.Is(err, ErrBadMemberChange); err != nil && !refused {
			t.Fatal(err)
		}
	}
	if !refused {
		t.Error("members were added until the superblock was too small")
	}
	for i := range 100 { // some snapshots
		r := write(&mvcc.PutRequest{Key: fmt.Appendf(nil, "k%d", i%10), Value: []byte(strings.Repeat("v", 3000))})
		if reply := c.leader().ask(r); reply.Err != nil {
			t.Fatal(reply.Err)
		}
	}
	if err := c.leader().ask(changeMember(MemberChange{Op: RemoveMember, ID: 4})).Err; err != nil {
		t.Errorf("remove a member: %v", err)
	}
}

// An update replaces the member's row, so the old URLs don't count toward the size of the configuration.
func TestUpdateOfLongURLsFits(t *testing.T) {
	config := raft.Configuration{Members: []raft.Member{
		{ID: 1, Voter: true, Address: strings.Repeat("a", 1500)}, {ID: 2, Voter: true, Address: strings.Repeat("b", 1500)},
	}}
	for _, row := range config.Members {
		row.Address += "c"
		if !configFits(&config, &raft.ConfigChange{Set: []raft.Member{row}}) {
			t.Errorf("the update of member %v is refused", row.ID)
		}
	}
}

func TestMemberWithoutAddressHasNoURL(t *testing.T) {
	if urls := membership(raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}}}).Members[0].PeerURLs; len(urls) != 0 {
		t.Errorf("peer URLs %q", urls)
	}
}
