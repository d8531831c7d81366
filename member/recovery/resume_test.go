package recovery

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// revertedHost has members 2 and 3 wait with older disks. Their summaries pass through the codec.
type revertedHost struct {
	*repairHost
	own         *History    // at member 1's address
	request     Readmission // likewise
	elsewhere   bool        // this process doesn't have that address
	condition   reason.Condition
	callers     []transport.Hello
	now, giveUp time.Duration
}

func newRevertedHost(t *testing.T, log testLog) *revertedHost {
	return &revertedHost{repairHost: newRepairHost(t, []storedMember{committed(log[:12]), committed(log[:15])})}
}

func (h *revertedHost) Now() time.Duration         { return h.now }
func (h *revertedHost) Callers() []transport.Hello { return h.callers }

func (h *revertedHost) Sleep(d time.Duration) error {
	if h.now += d; h.now > h.giveUp {
		return errStillWaiting
	}
	return nil
}

func (h *revertedHost) Report(c reason.Condition) { h.condition = c }

func (h *revertedHost) Listen(w Waiting) (func(), error) {
	if !h.elsewhere || h.own == nil {
		h.own, h.request = w.Response.History, w.Readmission
	}
	return func() {}, nil
}

func (h *revertedHost) Waiting(string) (Readmission, error) { return h.request, nil }

func (h *revertedHost) Members(url string) (Roster, error) {
	history := h.own
	if peer := h.peers[url]; peer != nil {
		history = peer.summary()
	} else if url != "http://n1" {
		return Roster{}, errors.New("connection refused")
	}
	decoded, err := DecodeHistory(history.Encode())
	return Roster{Cluster: 0xc1, History: decoded}, errors.Join(ErrHasData, err)
}

func (h *revertedHost) Survey(urls []string) (responses []Response) {
	for _, url := range urls {
		roster, err := h.Members(url)
		responses = append(responses, Response{Roster: roster, Err: err})
	}
	return responses
}

func (h *revertedHost) start(fs disk.FS) (*Started, error) {
	cfg := repairConfig(fs, 1)
	cfg.RevisionFloor, h.giveUp = 5000, h.now+3*resumePause
	return Start(h, Settings{URLs: []string{"http://n1"}}, cfg)
}

// disowned returns the disk of member 1, which a peer has seen in term 6.
func disowned(t *testing.T, log testLog) *disk.Mem {
	fs := committed(log).store(t, 1)
	w, _, err := wal.Open(wal.Options{FS: fs, Dir: "/data", SegmentBytes: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	w.SetPeers([]raft.PeerMark{{ID: 1, Boot: 9, Term: 6}})
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return fs
}

func TestResumeIsRefused(t *testing.T) {
	log := foundedLog(7).term(2, 5, 20)
	stored := disowned(t, log)
	for _, c := range []struct {
		want   string
		change func(h *revertedHost, third *damagedLog)
	}{
		{"member 3 does not wait", func(h *revertedHost, _ *damagedLog) { delete(h.peers, "http://n3") }},
		{"member 3 does not wait", func(_ *revertedHost, l *damagedLog) { l.standing = nil }}, // an earlier release
		{"does not wait", func(h *revertedHost, l *damagedLog) {
			h.peers["http://n2"], h.peers["http://n3"] = l, h.peers["http://n2"]
		}},
		{"does not respond at the listed address", func(h *revertedHost, _ *damagedLog) { h.elsewhere = true }},
		{"member 3 has the most advanced disk", func(_ *revertedHost, l *damagedLog) { l.standing.Last.Index = 21 }},
		{"was acknowledged", func(_ *revertedHost, l *damagedLog) { l.standing.Acknowledged = raft.EntryID{Term: 2, Index: 21} }},
		{"was acknowledged", func(h *revertedHost, _ *damagedLog) { // by a member that no disk lists
			h.callers = []transport.Hello{{From: 4, History: (&History{Lineage: 7, Commit: raft.EntryID{Term: 2, Index: 21}}).Encode()}}
		}},
		{"lists other voters", func(_ *revertedHost, l *damagedLog) { l.standing.Voters = []raft.NodeID{1, 2, 3, 4} }},
		{"lists other voters", func(_ *revertedHost, l *damagedLog) { l.standing.Voters = []raft.NodeID{2, 3} }},
		{"another history", func(_ *revertedHost, l *damagedLog) { l.history.Commit.Term = 1 }}, // equal stamps
		{"another history", func(_ *revertedHost, l *damagedLog) {
			l.history.Stamps = raft.Stamps{{Index: 1, Value: 7}, {Index: 11, Value: 6}}
		}},
	} {
		h := newRevertedHost(t, log)
		c.change(h, h.peers["http://n3"])
		if _, err := h.start(stored.Clone()); !errors.Is(err, errStillWaiting) || !strings.Contains(h.condition.Text, c.want) {
			t.Errorf("want %q: Start returned %v, with the condition %v", c.want, err, h.condition)
		}
	}
}

func TestResumeSurvivesPowerLoss(t *testing.T) {
	log := foundedLog(7).term(2, 5, 20)
	stored, h := disowned(t, log), newRevertedHost(t, log)
	// Member 3 has entries of term 1 that member 1 lacks.
	third := h.peers["http://n3"]
	third.standing.Last, third.standing.Term = raft.EntryID{Term: 1, Index: 15}, 8
	for n, interrupted := 1, true; interrupted; n++ {
		fs := stored.Clone()
		fs.SetInjector(disk.StopAt(n))
		started, err := h.start(fs)
		if interrupted = err != nil; interrupted {
			fs.Kill()
			fs.SetInjector(nil)
			fs.PowerLoss(rand.New(rand.NewPCG(uint64(n), 0)), disk.CrashOptions{})
			if started, err = h.start(fs); err != nil {
				t.Fatalf("after a power loss at operation %d: %v", n, err)
			}
		} else if list := started.Monitor.Conditions(Self{}); len(list) != 1 || list[0].Code != reason.DisksReverted {
			t.Errorf("conditions: %v", list)
		}
		self := Self{Raft: started.Replica.Core.Status()}
		st := &self.Raft
		if l := st.Config.Config.Lineage; !self.soleVoter() || st.Term <= 8 || l != (raft.Lineage{ID: 7, Index: st.Last, RevisionFloor: 5000}) {
			t.Fatalf("power loss at operation %d: term %d, configuration %v with %+v", n, st.Term, st.Config, l)
		}
		marks := started.Replica.Recovered().Peers
		if !slices.ContainsFunc(marks, func(m raft.PeerMark) bool { return m.ID == 3 && m.Nonce == 0 }) || len(marks) != 1 {
			t.Fatalf("power loss at operation %d: only member 3 must be made to set its data aside: %+v", n, marks)
		}
		fs.SetInjector(nil)
		started.Replica.Close()
	}
}
