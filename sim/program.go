package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/sim/internal/coroutine"
)

// program schedules the clients of Options.Program. Each client is a coroutine that runs only
// inside an event of its own, and takes no virtual time between two calls.
type program struct {
	w       *World
	main    func(*Client)
	draw    draw
	limits  programLimits
	clients []*Client // those that have not returned, oldest first
	waits   int
	ops     int
	watches int
	calls   ring // the last results and log lines
	// failure is raised by the scheduler, because World.fail must not unwind a coroutine.
	failure *Failure
}

// programLimits end a program that never finishes.
type programLimits struct {
	afterFaults time.Duration // simulated
	patience    time.Duration // real time between two calls
	ops, waits  int           // of all clients
	spins       int           // calls of one client between two waits
}

var defaultProgramLimits = programLimits{
	afterFaults: 5 * time.Minute, patience: 30 * time.Second, ops: 100_000, waits: 1_000_000, spins: 100_000,
}

// Values of Failure.Check. An assertion's check also names the file and the line.
const (
	checkAssertion = "assertion at "
	checkPanic     = "the program does not panic"
	checkGoexit    = "the program does not call t.Fatal"
	checkRequests  = "the program's requests are valid"
	checkFinishes  = "the program finishes"
	checkYields    = "the program blocks only in its Client"
)

// checkText is a check's name in a failure's message. A name that is a plain sentence would read as a statement of fact.
func checkText(check string) string {
	switch check {
	case checkPanic, checkGoexit, checkRequests, checkFinishes, checkYields:
		return `failed the check "` + check + `"`
	}
	return check
}

// newProgram returns nil for a run without a program.
func newProgram(w *World, main func(*Client)) *program {
	if main == nil {
		return nil
	}
	return &program{w: w, main: main, draw: newDraw(w.plan.Seed, "program"), limits: defaultProgramLimits}
}

// suitProgram removes the built-in workload, which would delete the program's keys, and the
// faults that never heal.
func (p *Plan) suitProgram() {
	k := &p.Load
	k.Clients, k.Lockers, k.Watchers, k.EagerPercent, k.Users = 0, 0, 0, 0, false
	k.SlowWatcher = quietLoad().SlowWatcher
	p.BeyondBudget, p.LeaveBroken, p.Stable = false, false, false
}

func (p *program) start() {
	if p != nil {
		p.spawn(nil, p.main)
	}
}

func (p *program) finished() bool { return len(p.clients) == 0 }

func (p *program) spawn(parent *Client, f func(*Client)) {
	w := p.w
	w.oneShotClients++
	c := &Client{program: p, parent: parent}
	c.conn = &client{w: w, id: oneShotIDs + w.oneShotClients, user: auth.Root, known: map[string]mvcc.KeyValue{}, role: programRole{c}}
	c.co = coroutine.New(func() { f(c) })
	p.clients, w.load.clients = append(p.clients, c), append(w.load.clients, c.conn)
	c.asleep = true
	c.wakeAfter(0)
}

// programRole wakes a Client when its request ends.
type programRole struct{ c *Client }

func (r programRole) next(*client, *op) { r.c.wakeAfter(0) }

// wakeAfter ends the client's current wait after a delay, unless that wait has ended by then.
func (c *Client) wakeAfter(delay int64) {
	wait := c.wait
	c.program.w.at(delay, eventClient, 0, func() {
		if c.asleep && c.wait == wait {
			c.asleep, c.spins = false, 0
			c.program.resume(c)
		}
	})
}

// resume runs a client until its next wait.
func (p *program) resume(c *Client) {
	switch o := c.co.Resume(p.limits.patience); o.State {
	case coroutine.Yielded:
		if f := p.failure; f != nil {
			p.failure = nil
			p.w.fail(f.Class, f.Check, 0, "%s: %s", c.name(), f.Text)
		}
	case coroutine.Returned:
		p.retire(c)
	case coroutine.Panicked:
		p.w.fail(Crashed, checkPanic, 0, "%s: %s", c.name(), o.Details)
	case coroutine.Exited:
		p.w.fail(Crashed, checkGoexit, 0, "%s called t.Fatal or runtime.Goexit; use Client.Assert, whose failures can be shrunk\n%s", c.name(), o.Details)
	case coroutine.Hung:
		p.w.fail(Stuck, checkYields, 0, "%s has not waited in its Client for %v of real time; remove its endless loop, mutex or channel\n%s",
			c.name(), p.limits.patience, o.Details)
	}
}

// retire releases a client whose function has returned.
func (p *program) retire(c *Client) {
	for len(c.watches) > 0 {
		c.watches[0].end(errWatchClosed)
	}
	p.clients = slices.DeleteFunc(p.clients, func(o *Client) bool { return o == c })
	p.w.load.clients = slices.DeleteFunc(p.w.load.clients, func(o *client) bool { return o == c.conn })
	if parent := c.parent; parent != nil {
		if parent.children--; parent.children == 0 && parent.joining {
			parent.wakeAfter(0)
		}
	}
}

// await lets the program finish after the faults have ended.
func (p *program) await() {
	if p == nil || p.finished() {
		return
	}
	w := p.w
	w.enter(PhaseConverge)
	if w.runUntil(w.now+p.limits.afterFaults.Microseconds(), p.finished) {
		return
	}
	var waiting []string
	for _, c := range p.clients {
		waiting = append(waiting, fmt.Sprintf("%s is in %s at %s", c.name(), c.method, c.site))
	}
	w.fail(Stuck, checkFinishes, 0, "%v after the faults ended, %s; the cluster: %s", p.limits.afterFaults, strings.Join(waiting, ", "), w.clusterStatus())
}

// close ends the clients that still wait, the newest first.
func (p *program) close() {
	if p == nil {
		return
	}
	for _, c := range slices.Backward(p.clients) {
		c.co.Stop(p.limits.patience)
	}
}

func (c *Client) name() string { return fmt.Sprintf("c%d", c.conn.id) }

// enter begins each exported method, which must call it directly.
func (c *Client) enter(method string) {
	if !c.co.Enter() {
		panic("sim: " + method + " was called outside the function that received this Client; start concurrent work with Client.Go, and use the Client that it passes")
	}
	c.method, c.site = method, coroutine.Caller(2)
	c.spins++
	c.limit(c.spins, c.program.limits.spins, "calls that take no simulated time")
}

func (c *Client) limit(count, most int, what string) {
	if count > most {
		c.abort(Stuck, checkFinishes, "%s at %s exceeds the limit of %d %s; end the loop, or call Sleep with a longer duration", c.method, c.site, most, what)
	}
}

// abort fails the run, and does not return.
func (c *Client) abort(class Class, check, format string, args ...any) {
	c.program.failure = &Failure{Class: class, Check: check, Text: fmt.Sprintf(format, args...)}
	c.co.Yield() // nothing wakes a client that is not asleep
}

// block waits for wakeAfter.
func (c *Client) block() {
	p := c.program
	p.waits++
	c.limit(p.waits, p.limits.waits, "waits")
	c.asleep = true
	c.co.Yield()
	c.wait++
}

// note writes a line to the trace and to the report of a failure.
func (c *Client) note(node uint8, text string) {
	w := c.program.w
	text = fmt.Sprintf("%s %s: %s", c.name(), c.site, text)
	w.trace.line(w.now, eventClient, node, "%s", text)
	c.program.calls.add(w.now, eventClient, node, text)
}
