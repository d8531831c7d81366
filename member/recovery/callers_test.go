package recovery

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

const callerURL = "http://caller"

// calledHost has a caller that would repair or readmit the member. If closes is set, the first request to a listed
// peer closes the port, which then no longer admits the caller.
type calledHost struct {
	readmittingHost
	closes, closed bool
	listedServes   bool // the listed peer n2 has a quorum
}

func newCalledHost(t *testing.T, closes bool) *calledHost {
	h := &calledHost{readmittingHost: readmittingHost{newRepairHost(t, []storedMember{committed(foundedLog(7))})}, closes: closes}
	h.peers[callerURL] = h.peers["http://n2"]
	return h
}

func (h *calledHost) Callers() []transport.Hello {
	if h.closed {
		return nil
	}
	return []transport.Hello{{Cluster: h.peers[callerURL].cluster, To: 1, URLs: callerURL, Durable: raft.EntryID{Term: 1, Index: 7}}}
}

func (h *calledHost) Members(url string) (Roster, error) {
	h.closed = h.closes
	if url != callerURL && !h.listedServes {
		return Roster{}, ErrNoQuorum
	}
	return h.readmittingHost.Members(url)
}

func (h *calledHost) Survey(urls []string) []Response {
	h.closed = h.closes
	responses := h.readmittingHost.Survey(urls)
	for i, url := range urls {
		if url != callerURL {
			responses[i] = Response{Err: ErrNoQuorum}
		}
	}
	return responses
}

func (h *calledHost) start(fs disk.FS, neverRejoin bool) error {
	started, err := Start(h, Settings{URLs: []string{"http://n1"}, Others: []string{"http://n2"}, NeverRejoin: neverRejoin}, repairConfig(fs, 1))
	if err != nil {
		return err
	}
	return started.Replica.Close()
}

// wipedDisk is empty, but its member knows that it belongs to a cluster.
func wipedDisk(t *testing.T) disk.FS {
	fs := disk.NewMem()
	if err := errors.Join(fs.MkdirAll("/data"), SaveNote(fs, "/data/"+readmissionFile, readmission{})); err != nil {
		t.Fatal(err)
	}
	return fs
}

func TestClosingEndsTheTrustInACaller(t *testing.T) {
	damaged := committed(foundedLog(7))
	damaged.badEntries = []raft.Index{4}
	for closes, want := range map[bool]error{false: nil, true: errStillWaiting} {
		if err := newCalledHost(t, closes).start(wipedDisk(t), false); !errors.Is(err, want) {
			t.Errorf("a rejoin, closes = %t: %v", closes, err)
		}
		if err := newCalledHost(t, closes).start(damaged.store(t, 1), true); !errors.Is(err, want) {
			t.Errorf("a repair, closes = %t: %v", closes, err)
		}
	}
}

// A later start would take a recorded URL for a member's URL, even if the port has closed by then.
func TestCallerIsNotRecordedAsAPeer(t *testing.T) {
	fs, host := wipedDisk(t), newCalledHost(t, false)
	host.listedServes = true
	if err := host.start(fs, false); err != nil {
		t.Fatal(err)
	}
	if starts := loadStarts(fs, "/data", "/data"); len(starts) != 1 || !slices.Equal(starts[0].Peers, []string{"http://n2"}) {
		t.Errorf("recorded %+v", starts)
	}
}

// No caller is recorded behind a proxy that terminates TLS, so only the URLs that callers have supplied may need a caller.
func TestRecordedPeerNeedsACallerOnlyIfACallerSuppliedIt(t *testing.T) {
	for note, want := range map[string]error{
		`{"peers":["http://caller"]}`:               nil,
		`{"peers":["http://caller"],"called":true}`: errStillWaiting,
	} {
		fs := disk.NewMem()
		writeFiles(t, fs, "/data", note, readmissionFile)
		if err := newCalledHost(t, true).start(fs, false); !errors.Is(err, want) {
			t.Errorf("%s: %v", note, err)
		}
	}
}

// listeningHost lets a start pause once, which is long enough to hear a caller.
type listeningHost struct {
	*calledHost
	slept bool
}

func (h *listeningHost) Sleep(time.Duration) error {
	if h.slept {
		return errStillWaiting
	}
	h.slept = true
	return nil
}

func TestSoleFounderRecordsThatACallerSuppliedItsPeers(t *testing.T) {
	fs, host := disk.NewMem(), newCalledHost(t, true)
	_, err := Start(&listeningHost{calledHost: host}, Settings{URLs: []string{"http://n1"}, MayHavePeers: true}, repairConfig(fs, 1))
	if !errors.Is(err, errStillWaiting) {
		t.Fatalf("the first start: %v", err)
	}
	if err := host.start(fs, false); !errors.Is(err, errStillWaiting) {
		t.Errorf("a start after the closing: %v", err)
	}
}

// Only a member that knows no peer waits for callers. Any pause ends the start on this host.
func TestMemberWithKnownPeerWaitsForNoCaller(t *testing.T) {
	for _, others := range [][]string{{"http://n2"}, {"http://n2", "http://n3"}} {
		host := readmittingHost{newRepairHost(t, []storedMember{committed(foundedLog(7))})}
		started, err := Start(host, Settings{URLs: []string{"http://n1"}, Others: others, MayHavePeers: true}, repairConfig(wipedDisk(t), 1))
		if err != nil {
			t.Fatalf("with the peers %v: %v", others, err)
		}
		if err := started.Replica.Close(); err != nil || !started.Rejoined {
			t.Errorf("with the peers %v: rejoined: %t; Close returned %v", others, started.Rejoined, err)
		}
	}
}
