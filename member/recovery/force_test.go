package recovery

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// No peer responds, so the start can rely only on the record and on the disk, which lists n1 at http://n1.
func TestForceIsIgnoredOnlyByTheSameMember(t *testing.T) {
	released := struct{}{}
	for _, c := range []struct {
		about, file string
		content     any
		name, url   string
		refused     bool
	}{
		{"the member", forcedFile, forceRecord{Name: "n1", URLs: []string{"http://n1"}}, "n1", "http://n1", false},
		{"the member after an upgrade", forcedFile, released, "n1", "http://n1", false},
		{"the member with a damaged record", forcedFile, "damage", "n1", "http://n1", false},
		{"the member after a move", forcedFile, forceRecord{Name: "n1", URLs: []string{"http://old"}}, "n1", "http://n1", false},
		{"a survivor at an unlisted address", forcedFile, forceRecord{Name: "n1", URLs: []string{"http://new"}}, "n1", "http://new", false},
		{"a copy", forcedFile, forceRecord{Name: "n1", URLs: []string{"http://n1"}}, "copy", "http://copy", true},
		{"a copy with the member's name", forcedFile, forceRecord{Name: "n1", URLs: []string{"http://n1"}}, "n1", "http://copy", true},
		{"a copy with the member's URL", forcedFile, forceRecord{Name: "n1", URLs: []string{"http://n1"}}, "copy", "http://n1", true},
		{"a copy from an earlier release", forcedFile, released, "copy", "http://copy", true},
		{"a copy of a rejoining member", readmissionFile,
			readmission{Readmission: Readmission{Member: 1, Incarnation: 77}, Cluster: 0xc1, Accepted: true, Aside: 1}, "copy", "http://copy", true},
	} {
		t.Run(c.about, func(t *testing.T) {
			fs := committed(foundedLog(7)).store(t, 1)
			if err := SaveNote(fs, "/data/"+c.file, c.content); err != nil {
				t.Fatal(err)
			}
			for range 2 { // a supervisor's retry has the same result
				started, err := Start(newRepairHost(t, nil), Settings{Name: c.name, URLs: []string{c.url}, Force: true}, repairConfig(fs, 1))
				if c.refused && errors.Is(err, ErrForceRefused) {
					continue
				}
				if err != nil {
					t.Fatal(err)
				}
				if err := started.Replica.Close(); err != nil || c.refused || started.Forced {
					t.Fatalf("started; forced: %t, error %v", started.Forced, err)
				}
			}
		})
	}
}

func TestFailoverIDForcesOnce(t *testing.T) {
	fs := committed(foundedLog(7)).store(t, 1)
	forget := func() error { return ForgetForce(fs, "/data") }
	damage := func() error { return SaveNote(fs, "/data/"+forcedFile, "damage") }
	for i, step := range []struct {
		before       func() error
		id           string
		flag, forced bool
	}{
		{id: "a", forced: true},
		{id: "a"},
		{id: "b", forced: true},
		{},
		{id: "b"},
		{id: "a"},
		{flag: true, id: "b", forced: true}, // an ID doesn't make the flag a leftover
		{flag: true, id: "b"},
		{flag: true, id: "c", forced: true},
		{flag: true},
		{before: forget, id: "c"},
		{before: damage, id: "c"},
		{id: "c"},
		{id: "d", forced: true},
	} {
		if step.before != nil {
			if err := step.before(); err != nil {
				t.Fatal(err)
			}
		}
		set := Settings{Name: "n1", URLs: []string{"http://n1"}, Force: step.flag, FailoverID: step.id}
		started, err := Start(newRepairHost(t, nil), set, repairConfig(fs, 1))
		if err != nil {
			t.Fatalf("start %d: %v", i, err)
		}
		if err := started.Replica.Close(); err != nil || started.Forced != step.forced {
			t.Fatalf("start %d: forced: %t, error %v", i, started.Forced, err)
		}
	}
}

// changingHost has running peers with a quorum while quorum is set, and no peers otherwise.
type changingHost struct {
	*repairHost
	quorum bool
}

func (h *changingHost) Members(string) (Roster, error) {
	if !h.quorum {
		return Roster{}, ErrNoQuorum
	}
	return Roster{Cluster: 0xc1, History: &History{Lineage: 7, Established: true}}, nil
}

func (h *changingHost) Survey(urls []string) (responses []Response) {
	for _, u := range urls {
		roster, err := h.Members(u)
		responses = append(responses, Response{Roster: roster, Err: err})
	}
	return responses
}

// The power fails after each start. The peers have a quorum only during the starts that say so.
func TestRefusedForceStaysRefused(t *testing.T) {
	type start struct {
		flag, quorum bool
		id, want     string
	}
	flag, id := start{flag: true, quorum: true, want: "refused"}, start{id: "a", quorum: true, want: "refused"}
	for name, starts := range map[string][]start{
		"flag, then an ID":     {flag, {flag: true, want: "refused"}, {flag: true, want: "refused"}, {flag: true, id: "a", want: "forced"}, {flag: true, id: "a"}},
		"ID, then a new ID":    {id, {id: "a", want: "refused"}, {flag: true, id: "a", want: "refused"}, {id: "b", want: "forced"}},
		"two IDs":              {id, {id: "b", quorum: true, want: "refused"}, {id: "a", want: "refused"}, {id: "c", want: "forced"}},
		"both, then the flag":  {flag, {}, {flag: true, id: "a", quorum: true, want: "refused"}, {flag: true, want: "refused"}},
		"the flag was removed": {flag, {}, {flag: true, want: "forced"}},
	} {
		fs := committed(foundedLog(7)).store(t, 1)
		for i, s := range starts {
			set := Settings{Name: "n1", URLs: []string{"http://n1"}, Force: s.flag, FailoverID: s.id}
			started, err := Start(&changingHost{newRepairHost(t, nil), s.quorum}, set, repairConfig(fs, 1))
			got := ""
			switch {
			case errors.Is(err, ErrForceRefused) && strings.Contains(err.Error(), "--force-failover-id"):
				got = "refused"
			case err != nil:
				t.Fatalf("%s, start %d: %v", name, i, err)
			case started.Forced:
				got = "forced"
			}
			if got != s.want {
				t.Fatalf("%s, start %d: got %q, want %q", name, i, got, s.want)
			}
			fs = fs.Crash(nil, disk.CrashOptions{DropAll: true})
		}
	}
}

// The power fails at each disk operation of a forced start. The log must get exactly one entry that raises the revision,
// also after a further forced start, which drops no voter.
func TestInterruptedForceRaisesRevisionOnce(t *testing.T) {
	stored := committed(foundedLog(7)).store(t, 1)
	force := func(fs disk.FS, id string) (*Started, error) {
		cfg := repairConfig(fs, 1)
		cfg.RevisionFloor = 5000
		return Start(newRepairHost(t, nil), Settings{Name: "n1", URLs: []string{"http://n1"}, FailoverID: id}, cfg)
	}
	for n, interrupted := 1, true; interrupted; n++ {
		fs := stored.Clone()
		fs.SetInjector(disk.StopAt(n))
		_, err := force(fs, "a")
		interrupted = err != nil
		started, err := force(fs.Crash(rand.New(rand.NewPCG(uint64(n), 0)), disk.CrashOptions{}), "b")
		if err != nil {
			t.Fatalf("power loss at operation %d: %v", n, err)
		}
		raises := 0
		for _, c := range started.Replica.Recovered().Configs {
			if l := c.Config.Lineage; l.Index == c.At.Index && l.RevisionFloor == 5000 {
				raises++
			}
		}
		if err := started.Replica.Close(); err != nil || raises != 1 {
			t.Fatalf("power loss at operation %d: %d entries raise the revision; error %v", n, raises, err)
		}
	}
}

// A member without data records a leftover ID, and is killed at any point of that start. The ID must not force later.
func TestInterruptedFirstStartForcesNothing(t *testing.T) {
	set := Settings{Name: "n1", URLs: []string{"http://n1"}, FailoverID: "a"}
	for n := 1; ; n++ {
		fs := disk.NewMem()
		fs.SetInjector(disk.FailOn(disk.OpSyncDir, "", n, disk.Times, disk.ErrIO))
		first, err := Start(newRepairHost(t, nil), set, repairConfig(fs, 1))
		if err == nil {
			if err := first.Replica.Close(); err != nil || n == 1 {
				t.Fatalf("%d starts were interrupted; error %v", n-1, err)
			}
			return
		}
		fs = fs.Crash(nil, disk.CrashOptions{DropAll: true})
		second, err := Start(newRepairHost(t, nil), set, repairConfig(fs, 1))
		if err != nil {
			t.Fatalf("sync %d fails: %v", n, err)
		}
		if err := second.Replica.Close(); err != nil || second.Forced {
			t.Errorf("sync %d fails: forced: %t, error %v", n, second.Forced, err)
		}
	}
}

// A wiped member gets a WAL during its rejoin, so the member must record a leftover ID before it rejoins.
func TestWipedMemberRecordsFailoverIDBeforeRejoin(t *testing.T) {
	set := Settings{Name: "n1", URLs: []string{"http://n1"}, Others: []string{"http://n2"}, FailoverID: "a"}
	fs := disk.NewMem()
	s := newStarter(newRepairHost(t, nil), set, repairConfig(fs, 1))
	if err := errors.Join(fs.MkdirAll(s.cfg.Dir), SaveNote(fs, s.readmissionPath(), readmission{})); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(s.host, set, s.cfg); !errors.Is(err, errStillWaiting) {
		t.Fatalf("got %v, want a wait for the peers", err)
	}
	if record, err := loadForceRecord(fs, s.cfg.Dir); err != nil || len(record.FailoverIDs) != 1 {
		t.Errorf("recorded IDs: %q, error %v", record.FailoverIDs, err)
	}
}

func TestForgetForceKeepsFailoverIDsAfterAnError(t *testing.T) {
	fs := committed(foundedLog(7)).store(t, 1)
	if err := (forceRecord{FailoverIDs: []string{"a"}}).save(fs, "/data"); err != nil {
		t.Fatal(err)
	}
	fs.SetInjector(disk.FailOn(disk.OpList, "", 1, 1, disk.ErrIO))
	if err := ForgetForce(fs, "/data"); !errors.Is(err, disk.ErrIO) {
		t.Errorf("got %v, want the disk's error", err)
	}
	if record, err := loadForceRecord(fs, "/data"); err != nil || len(record.FailoverIDs) != 1 {
		t.Errorf("recorded IDs: %q, error %v", record.FailoverIDs, err)
	}
}

func TestFailoverIDsAreBounded(t *testing.T) {
	fs := committed(foundedLog(7)).store(t, 1)
	s := starter{host: newRepairHost(t, nil), fs: fs, cfg: repairConfig(fs, 1)}
	for i := range failoverIDsMax + 2 {
		s.set.FailoverID = strconv.Itoa(i)
		err := s.recordForce()
		if err != nil {
			t.Fatal(err)
		}
		if s.lastForce, err = loadForceRecord(fs, "/data"); err != nil {
			t.Fatal(err)
		}
	}
	if ids := s.lastForce.FailoverIDs; len(ids) != failoverIDsMax || ids[0] != "2" {
		t.Errorf("the record has %v", ids)
	}
}
