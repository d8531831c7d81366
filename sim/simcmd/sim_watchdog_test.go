package simcmd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim"
)

// hangAt makes the run of one seed hang until the test is over. The channel is closed
// when the given number of runs, which includes that run, has begun.
func hangAt(t *testing.T, seed uint64, runs int32) (begun <-chan struct{}) {
	t.Helper()
	plain, release, began := runSimulation, make(chan struct{}), make(chan struct{})
	done := make(chan struct{})
	t.Cleanup(func() { close(release); <-done; runSimulation = plain })
	var count atomic.Int32
	runSimulation = func(o sim.Options) sim.Result {
		if count.Add(1) == runs {
			close(began)
		}
		if o.Seed == seed {
			<-release
			defer close(done)
		}
		return sim.Result{Seed: o.Seed, Count: sim.Counters{}}
	}
	return began
}

// watched returns the number of runs that have not ended.
func (d *watchdog) watched() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.running)
}

// hangs runs the work, and lets the watchdog look until the work is given up.
func hangs(t *testing.T, f *simFlags, begun <-chan struct{}, work func(*cobra.Command) error) (errOut string, err error) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	c := newSim(nil)
	c.SetOut(&stdout)
	c.SetErr(&stderr)
	tick, ended := make(chan time.Time), make(chan struct{})
	go func() {
		<-begun
		// The ticks take no time, so any run that they meet would look hung.
		for end := time.Now().Add(time.Minute); f.dog.watched() > 1 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		for {
			select {
			case tick <- time.Time{}:
			case <-ended:
				return
			}
		}
	}()
	err = f.guard(c, work, tick)
	close(ended)
	return stderr.String(), err
}

// A run that never returns is first named as slow, then given up, with exit code 12
// and a file that shows where it hangs.
func TestSimHangs(t *testing.T) {
	begun := hangAt(t, 3, 1)
	f := &simFlags{seed: 3, output: "text", hung: 10 * time.Minute, report: t.TempDir()}
	errOut, err := hangs(t, f, begun, f.one)
	checkHung(t, f, errOut, err)
}

// In a campaign the same happens, although the other runs end.
func TestSimCampaignHangs(t *testing.T) {
	begun := hangAt(t, 3, 5)
	f := &simFlags{output: "json", hung: 10 * time.Minute, report: t.TempDir(), workers: 2}
	errOut, err := hangs(t, f, begun, func(c *cobra.Command) error { return f.many(c, 1, 5) })
	checkHung(t, f, errOut, err)
}

func checkHung(t *testing.T, f *simFlags, errOut string, err error) {
	t.Helper()
	var known *cli.ExitError
	if !errors.As(err, &known) || known.Code != 12 || !strings.Contains(err.Error(), "seed 3 hangs") {
		t.Errorf("%v", err)
	}
	if strings.Count(errOut, "seed 3 has been running for 2m0s") != 1 {
		t.Errorf("%q", errOut)
	}
	stacks, err := os.ReadFile(filepath.Join(f.report, "seed-3.stacks.txt"))
	if err != nil || !strings.Contains(string(stacks), "hangAt") {
		t.Errorf("%v: %s", err, stacks)
	}
}

// The watchdog reports no run that has ended, however many there are; without a limit
// it gives up none.
func TestWatchdogIgnoresEndedRuns(t *testing.T) {
	var d watchdog
	for range 5 {
		ended := d.watch("seed 1")
		if slow, hung := d.look(2*hungLook, 3*hungLook); len(slow) > 0 || hung != "" {
			t.Errorf("slow %v, hung %q", slow, hung)
		}
		ended()
	}
	defer d.watch("seed 2")()
	for range 5 {
		if _, hung := d.look(2*hungLook, 0); hung != "" {
			t.Errorf("%s was given up without a limit", hung)
		}
	}
}

// Stacks that can't be written to a file are printed.
func TestHungWithoutFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f := &simFlags{report: file}
	var out bytes.Buffer
	if err := f.giveUp(&out, "seed 4", "hangs"); err == nil || !strings.Contains(out.String(), "TestHungWithoutFile") {
		t.Errorf("%v: %s", err, out.String())
	}
}
