// Package coroutine runs a user's function in lockstep with the simulator: exactly one of the
// two runs at any time, so Go's scheduler decides nothing.
//
// Unlike iter.Pull, a Coroutine assumes that the function may misbehave. It reports a panic, a
// runtime.Goexit (t.Fatal) and a function that stops yielding, it detects calls from other
// goroutines, and a recover in the function can't prevent Stop.
package coroutine

import (
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"
)

// State is the reason why Resume returned.
type State uint8

const (
	Yielded  State = iota // the function waits in Yield
	Returned              // the function returned
	Panicked              // the function panicked
	Exited                // the function called runtime.Goexit
	Hung                  // the function neither yielded nor ended within the patience
)

// Outcome is the result of Resume. Details has the stack, and the value of a panic.
type Outcome struct {
	State   State
	Details string
}

// Coroutine is a function on a goroutine of its own.
type Coroutine struct {
	f         func()
	resume    chan struct{} // nil until the first Resume
	outcomes  chan Outcome
	last      State
	goroutine atomic.Value // the prefix of the goroutine's stack dump
	stopped   atomic.Bool
	// Busy, if not nil, is polled by Resume on its caller's goroutine. A true result renews the patience.
	Busy func() bool
}

// New returns a coroutine that calls f at the first Resume.
func New(f func()) *Coroutine { return &Coroutine{f: f} }

// patienceTicks is the number of parts in which Resume waits. A process that a debugger
// suspends misses ticks, so a breakpoint doesn't look like a hung function.
const patienceTicks = 300

// Resume runs the function until it yields or ends, or for the patience in real time. The
// coroutine must be new or have yielded.
func (c *Coroutine) Resume(patience time.Duration) Outcome {
	if c.resume == nil {
		c.resume, c.outcomes = make(chan struct{}), make(chan Outcome, 1)
		go c.run()
	} else {
		c.resume <- struct{}{}
	}
	ticker := time.NewTicker(patience / patienceTicks)
	defer ticker.Stop()
	for waited := 0; waited < patienceTicks; waited++ {
		select {
		case o := <-c.outcomes:
			c.last = o.State
			return o
		case <-ticker.C:
			if c.Busy != nil && c.Busy() {
				waited = 0
			}
		}
	}
	c.last = Hung
	c.stopped.Store(true)
	return Outcome{Hung, c.stack()}
}

func (c *Coroutine) run() {
	c.goroutine.Store(currentGoroutine())
	returned := false
	defer func() {
		switch p := recover(); {
		case returned:
			c.outcomes <- Outcome{State: Returned}
		case p != nil:
			c.outcomes <- Outcome{Panicked, fmt.Sprintf("%v\n%s", p, stackFrom("panic("))}
		case c.stopped.Load():
			c.outcomes <- Outcome{State: Exited}
		default:
			c.outcomes <- Outcome{Exited, stackFrom("runtime.Goexit(")}
		}
	}()
	c.f()
	returned = true
}

// Stop ends a function that waits in Yield, and runs its deferred calls. Go can't end a hung
// function; it ends at its next Enter.
func (c *Coroutine) Stop(patience time.Duration) {
	c.stopped.Store(true)
	if c.resume != nil && c.last == Yielded {
		c.Resume(patience)
	}
}

// Enter must precede each access to the simulator. It reports whether the caller is the
// coroutine's goroutine, and ends that goroutine if the coroutine was stopped.
func (c *Coroutine) Enter() bool {
	if c.goroutine.Load() != currentGoroutine() {
		return false
	}
	if c.stopped.Load() {
		runtime.Goexit()
	}
	return true
}

// Yield returns control to the caller of Resume, until the next Resume.
func (c *Coroutine) Yield() {
	if !c.stopped.Load() {
		c.outcomes <- Outcome{State: Yielded}
		<-c.resume
	}
	if c.stopped.Load() {
		runtime.Goexit()
	}
}

// Caller returns "file.go:line" of a frame above its caller, counted as runtime.Caller does.
func Caller(skip int) string {
	_, file, line, _ := runtime.Caller(skip + 1)
	return fmt.Sprintf("%s:%d", path.Base(file), line)
}

// currentGoroutine returns "goroutine N ".
func currentGoroutine() string {
	var buf [40]byte
	prefix, _, _ := strings.Cut(string(buf[:runtime.Stack(buf[:], false)]), "[")
	return prefix
}

// stackFrom returns the current stack, without the frames before the named one.
func stackFrom(frame string) string {
	stack := string(debug.Stack())
	return stack[max(0, strings.Index(stack, frame)):]
}

// stack returns the stack of the coroutine's goroutine.
func (c *Coroutine) stack() string {
	buf := make([]byte, 4<<20)
	prefix, started := c.goroutine.Load().(string)
	for stack := range strings.SplitSeq(string(buf[:runtime.Stack(buf, true)]), "\n\n") {
		if started && strings.HasPrefix(stack, prefix) {
			return stack
		}
	}
	return ""
}
