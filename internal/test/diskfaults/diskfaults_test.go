package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/campaign"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// serverBinary is the server under test.
var serverBinary string

func TestMain(m *testing.M) {
	code, err := runMain(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func runMain(m *testing.M) (code int, err error) {
	dir, err := os.MkdirTemp("", "holdfast-disk-faults-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	if serverBinary, err = proc.ServerUnderTest(context.Background(), dir); err != nil {
		return 1, err
	}
	if err := proc.WaitInParallel(); err != nil {
		return 1, err
	}
	return m.Run(), nil
}

// try runs the trial with this title on a server of Holdfast's.
func try(t *testing.T, title string, args ...string) result {
	t.Helper()
	s := holdfast(serverBinary)
	s.args = append(s.args, args...)
	plan := newPlan(regexp.MustCompile("^"+regexp.QuoteMeta("Holdfast, "+title)+"$"), s, etcd(""))
	results, err := runAll(t.Context(), plan, 1, t.TempDir(), &campaign.Progress{Output: t.Output()})
	if err != nil || len(results) != 1 {
		t.Fatalf("%d results: %v", len(results), err)
	}
	return results[0]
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
			if r := try(t, title); !r.good() || !r.Noticed {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestTwoDisksAtFault: the cluster waits for the one sound disk, and loses nothing.
func TestTwoDisksAtFault(t *testing.T) {
	t.Parallel()
	for _, restored := range []bool{false, true} {
		p := &pair{server: holdfast(serverBinary), restored: restored}
		t.Run(p.name(), func(t *testing.T) {
			t.Parallel()
			if r := try(t, strings.TrimPrefix(p.trial().title(), "Holdfast, ")); !r.good() || r.Acknowledged != 2*halfKeys {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestDamagedUncommittedEntry: a former leader and one intact member serve again, without a readmission.
func TestDamagedUncommittedEntry(t *testing.T) {
	t.Parallel()
	if r := try(t, "no quorum, killed: "+quorumFaults[1].Name); !r.good() {
		t.Errorf("%+v", r)
	}
}

// TestFailureIsSeen: a member that may not join again stays down, and the command's exit code says so.
func TestFailureIsSeen(t *testing.T) {
	t.Parallel()
	r := try(t, "superblock, stopped: the file deleted", "--rejoin=never")
	if err := failures([]result{r}); r.good() || err == nil || !strings.HasSuffix(err.Error(), "stays down") {
		t.Errorf("%+v: %v", r, err)
	}
}
