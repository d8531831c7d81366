package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// patientHost lets virtual time pass for an hour. onSleep runs during each pause.
type patientHost struct {
	*repairHost
	now     time.Duration
	onSleep func()
}

func (h *patientHost) Now() time.Duration { return h.now }

func (h *patientHost) Sleep(d time.Duration) error {
	if h.now += d; h.now > time.Hour {
		return errStillWaiting
	}
	h.onSleep()
	return nil
}

func (h *patientHost) start(fs disk.FS) (*Started, error) {
	return Start(h, Settings{URLs: []string{"http://n1"}, Others: []string{"http://n2"}}, repairConfig(fs, 1))
}

// compacted is a member that can't start without its snapshot.
func compacted() storedMember {
	m := committed(foundedLog(7))
	m.start, m.snapshots = 5, []raft.Index{5}
	return m
}

func hasSetAside(fs disk.FS) bool {
	names, _ := fs.List(path.Join("/data", asidedir.Name))
	return len(names) > 0
}

func TestWaitingMemberReadsAgain(t *testing.T) {
	for _, files := range []string{"super", ".wal", ".snap"} {
		fs := compacted().store(t, 1)
		fs.SetInjector(disk.FailOn(disk.OpRead, files, 1, disk.Times, disk.ErrIO))
		h := &patientHost{repairHost: newRepairHost(t, nil)}
		h.onSleep = func() {
			if h.now > time.Minute {
				fs.SetInjector(nil)
			}
		}
		started, err := h.start(fs)
		if err != nil || h.now < time.Minute || h.now > time.Minute+2*rereadPauseMax || hasSetAside(fs) {
			t.Fatalf("reads of %s fail for a minute; after %v, Start returned %v", files, h.now, err)
		}
		started.Replica.Close()
	}
}

// Each attempt to read the snapshot fails at its first read, so the failures count the attempts.
func TestSnapshotIsSetAsideOnlyForAPersistentError(t *testing.T) {
	stored, peers := compacted().store(t, 1), []storedMember{compacted()}
	for _, failures := range []int{1, 2, 3, 4, disk.Times} {
		fs, left := stored.Clone(), failures
		fs.SetInjector(func(op disk.Op) disk.Fault {
			if op.Kind == disk.OpRename && strings.Contains(op.Name, ".snap") && failures == disk.Times && !strings.Contains(op.Name, incomingDir) {
				left = 0 // the bad file is gone
			}
			if op.Kind != disk.OpRead || !strings.HasPrefix(op.Name, "/data/snap/") || left == 0 {
				return disk.Fault{}
			}
			left--
			return disk.Fault{Err: disk.ErrIO}
		})
		started, err := (&patientHost{repairHost: newRepairHost(t, peers), onSleep: func() {}}).start(fs)
		if err != nil || hasSetAside(fs) != (failures == disk.Times) {
			t.Fatalf("%d reads fail: set aside: %t, and Start returned %v", failures, hasSetAside(fs), err)
		}
		started.Replica.Close()
	}
}

// A member without peers either starts, or exits with an error that a supervisor retries.
func TestSoleMemberBlamesTheDisk(t *testing.T) {
	own := compacted()
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Incarnation: 1, Voter: true, Address: "http://n1"}}}
	own.log = testLog{}.add(raft.Entry{Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}, 10)
	stored := own.store(t, 1)
	for _, files := range []string{"super", ".wal", ".snap"} {
		for _, failures := range []int{1, 2, 12, 16, 20, disk.Times} {
			fs := stored.Clone()
			fs.SetInjector(disk.FailOn(disk.OpRead, files, 1, failures, disk.ErrIO))
			started, err := newRepairHost(t, nil).start(fs)
			if err == nil {
				started.Replica.Close()
			} else if !errors.Is(err, ErrReadFailed) || failures == 1 {
				t.Errorf("%d reads of %s fail: %v", failures, files, err)
			}
		}
	}
	_, err := newRepairHost(t, nil).start(own.withBadSnapshot(5).store(t, 1))
	if err == nil || errors.Is(err, ErrReadFailed) {
		t.Errorf("no retry helps against a damaged snapshot, but Start returned %v", err)
	}
}

// Release 916dbc68 wrote the note whenever another cluster listed the member's address.
func TestSupersededMemberServesOnceTheNoteIsDeleted(t *testing.T) {
	fs, name := compacted().store(t, 1), path.Join("/data", supersededFile)
	id, err := wal.Identify(fs, "/data")
	note := superseded{Incarnation: id.Incarnation}
	if err := errors.Join(err, SaveNote(fs, name, note)); err != nil {
		t.Fatal(err)
	}
	if advice := fmt.Sprint(note.condition("/data", "/data")); !slices.Contains(strings.Fields(advice), name+";") {
		t.Errorf("the advice doesn't name the file: %s", advice)
	}
	h := &patientHost{repairHost: newRepairHost(t, nil)}
	h.onSleep = func() {
		if h.now == time.Minute {
			err = fs.Remove(name)
		}
	}
	started, failed := h.start(fs)
	if err := errors.Join(err, failed); err != nil || h.now != time.Minute {
		t.Fatalf("after %v: %v", h.now, err)
	}
	started.Replica.Close()
}
