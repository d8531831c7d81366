package cluster

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/course/service"
)

// client is an application, and the Host of its service.Client.
type client struct {
	w       *world
	name    string
	code    service.Client
	created time.Duration

	pause           span
	visitor, steady bool
	left            int                 // the operations that have not ended
	planned         []service.Operation // precede any random operation
	pauses          int                 // voids the end of an earlier pause
	gone            bool

	// current is nil between operations, and last is the newest operation.
	current, last *operation
	// lastWrite is the beginning of the newest write that has ended, or else the client's creation.
	lastWrite time.Duration
	timers    int // voids an earlier timer
	timerSet  bool
	// receiving is the response whose delivery is in progress, or nil.
	receiving *response

	cutUntil time.Duration
	// requests and responses hold the distinct messages so far, which the network may deliver again.
	requests  []*request
	responses []*response
	seen      map[string]bool
	// sent counts the requests since sentSince.
	sent      int
	sentSince time.Duration
}

func (w *world) newClient(pause span) *client {
	slot := len(w.clients)
	c := &client{w: w, name: fmt.Sprint("c", slot+1), pause: pause, created: w.now, lastWrite: w.now, seen: map[string]bool{}}
	w.clients = append(w.clients, c)
	config := service.Config{ID: w.firstID + uint64(slot)*w.idStep, Members: w.size}
	c.call("the constructor", func() { c.code = w.solution.NewClient(slot, c, config) })
	return c
}

func (c *client) call(method string, run func()) {
	c.w.invoke(call{method, "client " + c.name, c.last}, run)
}

// perform sets the number of operations that are left, including any current operation.
func (c *client) perform(operations int) {
	if c.left == 0 {
		c.w.busy++
	}
	c.left = operations
	if c.current == nil {
		c.beginAfter(c.w.within(briefly))
	}
}

// resume is perform without long pauses.
func (c *client) resume(operations int) {
	c.pause = briefly
	c.perform(operations)
}

func (c *client) beginAfter(pause time.Duration) {
	c.pauses++
	number := c.pauses
	c.w.after(pause, func() {
		if c.pauses == number && !c.gone {
			c.begin()
		}
	})
}

func (c *client) begin() {
	w := c.w
	w.moments++
	op := &operation{client: c, began: w.now, call: w.moments}
	op.Operation, op.mark = w.nextOperation(c)
	c.current, c.last = op, op
	w.history = append(w.history, op)
	w.note(step{client: c, op: op}, "begins %s", op)
	w.watch(op)
	c.call("Begin", func() { c.code.Begin(op.Operation) })
}

// leave ends the client without notice.
func (c *client) leave() {
	if c.current != nil {
		c.w.note(step{client: c, op: c.current}, "leaves during %s", c.current)
	}
	if c.left > 0 {
		c.w.busy--
	}
	c.gone = true
	c.current = nil
	c.left = 0
}

// nextPause is sometimes short for a slow client too, because its next write then must have a result.
func (c *client) nextPause() time.Duration {
	if c.pause.least == 0 && c.w.chance(40) {
		return c.w.within(span{millisecond, 20 * millisecond})
	}
	return c.w.within(c.pause)
}

// misuse fails the run for a call of the Host that package service forbids.
func (c *client) misuse(format string, args ...any) {
	reason := fmt.Sprintf("%s of client %s ", c.w.calling.method, c.name) + fmt.Sprintf(format, args...)
	c.w.fail(&failure{verdict: crashed, rule: ruleInterface, reason: reason, subjects: []*operation{c.last}, stack: stack()})
}

// enter begins every method of the Host.
func (c *client) enter() {
	if owner := c.w.calling.owner; owner != "client "+c.name {
		c.w.fail(&failure{verdict: crashed, rule: ruleInterface, stack: stack(),
			reason: fmt.Sprintf("%s of %s used the host of client %s; %s", c.w.calling.method, owner, c.name, keepOwnState)})
	}
}

func (c *client) Send(to int, request string)  { c.send(to, request, false) }
func (c *client) Query(to int, request string) { c.send(to, request, true) }
func (c *client) Now() int64                   { return (c.w.now - c.created).Milliseconds() }

func (c *client) send(to int, text string, query bool) {
	w := c.w
	c.enter()
	if to < 1 || to > w.size {
		c.misuse("sent a request to member %d, but the members are 1 to %d", to, w.size)
	}
	if w.now >= c.sentSince+second {
		c.sent, c.sentSince = 0, w.now
	}
	c.sent++
	if c.sent > requestsPerSecondMax {
		w.fail(&failure{verdict: stuck, rule: ruleProgress, subjects: []*operation{c.last},
			reason: fmt.Sprintf("client %s sent more than %d requests in one second; look for messages that trigger each other", c.name, requestsPerSecondMax)})
	}
	w.sendRequest(&request{client: c, op: c.last, text: text, query: query}, w.members[to-1])
}

// timerMax is longer than any run, and keeps a timer's end within a Duration.
const timerMax = 365 * 24 * time.Hour

func (c *client) SetTimer(ms int64) {
	c.enter()
	if ms < 0 {
		c.misuse("set the timer to %d ms; use a positive time, or 0 to stop the timer", ms)
	}
	c.timers++
	c.timerSet = ms > 0
	if !c.timerSet {
		return
	}
	number := c.timers
	c.w.after(time.Duration(min(ms, timerMax.Milliseconds()))*millisecond, func() {
		if c.timers == number && !c.gone {
			c.timerSet = false
			c.w.note(step{client: c, op: c.current, minor: true}, "times out")
			c.call("Timeout", c.code.Timeout)
		}
	})
}

func (c *client) Finish(result string) {
	op := c.end()
	op.known = true
	op.result = result
	op.answer = c.receiving
	c.w.note(step{client: c, op: op}, "finishes %s with %s", op, quoted(result))
}

func (c *client) FinishUnknown() {
	w, since := c.w, c.w.now-c.lastWrite
	op := c.end()
	w.note(step{client: c, op: op}, "finishes %s without a result", op)
	if op.mark == "" {
		w.unmarkedUnknown++
	}
	f := &failure{verdict: wrong, rule: ruleUnknown, subjects: []*operation{op}}
	switch {
	case op.Kind == service.Get:
		f.reason = fmt.Sprintf("client %s finished %s as unknown; a Get has no effect, so repeat it until it has a result", c.name, op)
	case since < rememberFor:
		f.reason = fmt.Sprintf("client %s finished %s as unknown only %v after its previous write began or the client was created; a write needs a result for %v",
			c.name, op, since.Round(millisecond), rememberFor)
	default:
		return
	}
	w.fail(f)
}

// end ends the current operation, and returns that operation.
func (c *client) end() *operation {
	w, op := c.w, c.current
	c.enter()
	if op == nil {
		c.misuse("finished an operation, but no operation was in progress; ignore a response to an earlier request")
	}
	w.moments++
	op.ended, op.ret = w.now, w.moments
	c.current = nil
	if op.Kind != service.Get {
		c.lastWrite = op.began
	}
	c.left--
	if c.left > 0 {
		c.beginAfter(c.nextPause())
		return op
	}
	w.busy--
	c.gone = c.visitor
	return op
}

// watch requires an operation to end within finishWithin, once the faults have ended and the cluster has a leader.
func (w *world) watch(op *operation) {
	w.after(finishWithin, func() { w.inspect(op) })
}

func (w *world) inspect(op *operation) {
	c := op.client
	if c.current != op {
		return
	}
	if w.faulty && w.hasFaults() {
		w.watch(op)
		return
	}
	left := max(op.began, w.calmSince, w.leaderSince) + finishWithin - w.now
	switch {
	case w.leader() != nil && left <= 0:
		w.fail(&failure{verdict: stuck, rule: ruleProgress, subjects: []*operation{op}, detail: w.describeWait(c),
			reason: fmt.Sprintf("client %s did not finish %s within %v, although the network was reliable and n%d was the leader", c.name, op, finishWithin, w.leader().id)})
	case w.now > max(op.began, w.calmSince)+electionWithin:
		w.failRaft("kept no leader for %v without faults", electionWithin)
	}
	w.after(max(left, 100*millisecond), func() { w.inspect(op) })
}

func (w *world) describeWait(c *client) string {
	text := "The client's timer is not set."
	if c.timerSet {
		text = "The client's timer is set."
	}
	for _, m := range w.members {
		if m.process == nil {
			text += fmt.Sprintf(" n%d is down.", m.id)
		} else if m.isolated {
			text += fmt.Sprintf(" n%d is cut off from the other members.", m.id)
		}
	}
	return text
}
