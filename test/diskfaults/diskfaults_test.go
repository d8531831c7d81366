package diskfaults

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/test/runner"
)

// serverBinary is the server under test.
var serverBinary string

func TestMain(m *testing.M) {
	proc.RunTests(m, &serverBinary, func(string) error { return proc.WaitInParallel() })
}

// newTrial returns a trial of Holdfast that ends with the test.
func newTrial(t testing.TB) *runner.Trial {
	trial := runner.NewTrial(t.Context(), runner.Holdfast, runner.Programs{Holdfast: serverBinary}, t.TempDir())
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(logTails(trial))
		}
		if err := trial.Close("", ""); err != nil {
			t.Error(err)
		}
	})
	return trial
}

func neverRejoining() *server {
	s := holdfast()
	s.flags["rejoin"] = "never"
	return s
}

// try runs the trial with this title on a server of Holdfast's.
func try(t *testing.T, s *server, title string) result {
	t.Helper()
	jobs := newPlan(func(name, _ string) bool { return name == "Holdfast, "+title }, s, etcd()).jobs
	if len(jobs) != 1 {
		t.Fatalf("%d trials have this title", len(jobs))
	}
	out := jobs[0].Perform(newTrial(t)).(*outcome)
	if out.err != nil {
		t.Fatal(out.err)
	}
	return out.results[0]
}

// TestMemberComesBack has a few of the faults that `make disk-faults` tries.
func TestMemberComesBack(t *testing.T) {
	t.Parallel()
	for _, title := range []string{
		"last segment, killed: a sector zeroed (512 bytes)",
		"last segment, stopped: the file truncated inside a record",
		"middle segment, killed: a lost write: a record reads as zeros",
		"superblock, killed: the file deleted",
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			if r := try(t, holdfast(), title); !r.good() || !r.Noticed {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestTwoDisksAtFault: the cluster waits for the one sound disk, and loses nothing.
func TestTwoDisksAtFault(t *testing.T) {
	t.Parallel()
	for _, restored := range []bool{false, true} {
		p := &pair{server: holdfast(), restored: restored}
		t.Run(p.name(), func(t *testing.T) {
			t.Parallel()
			if r := try(t, holdfast(), strings.TrimPrefix(p.trial().title(), "Holdfast, ")); !r.good() || r.Acknowledged != 2*halfKeys {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestDamagedUncommittedEntry: a former leader and one intact member serve again, without a readmission.
func TestDamagedUncommittedEntry(t *testing.T) {
	t.Parallel()
	if r := try(t, holdfast(), "no quorum, killed: "+quorumFaults[1].Name); !r.good() {
		t.Errorf("%+v", r)
	}
}

// TestFailureIsSeen: a member that may not join again stays down, and the command's exit code says so.
func TestFailureIsSeen(t *testing.T) {
	t.Parallel()
	r := try(t, neverRejoining(), "superblock, stopped: the file deleted")
	if out := (&outcome{results: []result{r}}); !out.failed() || out.String() != "stays down" || r.Starts != 3 {
		t.Errorf("%+v", r)
	}
}
