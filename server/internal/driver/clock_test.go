package driver

import (
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/lowload"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// soleMember is the driver of a cluster of one member, with a count of each actor's steps. It must run in a synctest
// bubble.
type soleMember struct {
	*driver
	steps  [3]atomic.Int64
	leases atomic.Int64 // leases that have expired
	marks  atomic.Uint64
	inStep atomic.Pointer[func(replica.ActorID)] // if set, called in each step after the actor's events
}

// openSoleReplica returns the replica of a new cluster of one member, on a disk in memory.
func openSoleReplica(t *testing.T) *replica.Replica {
	cfg := replica.DefaultConfig()
	cfg.FS, cfg.Dir, cfg.Rand = disk.NewMem(), "/data", rand.New(rand.NewPCG(1, 1))
	cfg.Member, cfg.Cluster, cfg.SegmentBytes = 1, 1, 64<<10
	cfg.Initial.Members = []raft.Member{{ID: 1, Voter: true, Address: "http://127.0.0.1:1"}}
	r, err := replica.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// startRestedMember returns a member that has been the leader for several seconds, without a request.
func startRestedMember(t *testing.T) *soleMember { return startAgedMember(t, 0) }

// startAgedMember is like startRestedMember, for a member whose clock starts at the given tick.
func startAgedMember(t *testing.T, tick int64) *soleMember {
	r := openSoleReplica(t)
	m := &soleMember{driver: newDriver(r, slog.New(slog.DiscardHandler), metrics.New(time.Second))}
	var err error
	m.network, err = tcp.New(tcp.Config{
		Self: func() transport.Hello { return transport.Hello{Cluster: 1, From: 1} }, Handler: &peerHandler{driver: m.driver},
	})
	if err != nil {
		t.Fatal(err)
	}
	m.guard, m.lowLoad = &fileGuard{}, new(lowload.Meter)
	m.afterFlush = func(id replica.ActorID, _ bool, _ *replica.Output) {
		m.steps[id].Add(1)
		if f := m.inStep.Load(); f != nil {
			(*f)(id)
		}
		switch id {
		case replica.ToApply:
			m.leases.Store(int64(r.Apply.ExpiredLeases()))
		case replica.ToLog:
			m.marks.Store(r.Log.Stats().Marks)
		}
	}
	m.began = m.began.Add(-time.Duration(tick) * tickInterval)
	m.start()
	t.Cleanup(func() {
		m.halt()
		m.network.Close()
		if m.err != nil {
			t.Error(m.err)
		}
	})
	time.Sleep(5*time.Second + 333*time.Millisecond)
	return m
}

func (m *soleMember) grant(t *testing.T, ttl int64) {
	body, err := state.EncodeBody(&state.LeaseGrantRequest{ID: 7, TTL: ttl})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	m.submit(&replica.Request{Kind: replica.Write, Body: body, Done: func(r replica.Reply) { done <- r.Err }})
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// If a sleep counted as a stall, Raft would lose ticks, and the core would need extra steps to reach a heartbeat.
func TestIdleActorsSleepThroughTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startRestedMember(t)
		for id := range m.steps {
			m.steps[id].Store(0)
		}
		time.Sleep(time.Second)
		for id, want := range [3]int64{replica.ToCore: 10, replica.ToLog: 1, replica.ToApply: 1} {
			if got := m.steps[id].Load(); got != want {
				t.Errorf("actor %d had %d steps in a second, want %d", id, got, want)
			}
		}
	})
}

// A write wakes the actors. The idle mark follows within 20 ms, and a lease expires within two ticks of its TTL,
// although the actors sleep in between.
func TestSleepingActorsKeepDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { startRestedMember(t).wantDeadlinesKept(t) })
}

// The clock passes each limit while the lease runs.
func TestAgedClockKeepsDeadlines(t *testing.T) {
	for _, limit := range []int64{1 << 31, 1 << 32} {
		synctest.Test(t, func(t *testing.T) {
			m := startAgedMember(t, limit-int64(8*time.Second/tickInterval))
			m.wantDeadlinesKept(t)
		})
	}
}

func (m *soleMember) wantDeadlinesKept(t *testing.T) {
	marks := m.marks.Load()
	m.grant(t, 10)
	expiry := time.Now().Add(10 * time.Second)
	time.Sleep(20 * time.Millisecond)
	if got := m.marks.Load() - marks; got != 1 {
		t.Errorf("%d marks 20 ms after a write, want 1", got)
	}
	time.Sleep(time.Until(expiry))
	if m.leases.Load() != 0 {
		t.Error("the lease expired early")
	}
	time.Sleep(2 * tickInterval)
	if m.leases.Load() != 1 {
		t.Error("the lease expired late")
	}
}

// The apply actor has no work after a write, and the log actor only has to write the idle mark.
func TestActorsSleepAfterWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { startRestedMember(t).wantSleepAfterWrite(t) })
}

// The apply actor first runs to register the request. With a fast disk, the committed entry arrives during that step.
func TestActorsSleepAfterOverlappingSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, registering := startRestedMember(t), make(chan struct{})
		awaitEntry := sync.OnceFunc(func() {
			close(registering)
			for mailbox, queued := m.mailboxes[replica.ToApply], 0; queued == 0; runtime.Gosched() {
				mailbox.mu.Lock()
				queued = len(mailbox.events)
				mailbox.mu.Unlock()
			}
		})
		m.inStep.Store(new(func(id replica.ActorID) {
			switch id {
			case replica.ToLog:
				<-registering
			case replica.ToApply:
				awaitEntry()
			}
		}))
		m.wantSleepAfterWrite(t)
	})
}

func (m *soleMember) wantSleepAfterWrite(t *testing.T) {
	m.grant(t, 600)
	synctest.Wait()
	for id := range m.steps {
		m.steps[id].Store(0)
	}
	time.Sleep(5 * tickInterval)
	for id, want := range map[replica.ActorID]int64{replica.ToLog: 1, replica.ToApply: 0} {
		if got := m.steps[id].Load(); got != want {
			t.Errorf("actor %d had %d steps in the five ticks after a write, want %d", id, got, want)
		}
	}
}
