// Package host runs the blocking code of package recovery on virtual time.
//
// A Host belongs to one simulated process. Each blocking call runs as a coroutine that is
// suspended in Sleep and in requests to peers, and resumed by an event of the World. Only one
// coroutine or the World runs at any moment, so runs stay deterministic.
package host

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// World is the simulation as one process sees it.
type World interface {
	Now() time.Duration
	// After schedules an event. It never calls f before it returns.
	After(d time.Duration, f func())
	// Reach returns the process that listens at a peer URL. It returns ErrNoRoute if packets
	// are dropped in either direction, and ErrNobody if no process is there.
	Reach(url string) (*Host, error)
	// Callers implements recovery.Host.
	Callers() []transport.Hello
}

// Errors of World.Reach. A request fails at once with ErrNobody, and after its timeout with
// ErrNoRoute.
var (
	ErrNobody  = errors.New("connection refused")
	ErrNoRoute = errors.New("the request timed out")
)

// Host is one process, from its start until Kill.
type Host struct {
	// Log, if not nil, receives the diagnostic output.
	Log func(line string)
	// Latency is the one-way delay of requests and responses.
	Latency time.Duration
	// Published, if not nil, reports whether rosters list a client URL for a member that has published none.
	Published func(raft.NodeID) bool
	// Keys, if not nil, guards the repair reads. SaveKeys is then called before the process waits for its peers.
	Keys     *peering.Keyring
	SaveKeys func()
	// CanDial reports whether a request to url needs no caller's connection. It must be set if Keys is.
	CanDial func(url string) bool
	// Condition is the last reason that recovery.Start gave for waiting.
	Condition reason.Condition

	world   World
	killed  bool
	tasks   []*task
	waiting *recovery.Waiting
	running *running

	canceled bool
	endSleep func() // ends the last Sleep of Start
}

// running is a member whose replica is open.
type running struct {
	*recovery.Started
	post func(replica.Event)
}

// New returns the Host of a new process.
func New(w World) *Host { return &Host{world: w, Latency: time.Millisecond} }

// Start runs recovery.Start until it first blocks. done receives the result outside the
// coroutine, possibly before Start returns, and never after Kill.
func (h *Host) Start(set recovery.Settings, cfg replica.Config, done func(*recovery.Started, error)) {
	var started *recovery.Started
	var err error
	cfg.FS = guardedFS{cfg.FS, &h.killed}
	h.spawn(func(t *task) { started, err = recovery.Start(t, set, cfg) }, func() { done(started, err) })
}

// Serve makes the process respond to peers as a running member. post queues an event for the
// replica. The Host reads the replica's status and state only in events of the World.
func (h *Host) Serve(s *recovery.Started, post func(replica.Event)) { h.running = &running{s, post} }

// Members asks a peer for a confirmed roster, as recovery.Actions.Ask requires.
func (h *Host) Members(url string, done func(recovery.Roster, error)) {
	var roster recovery.Roster
	var err error
	h.spawn(func(t *task) { roster, err = t.Members(url) }, func() { done(roster, err) })
}

// Survey asks a peer for its local roster, as recovery.Actions.Survey requires.
func (h *Host) Survey(url string, done func(recovery.Response)) {
	var response recovery.Response
	h.spawn(func(t *task) { response = t.Survey([]string{url})[0] }, func() { done(response) })
}

var errCanceled = errors.New("the start was canceled")

// Cancel makes the current and every later Sleep fail, as SIGTERM does in the server.
func (h *Host) Cancel() {
	h.canceled = true
	if h.endSleep != nil {
		h.world.After(0, h.endSleep)
	}
}

// Kill ends the process. Its coroutines unwind, and neither their deferred calls nor the replica
// reach the disk any more. Kill may be called during a disk operation of Start. Every Host must be
// killed eventually, because a suspended coroutine is not garbage collected.
func (h *Host) Kill() {
	h.killed, h.waiting, h.running = true, nil, nil
	tasks := h.tasks
	h.tasks = nil
	for _, t := range tasks {
		if !t.active { // an active task unwinds when it next blocks
			t.stop()
		}
	}
}

func (t *task) Now() time.Duration { return t.host.world.Now() }

func (t *task) Sleep(d time.Duration) error {
	if !t.host.canceled {
		t.await(d, func(wake func()) { t.host.endSleep = wake })
	}
	if t.host.canceled {
		return errCanceled
	}
	return nil
}

func (t *task) Report(c reason.Condition) { t.host.Condition = c }

func (t *task) Listen(w recovery.Waiting) (stop func(), err error) {
	if t.host.Keys != nil {
		t.host.SaveKeys()
	}
	t.host.waiting = &w
	return func() { t.host.waiting = nil }, nil
}

func (t *task) Callers() []transport.Hello { return t.host.world.Callers() }

// SameURLs compares text: simulated hosts have one name each.
func (t *task) SameURLs(a, b []string) (bool, error) {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))), nil
}

func (t *task) Explain(why string)                { t.log("tells its peers: "+why, nil) }
func (t *task) Info(message string, args ...any)  { t.log(message, args) }
func (t *task) Warn(message string, args ...any)  { t.log(message, args) }
func (t *task) Error(message string, args ...any) { t.log(message, args) }

func (t *task) log(message string, args []any) {
	if t.host.Log == nil || t.host.killed {
		return
	}
	for ; len(args) >= 2; args = args[2:] {
		message += fmt.Sprintf(" %v=%q", args[0], fmt.Sprint(args[1]))
	}
	t.host.Log(message)
}
