package external

import (
	"io"
	"os"
	"path/filepath"
	"runtime/metrics"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/procusage"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

const (
	pollEvery = procusage.Interval
	// The descendants of a process are listed once in rarePolls polls.
	rarePolls = 16
	// A program gets stackTime and stackBytes of further memory or stderr to print its stack.
	stackTime  = 3 * time.Second
	stackBytes = 32 << 20
	// A program that runs for less than one part in blockedShare of the time is blocked, and not merely slowed by other processes.
	blockedShare = 100
)

// gauge measures a process with its descendants. A system that reports nothing leaves the usage 0.
type gauge struct {
	procusage.Usage
	family []int
	polls  int
}

// update returns the CPU time since the last update.
func (g *gauge) update() time.Duration {
	if g.polls++; g.polls%rarePolls == 1 {
		g.family = procusage.Family(g.family[0])
	}
	before := g.CPU
	g.Usage = procusage.Usage{}
	for _, pid := range g.family {
		u, _ := procusage.Of(pid) // the process may have ended
		g.CPU, g.RSSBytes = g.CPU+u.CPU, g.RSSBytes+u.RSSBytes
	}
	return max(0, g.CPU-before)
}

// ownHeap counts toward a program's memory, because this process keeps the program's messages and records.
func ownHeap() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// watch ends the process when an exchange exceeds a limit.
func (p *process) watch(child *os.Process, stack syscall.Signal) {
	g := &gauge{family: []int{child.Pid}}
	if limit := p.awaitLimit(g); limit != nil {
		p.stopping.Store(&limit)
		g.update()
		most := g.RSSBytes + p.unreadStderr() + stackBytes
		asked := platform.SignalGroup(child, stack) == nil
		for left := stackTime; asked && left > 0 && p.killed.Err() == nil && g.RSSBytes+p.unreadStderr() < most; left -= pollEvery {
			time.Sleep(pollEvery)
			g.update()
		}
		p.kill(limit)
	}
	// A descendant outside the process group may still hold the pipes.
	p.stdin.Close()
	p.stdout.Close()
}

// awaitLimit returns the limit that the process exceeds, or nil once the process is killed. It counts its own polls
// instead of reading the clock, so the time for which the whole machine stalls doesn't count.
func (p *process) awaitLimit(g *gauge) error {
	var last *wait
	var computed time.Duration       // in the current exchange
	var waited, recent time.Duration // the elapsed time and the CPU time of the exchange's latest period
	for ; p.killed.Err() == nil; time.Sleep(pollEvery) {
		if p.unreadStderr() > 2*stderrBytesMax { // takeStderr may be emptying the file
			return errLongStderr
		}
		w := p.current.Load()
		if w == nil {
			continue
		}
		cpu, budget := g.update(), runlimit.BudgetOf(w.ctx)
		waited, recent, computed = waited+pollEvery, recent+cpu, computed+cpu
		if w != last {
			last, waited, recent, computed = w, 0, 0, 0
		}
		switch {
		case w.ctx.Err() != nil:
			p.kill(errCanceled)
		case budget != nil && !budget.Charge(cpu, g.RSSBytes+ownHeap()):
			return errBudget
		case computed > w.limit, waited > w.limit && recent < waited/blockedShare:
			return errHung
		case waited > w.limit:
			waited, recent = 0, 0
		}
	}
	return nil
}

func (p *process) unreadStderr() int64 {
	info, err := p.stderr.Stat()
	if err != nil {
		return 0
	}
	return info.Size() - p.stderrRead.Load()
}

// stackSignal returns the signal at which a runtime prints its stack.
func stackSignal(program string) syscall.Signal {
	if filepath.Base(program) == "java" {
		return syscall.SIGQUIT
	}
	return syscall.SIGINT
}

// lastWords waits for the end of a process that watch has asked for its stack. It returns the end of stderr, followed
// by the main thread's frames, which Java writes to stdout.
func (p *process) lastWords() string {
	const bytesMax = 16 << 10
	frames := ""
	for p.replies.Scan() {
		if line := p.replies.Text(); strings.HasPrefix(line, "\tat ") && len(frames) < bytesMax {
			frames += line + "\n"
		} else if line == "" && frames != "" {
			break
		}
	}
	p.kill(errExited)
	<-p.exited
	from := p.stderrRead.Load() + max(0, p.unreadStderr()-bytesMax)
	text, _ := io.ReadAll(io.NewSectionReader(p.stderr, from, bytesMax)) // an error only shortens a log
	return string(text) + frames
}
