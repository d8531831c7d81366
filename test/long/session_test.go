//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("bash", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// commit commits all files, and returns the commit's hash.
func commit(t *testing.T) string {
	t.Helper()
	return shell(t, "git add -A; git -c user.name=test -c user.email=test@example.com commit -qm change; git rev-parse --short=12 HEAD")
}

// enterRepository makes a new repository the working directory, and returns its commit.
func enterRepository(t *testing.T) string {
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	shell(t, "git init -q; mkdir -p "+filepath.Dir(tableFile)+"; echo /bin/ >.gitignore; echo 'SEEDS ?= 5000' >Makefile")
	return commit(t)
}

// fake returns a check that notes its name in bin/order, and then runs a script.
func fake(name, script string) check {
	return check{name: name, command: "echo " + name + " >>bin/order; " + script}
}

// expectRun runs a session, and compares the order of its checks and its error.
func expectRun(t *testing.T, s session, order, problem string) {
	t.Helper()
	s.out = io.Discard
	if s.budget == 0 {
		s.budget = time.Hour
	}
	err := s.run(t.Context())
	if (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
		t.Fatalf("the error is %v; want %q", err, problem)
	}
	if got := shell(t, "touch bin/order; xargs <bin/order; rm bin/order"); got != order {
		t.Fatalf("the checks ran in the order %q; want %q", got, order)
	}
}

func expectRow(t *testing.T, name, lastPass, result string) {
	t.Helper()
	row := shell(t, "grep '^| "+name+" |' "+tableFile)
	if !strings.HasPrefix(row, "| "+name+" | "+lastPass+" |") || !strings.Contains(row, "| "+result+" |") {
		t.Errorf("the row is %q; want the last pass %q and the result %q", row, lastPass, result)
	}
}

func TestOldestPassRunsFirst(t *testing.T) {
	enterRepository(t)
	shell(t, "cat >"+tableFile+` <<END
| recent | 0123456789ab | 2026-12-30 10:00 | 1s | | passed | |
| old | 0123456789ab | 2026-11-30 12:00 | 1s | | passed | |
END`)
	all := []check{fake("recent", ""), fake("old", ""), fake("new", "")}
	expectRun(t, session{all: all}, "new old recent", "")
}

func TestPassHoldsUntilFilesChange(t *testing.T) {
	first := enterRepository(t)
	s := session{all: []check{fake("a", "mkdir -p docs/lab; echo result >>docs/lab/benchmarks.md")}}
	expectRun(t, s, "a", "")
	commit(t) // only the table and the results
	expectRun(t, s, "", "")
	expectRow(t, "a", first, "passed")

	shell(t, "touch code")
	second := commit(t)
	expectRun(t, s, "a", "")
	expectRow(t, "a", second, "passed")
	s.again = true
	expectRun(t, s, "a", "")
}

func TestFailureKeepsLastPassAndRunsLast(t *testing.T) {
	first := enterRepository(t)
	s := session{all: []check{fake("a", "[ ! -e bug ]"), fake("b", "")}}
	expectRun(t, s, "a b", "")
	shell(t, "touch bug")
	second := commit(t)
	expectRun(t, s, "a b", "a failed")
	expectRow(t, "a", first, "failed at "+second)
	s.all = append(s.all, fake("c", ""))
	expectRun(t, s, "c a", "a failed")
}

func TestFailureOutranksPassOfSameCommit(t *testing.T) {
	enterRepository(t)
	all := []check{fake("a", "[ ! -e bin/unlucky ]")}
	expectRun(t, session{all: all}, "a", "")
	shell(t, "touch bin/unlucky")
	expectRun(t, session{all: all, again: true}, "a", "a failed")
	expectRun(t, session{all: all}, "a", "a failed")
}

func TestNoCheckStartsAfterBudget(t *testing.T) {
	enterRepository(t)
	expectRun(t, session{all: []check{fake("a", "")}, budget: time.Nanosecond}, "", "")
	expectRow(t, "a", "not recorded", "not run")
}

func TestListingChangesNoResult(t *testing.T) {
	first := enterRepository(t)
	c := fake("a", "")
	expectRun(t, session{all: []check{c}}, "a", "")
	shell(t, "touch code")
	commit(t)
	c.needs = []need{program("absent-program")}
	expectRun(t, session{all: []check{c}, budget: -1}, "", "")
	expectRow(t, "a", first, "passed")
}

func TestPassDoesNotCoverUncommittedChanges(t *testing.T) {
	enterRepository(t)
	s := session{all: []check{fake("a", "")}}
	expectRun(t, s, "a", "")
	shell(t, "touch edit")
	expectRun(t, s, "", "uncommitted changes")
}

func TestCheckThatCannotRun(t *testing.T) {
	head := enterRepository(t)
	c := fake("a", "false")
	c.needs = []need{{"a tool", "[ -e bin/tool ]"}}
	all := []check{c, fake("b", "")}
	expectRun(t, session{all: all}, "b", "")
	expectRow(t, "a", "not recorded", "not run: needs a tool")
	expectRun(t, session{all: all, only: "a"}, "", "needs a tool")

	shell(t, "touch bin/tool")
	expectRun(t, session{all: all}, "a", "a failed")
	shell(t, "rm bin/tool")
	expectRun(t, session{all: all}, "", "")
	expectRow(t, "a", "not recorded", "failed at "+head)
}

func TestInterruptedCheckRunsAgain(t *testing.T) {
	head := enterRepository(t)
	waits := "[ -e bin/started ] && exit; trap 'exit 0' TERM; touch bin/started; while true; do sleep 1; done"
	s := session{all: []check{fake("a", ""), fake("b", waits), fake("c", "")}, budget: time.Hour, out: io.Discard}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error, 1)
	go func(s session) { ended <- s.run(ctx) }(s)
	poll.Within(t, poll.Limit, func() error {
		_, err := os.Stat("bin/started")
		return err
	})
	expectRun(t, s, "a b", "another make test-long")
	interrupt()
	if err := <-ended; !errors.Is(err, errInterrupted) {
		t.Fatalf("the error is %v; want an interruption", err)
	}
	expectRow(t, "a", head, "passed")
	expectRow(t, "b", "not recorded", "not run")
	expectRun(t, s, "b c", "")
}

func TestResultNeedsUnchangedCommit(t *testing.T) {
	enterRepository(t)
	s := session{all: []check{fake("a", "touch edit")}}
	expectRun(t, s, "a", "the files changed")
	expectRun(t, s, "", "uncommitted changes")
	expectRow(t, "a", "not recorded", "not run")
}

func TestParametersDoNotReachChecks(t *testing.T) {
	enterRepository(t)
	t.Setenv("SEEDS", "2")
	t.Setenv("MAKEFLAGS", "i -- SEEDS=2")
	t.Setenv("HOLDFAST_BIN", "bin/etcd")
	expectRun(t, session{all: []check{fake("a", `[ -z "$SEEDS$MAKEFLAGS$HOLDFAST_BIN" ]`)}}, "a", "")
}

// seedsOfLastRun returns the range that a check has noted in bin/seeds, after comparing the three variables.
func seedsOfLastRun(t *testing.T, count int) string {
	t.Helper()
	var seed, first, last, cases int
	noted := shell(t, "cat bin/seeds")
	if _, err := fmt.Sscanf(noted, "%d %d..%d %d", &seed, &first, &last, &cases); err != nil {
		t.Fatalf("%q: %v", noted, err)
	}
	if seed != first || last-first+1 != count || cases != count || first <= 1_000_000 {
		t.Fatalf("the check got %q; want %d seeds above a million", noted, count)
	}
	return strings.Fields(noted)[1]
}

func TestSeedsFollowTheCommit(t *testing.T) {
	first := enterRepository(t)
	t.Setenv("SEEDS", "1..2")
	c := fake("a", "echo $SEED $SEEDS $CASES >bin/seeds; [ ! -e bug ]")
	c.seeds = 5000
	s := session{all: []check{c}, again: true}
	expectRun(t, s, "a", "")
	passing := seedsOfLastRun(t, 5000)
	expectRow(t, "a", first, passing+" | passed")
	expectRun(t, s, "a", "")
	if again := seedsOfLastRun(t, 5000); again != passing {
		t.Errorf("one commit has the seeds %s and %s", passing, again)
	}

	shell(t, "touch bug")
	second := commit(t)
	failing := c.seedsAt(second).String()
	for range 2 {
		expectRun(t, s, "a", "a failed")
		if got := seedsOfLastRun(t, 5000); got != failing {
			t.Errorf("the check ran the seeds %s; want %s", got, failing)
		}
		expectRow(t, "a", first, passing+" | failed at "+second+" with seeds "+failing)
		shell(t, "git add -A; git -c user.name=test -c user.email=test@example.com commit -qm table --allow-empty")
	}
}

func TestCommitsHaveDifferentSeeds(t *testing.T) {
	c := check{seeds: openEnded}
	seen := map[string]bool{}
	for i := range 100 {
		seen[c.seedsAt(fmt.Sprintf("%012x", i)).String()] = true
	}
	if len(seen) < 99 {
		t.Errorf("100 commits have only %d ranges", len(seen))
	}
}

func TestBadInput(t *testing.T) {
	enterRepository(t)
	all := []check{fake("a", "")}
	shell(t, "mkdir bin; echo '| a | b |' >"+tableFile)
	expectRun(t, session{all: all, only: "a,b"}, "", `unknown check "b"`)
	expectRun(t, session{all: all}, "", "restore the page")
}

func TestCheckIsNotRunUnlessStraceAttaches(t *testing.T) {
	const refused = "not run: needs strace with the permission to attach"
	for _, c := range []struct{ name, script, order, result string }{
		{"forbidden", `echo "strace: attach: ptrace(PTRACE_SEIZE, $2): Operation not permitted" >&2; exit 1`, "", refused},
		{"silent", `exit 1`, "", refused},
		{"attached", `kill -0 "$2" && echo "strace: Process $2 attached" >&2`, "a", "passed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			tools := t.TempDir()
			if err := os.WriteFile(filepath.Join(tools, "strace"), []byte("#!/bin/sh\n"+c.script+"\n"), 0o755); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
			lastPass := enterRepository(t)
			if c.order == "" {
				lastPass = "not recorded"
			}
			a := fake("a", "")
			a.needs = []need{strace}
			expectRun(t, session{all: []check{a}}, c.order, "")
			expectRow(t, "a", lastPass, c.result)
		})
	}
}
