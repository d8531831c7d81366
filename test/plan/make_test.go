//go:build unix

package main

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// fakeGo stands for the go command. In place of a test, it runs $ACTION if an argument is $PACKAGE.
const fakeGo = `#!/usr/bin/env bash
[ "$1" = test ] || exec go "$@"
if [[ " $* " == *" $PACKAGE "* ]]; then eval "$ACTION"; fi
echo "passed with ${*: -1}"
`

// The lines that fakeGo prints for three steps.
const (
	unitsPassed   = "passed with ./linearizability"
	clusterPassed = "passed with -etcd=false"
	e2ePassed     = "passed with ./test/e2e"
)

var makeCases = []struct {
	name        string
	args        string
	pkg, action string
	fails       bool
	want        []string // in this order
	unwanted    string
}{
	{
		name: "every step passes", args: "test",
		want: []string{unitsPassed, clusterPassed}, unwanted: e2ePassed,
	}, {
		name: "test stops at a failure", args: "test", pkg: "./sim", action: "exit 1",
		fails: true, want: []string{unitsPassed, "step scenarios failed"}, unwanted: clusterPassed,
	}, {
		name: "the second lane fails", args: "check STEPS=race-storage,commands", pkg: "./ctl", action: "exit 1",
		fails: true, want: []string{"passed with ./wal", "step commands failed"}, unwanted: unitsPassed,
	}, {
		name: "test-full continues after a failure", args: "test-full STEPS=units,e2e", pkg: "./raft", action: "exit 1",
		fails: true, want: []string{e2ePassed, "These steps failed", "units"}, unwanted: unitsPassed,
	}, {
		name: "named steps keep their order", args: "test-full STEPS=e2e,units",
		want: []string{unitsPassed, e2ePassed, "test-full: ok"}, unwanted: clusterPassed,
	}, {
		name: "an unknown step runs nothing", args: "test-full STEPS=units,e3e",
		fails: true, want: []string{`no step "e3e"`}, unwanted: unitsPassed,
	}, {
		// The go command handles the signal, and exits as after a failed test.
		name: "Ctrl-C ends test-full", args: "test-full STEPS=units,e2e", pkg: "./raft", action: "trap 'exit 1' INT; kill -INT 0",
		fails: true, want: []string{"test-plan: interrupted"}, unwanted: "test-full: ok",
	},
}

// TestMake runs the real Makefile, this program and .ci/step, with fake tests.
func TestMake(t *testing.T) {
	dir := t.TempDir()
	fake := filepath.Join(dir, "go")
	if err := os.WriteFile(fake, []byte(fakeGo), 0o755); err != nil {
		t.Fatal(err)
	}
	if signal.Ignored(os.Interrupt) { // as in a background job; a child inherits ignored signals, but not handlers
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
	for _, c := range makeCases {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.Command("make", append(strings.Fields(c.args), "GO="+fake, "BIN="+dir)...)
			cmd.Dir = root
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // confines the Ctrl-C
			// As in a user's shell, even if make test-full runs this test.
			cmd.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=", "STEP_RESULTS=", "STEPS=", "TEST_FLAGS=")
			cmd.Env = append(cmd.Env, "PACKAGE="+c.pkg, "ACTION="+c.action)
			out, err := cmd.CombinedOutput()
			t.Logf("make %s:\n%s", c.args, out)
			if (err != nil) != c.fails {
				t.Errorf("got error %v, want failure: %v", err, c.fails)
			}
			remaining := string(out)
			if strings.Contains(remaining, c.unwanted) {
				t.Errorf("the output has %q", c.unwanted)
			}
			for _, text := range c.want {
				var found bool
				if _, remaining, found = strings.Cut(remaining, text); !found {
					t.Fatalf("the output lacks %q, or has that text too early", text)
				}
			}
		})
	}
}
