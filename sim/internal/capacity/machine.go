package capacity

// CountDropped names the counter of the messages and requests that a Machine has dropped.
const CountDropped = "overload drops"

// Process connects a Machine to one life of a member.
type Process struct {
	Now func() int64
	// After schedules an event, which must not run once the process has ended. A crash thus loses all queued messages.
	After func(delay int64, run func())
	// WhenRunning calls run at once, or at the end of the process's pause.
	WhenRunning func(run func())
	// Dropped is called for each dropped message or request.
	Dropped func()
	// ClientTimeout is the time after which a client gives up.
	ClientTimeout int64
}

// Machine is one CPU core and one full-duplex network interface, which all of a member's peers and clients share.
//
//	network → in → cpu → member → cpu → out → network
//
// A nil Machine has no limits: its methods call done at once. Any other Machine calls done in a later event, or drops
// the message.
type Machine struct {
	limits       Limits
	in, cpu, out resource
}

// NewMachine returns the Machine of a new process, or nil without limits.
func NewMachine(l Limits, p Process) *Machine {
	if !l.Any() {
		return nil
	}
	return &Machine{limits: l, in: resource{process: &p}, cpu: resource{process: &p, pauses: true}, out: resource{process: &p}}
}

// Send calls done when a message or a response has left the member. It returns false if the message is dropped.
func (m *Machine) Send(size int64, done func()) bool {
	if m == nil {
		done()
		return true
	}
	return pass(&m.cpu, job{nanos: m.limits.cpuNanos(size)}, &m.out, job{nanos: m.limits.wireNanos(size), done: done})
}

// Receive calls done when the member can act on a peer's message.
func (m *Machine) Receive(size int64, done func()) {
	if m == nil {
		done()
		return
	}
	pass(&m.in, job{nanos: m.limits.wireNanos(size), streamed: true}, &m.cpu, job{nanos: m.limits.cpuNanos(size), done: done})
}

// Request calls done when the member can act on a client's request. Requests yield to all other work, and are dropped
// after half of the client's timeout. Otherwise an overloaded member would serve only clients that have given up.
func (m *Machine) Request(size int64, done func()) {
	if m == nil {
		done()
		return
	}
	p := m.in.process
	expires := p.Now() + p.ClientTimeout/2
	m.in.addRequest(job{nanos: m.limits.wireNanos(size), expires: expires, done: func() {
		m.cpu.addRequest(job{nanos: m.limits.cpuNanos(size), expires: expires, done: done})
	}})
}

// pass takes a message through two resources, unless either is full.
func pass(first *resource, atFirst job, second *resource, atSecond job) bool {
	if max(first.backlogNanos, second.backlogNanos) > queueMax*1000 {
		first.process.Dropped()
		return false
	}
	first.backlogNanos += atFirst.nanos
	second.backlogNanos += atSecond.nanos
	atFirst.done = func() { second.addMessage(atSecond) }
	first.addMessage(atFirst)
	return true
}

// job is the work for one message or request at one resource.
type job struct {
	nanos int64
	// streamed means that the bytes arrived while the sender's interface transmitted them, so the receiving interface
	// may have done the job in its preceding idle time.
	streamed bool
	expires  int64 // of a request
	done     func()
}

// resource serves one job at a time. It has at most one scheduled event, so a long queue doesn't slow the simulator.
type resource struct {
	process            *Process
	pauses             bool  // stops while the process is paused
	messages, requests []job // oldest first
	backlogNanos       int64 // of the admitted messages whose jobs have not begun
	busy               bool
	lastEnd            int64
	// carryNanos is the work below the clock's resolution, which is added to the next job.
	carryNanos int64
}

func (r *resource) addMessage(j job) {
	r.messages = append(r.messages, j)
	r.serve()
}

func (r *resource) addRequest(j job) {
	r.requests = append(r.requests, j)
	r.serve()
}

// serve begins the next job if the resource is idle, and drops the expired requests that still have to wait.
func (r *resource) serve() {
	switch {
	case r.busy:
		r.dropExpired()
	case len(r.messages) > 0:
		r.backlogNanos -= r.messages[0].nanos
		r.begin(pop(&r.messages))
	case len(r.requests) > 0:
		r.begin(pop(&r.requests))
	}
}

func (r *resource) dropExpired() {
	for len(r.requests) > 0 && r.requests[0].expires < r.process.Now() {
		pop(&r.requests)
		r.process.Dropped()
	}
}

func (r *resource) begin(j job) {
	p, nanos := r.process, j.nanos+r.carryNanos
	if j.streamed {
		nanos = max(0, nanos-(p.Now()-r.lastEnd)*1000)
	}
	r.busy, r.carryNanos = true, nanos%1000
	p.After(nanos/1000, func() {
		if r.pauses {
			p.WhenRunning(func() { r.end(j) })
		} else {
			r.end(j)
		}
	})
}

func (r *resource) end(j job) {
	j.done() // first, so that the messages that the job causes precede the next request
	r.busy, r.lastEnd = false, r.process.Now()
	r.dropExpired()
	r.serve()
}

func pop(queue *[]job) job {
	j := (*queue)[0]
	(*queue)[0] = job{} // releases the message
	*queue = (*queue)[1:]
	return j
}
