package recovery

import (
	"errors"
	"math"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// lateHost has a peer that has a quorum, but misses the first surveys.
type lateHost struct {
	*repairHost
	missed  int
	readmit int
}

func (h *lateHost) Survey(urls []string) []Response {
	if h.missed--; h.missed >= 0 {
		return (&repairHost{}).Survey(urls)
	}
	return h.repairHost.Survey(urls)
}

func (h *lateHost) Members(url string) (Roster, error) {
	peer := h.peers[url]
	if peer == nil {
		return Roster{}, errors.New("connection refused")
	}
	return Roster{Cluster: peer.cluster, History: peer.history, Members: []ListedMember{{ID: 1, PeerURLs: []string{"http://n1"}}}}, nil
}

func (h *lateHost) Readmit(string, Readmission) error {
	h.readmit++
	return ErrNoQuorum
}

// A rejoin sets the member's data aside, so the member asks for a rejoin only if the peer can't repair the WAL.
func TestRepairPrecedesRejoin(t *testing.T) {
	for name, c := range map[string]struct {
		missed      int
		peerDamaged []raft.Index
		repaired    bool
	}{
		"the peer misses one survey":     {1, nil, true},
		"the peer misses five surveys":   {5, nil, true},
		"the peer misses all surveys":    {math.MaxInt, nil, false},
		"the peer's copy is damaged too": {1, []raft.Index{4}, false},
	} {
		own, peer := committed(foundedLog(7)), committed(foundedLog(7))
		own.badEntries, peer.badEntries = []raft.Index{4}, c.peerDamaged
		h := &lateHost{repairHost: newRepairHost(t, []storedMember{peer}), missed: c.missed}
		started, err := Start(h, Settings{URLs: []string{"http://n1"}}, repairConfig(own.store(t, 1), 1))
		if err == nil {
			defer started.Replica.Close()
		}
		if (err == nil) != c.repaired || (h.readmit == 0) != c.repaired {
			t.Errorf("%s: %d requests for readmission, and Start returned %v", name, h.readmit, err)
		}
	}
}

// occupiedHost can't listen at the member's peer URLs.
type occupiedHost struct{ *repairHost }

var errAddressInUse = errors.New("address already in use")

func (occupiedHost) Listen(Waiting) (func(), error) { return nil, errAddressInUse }

// A waiting member that peers can't reach can neither repair those peers nor prove its request to rejoin.
func TestWaitingMemberReportsThatItCannotListen(t *testing.T) {
	fs := committed(foundedLog(7)).withBadEntry(4).store(t, 1)
	_, err := Start(occupiedHost{newRepairHost(t, nil)}, Settings{URLs: []string{"http://n1"}}, repairConfig(fs, 1))
	if !errors.Is(err, errAddressInUse) {
		t.Errorf("Start returned %v", err)
	}
}

// unsteadyHost has a peer that has a quorum, but fails the first requests for entries.
type unsteadyHost struct {
	*lateHost
	failures int
}

func (h *unsteadyHost) Entries(url string, wanted wal.Wanted) ([]raft.Entry, error) {
	h.failures--
	if h.failures >= 0 {
		return nil, errors.New("connection reset")
	}
	return h.lateHost.Entries(url, wanted)
}

// The damage has destroyed a stamp, so the member compares an entry first. A failed request says nothing about the peer's history.
func TestFailedComparisonIsRepeatedBeforeRejoin(t *testing.T) {
	peer := committed(foundedLog(7).term(2, 5, 20))
	h := &unsteadyHost{&lateHost{repairHost: newRepairHost(t, []storedMember{peer})}, 2}
	_, err := Start(h, Settings{URLs: []string{"http://n1"}}, repairConfig(peer.withBadEntry(11).store(t, 1), 1))
	if err != nil || h.readmit > 0 {
		t.Errorf("%d requests for readmission, and Start returned %v", h.readmit, err)
	}
}

// removedHost has a quorum that no longer lists member 1.
type removedHost struct{ quorumHost }

func (h removedHost) Members(url string) (Roster, error) {
	roster, err := h.quorumHost.Members(url)
	roster.Members = []ListedMember{{ID: 2, PeerURLs: []string{"http://n2"}}}
	return roster, err
}

func TestRemovedMemberExitsWithItsData(t *testing.T) {
	damaged := committed(foundedLog(7)).withBadEntry(4)
	fs := damaged.store(t, 1)
	host := removedHost{quorumHost{newRepairHost(t, []storedMember{damaged})}}
	if _, err := Start(host, Settings{URLs: []string{"http://n1"}}, repairConfig(fs, 1)); !errors.Is(err, ErrNotListed) {
		t.Errorf("Start returned %v, want %v", err, ErrNotListed)
	}
	checkOwnEntries(t, fs, damaged)
}

// Peers of another cluster will never readmit the member, so waiting for them is futile.
func TestMemberOfAnotherClusterExitsWithItsData(t *testing.T) {
	damaged := committed(foundedLog(7)).withBadEntry(4)
	fs := damaged.store(t, 1)
	host := quorumHost{newRepairHost(t, []storedMember{committed(foundedLog(8))})}
	host.peers["http://n2"].cluster++
	if _, err := Start(host, Settings{URLs: []string{"http://n1"}}, repairConfig(fs, 1)); !errors.Is(err, errOtherData) {
		t.Errorf("Start returned %v, want %v", err, errOtherData)
	}
	checkOwnEntries(t, fs, damaged)
}

// Neither its own URL nor an empty address is a peer, so a sole member reports its damage instead of waiting for a repair.
func TestSoleMemberWaitsForNoPeer(t *testing.T) {
	for _, address := range []string{"http://n1", ""} {
		config := boundConfig(7, raft.Lineage{ID: 7, Index: 1})
		config.Members = config.Members[:1]
		config.Members[0].Address = address
		fs := committed(testLog{}.add(configEntry(1, config), 10)).withBadEntry(4).store(t, 1)
		if _, err := newRepairHost(t, nil).start(fs); !errors.Is(err, wal.ErrCorrupt) || errors.Is(err, errStillWaiting) {
			t.Errorf("with the address %q, Start returned %v", address, err)
		}
	}
}

// Without its note, a wiped member could bootstrap a second cluster at its next start.
func TestWipedMemberReportsThatItCannotSaveItsNote(t *testing.T) {
	fs := disk.NewMem()
	fs.SetInjector(disk.FailOn(disk.OpRename, readmissionFile, 1, 1, disk.ErrIO))
	host := &patientHost{repairHost: newRepairHost(t, []storedMember{committed(foundedLog(7))}), onSleep: func() {}}
	if _, err := host.start(fs); !errors.Is(err, disk.ErrIO) {
		t.Errorf("Start returned %v, want the disk's error", err)
	}
}

// Only a repeated divergence delays a rejoin. The loss of a disk says nothing about the machine's memory.
func TestLostDiskCountsAsNoDivergence(t *testing.T) {
	fs := committed(foundedLog(7)).store(t, 1)
	if err := fs.Delete("/data/super"); err != nil {
		t.Fatal(err)
	}
	mustRejoin(t, fs)
	s := newStarter(newRepairHost(t, nil), Settings{}, repairConfig(fs, 1))
	if err := s.delayAfterDivergence(replica.ErrDiverged); err != nil {
		t.Errorf("after the first divergence: %v", err)
	}
}

// Only the process at a listed member's address may take that member's place.
func TestReadmissionMustComeFromTheMembersAddress(t *testing.T) {
	members := []state.Member{{ID: 1, PeerURLs: []string{"http://down", "http://n1"}}}
	published := Readmission{Member: 1, Incarnation: 77}
	fetch := func(url string) (Readmission, error) {
		if url != "http://n1" {
			return Readmission{}, errors.New("connection refused")
		}
		return published, nil
	}
	for request, want := range map[Readmission]error{
		published:                    nil,
		{Member: 1, Incarnation: 78}: ErrElsewhere,
		{Member: 9, Incarnation: 77}: ErrNotListed,
	} {
		if err := request.CheckAddress(members, fetch); !errors.Is(err, want) {
			t.Errorf("%+v: %v, want %v", request, err, want)
		}
	}
}
