package simcmd

import (
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/sim"
)

const (
	// hungLook is the time between two looks of the watchdog. A run that passes takes
	// seconds, so one that takes hungWarn is named on stderr.
	hungLook = time.Second
	hungWarn = 2 * time.Minute
	hungEnd  = 10 * time.Minute
)

// watchdog finds simulations that never end. The simulator can't: it bounds the
// number of events, but one event that never returns stops its virtual time. The
// watchdog counts its own looks instead of reading the clock, so that the time for
// which the whole process was stopped doesn't count.
type watchdog struct {
	mu      sync.Mutex
	running map[*watchedRun]bool
}

type watchedRun struct {
	name  string
	looks time.Duration
}

// watch adds a run, and returns the function that removes it.
func (d *watchdog) watch(name string) (ended func()) {
	r := &watchedRun{name: name}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running == nil {
		d.running = map[*watchedRun]bool{}
	}
	d.running[r] = true
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.running, r)
	}
}

// look adds hungLook to the time of each run. It returns the runs that have just
// reached warn, and one that has reached end (0: no limit).
func (d *watchdog) look(warn, end time.Duration) (slow []string, hung string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for r := range d.running {
		r.looks += hungLook
		if r.looks == warn {
			slow = append(slow, r.name)
		}
		if end > 0 && r.looks >= end && (hung == "" || r.name < hung) {
			hung = r.name
		}
	}
	return slow, hung
}

// addHung adds the flag for the time after which a run is given up.
func (f *simFlags) addHung(fs *pflag.FlagSet) {
	fs.DurationVar(&f.hung, "hung", hungEnd, "exit with code 12 if one run takes this long in real time (0: no limit)")
}

// guarded does the work under the watchdog. A goroutine can't be ended from outside,
// so when a run hangs, guarded returns without it, and the process ends.
func (f *simFlags) guarded(c *cobra.Command, work func(*cobra.Command) error) error {
	tick := time.NewTicker(hungLook)
	defer tick.Stop()
	return f.guard(c, work, tick.C)
}

func (f *simFlags) guard(c *cobra.Command, work func(*cobra.Command) error, tick <-chan time.Time) error {
	done := make(chan error, 1)
	go func() { done <- work(c) }()
	for {
		select {
		case err := <-done:
			return err
		case <-tick:
			slow, hung := f.dog.look(hungWarn, f.hung)
			for _, name := range slow {
				fmt.Fprintf(c.ErrOrStderr(), "\n%s has been running for %v and has not finished\n", name, hungWarn)
			}
			if hung != "" {
				return f.giveUp(c.ErrOrStderr(), hung, fmt.Sprintf("hangs: it has not finished after %v", f.hung))
			}
			if f.hasProtocol() && heapExceeded(int64(f.workers)*heapBytes+f.tableBytes) {
				return f.giveUp(c.ErrOrStderr(), "the protocol", "uses more than "+cli.BytesText(protocolHeapMax)+" of memory; look for an endless loop that allocates, or lower the size or the duration of the load")
			}
		}
	}
}

// giveUp writes the stacks of all goroutines to a file and returns the error.
func (f *simFlags) giveUp(errOut io.Writer, name, condition string) error {
	text := allStacks()
	file := filepath.Join(f.report, hungFile(name))
	err := durable.MkdirAll(filepath.Dir(file), 0o755)
	if err == nil {
		err = durable.WriteFile(file, text, 0o644)
	}
	if err != nil {
		file = "above"
		fmt.Fprintf(errOut, "%s\n%v\n", text, err)
	}
	return cli.ExitWith(sim.Stuck.ExitCode(), fmt.Errorf("%s %s; goroutine stacks: %s", name, condition, file))
}

// hungFile is the name of the file for stacks, such as seed-7.stacks.txt.
func hungFile(name string) string {
	name = strings.TrimSuffix(filepath.Base(name), ".txt")
	return strings.ReplaceAll(name, " ", "-") + ".stacks.txt"
}

func allStacks() []byte {
	buf := make([]byte, 1<<16)
	for {
		n := runtime.Stack(buf, true)
		if n < len(buf) {
			return buf[:n]
		}
		buf = make([]byte, 2*len(buf))
	}
}
