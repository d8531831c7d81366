package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/course/engine"
	"github.com/holdfast-db/holdfast/internal/disk"
)

type stepKind int

const (
	restart stepKind = iota // also the first start
	commit
	compact
	readAll
	damage
)

// step is one action, together with the reads that check the action. Any list of steps is a valid script.
type step struct {
	kind   stepKind
	seed   uint64  // for all random choices within the step
	ending ending  // restart: how the previous process ends
	tear   *tear   // restart: if set, the flaw of tearOne or cutShort
	writes []write // commit
	back   int     // compact: the distance below the store's revision
	harm   *harm   // damage
	// stopAt is the number of the step's disk operation before which the process ends, from 1, or atFirstSync; 0 for none.
	stopAt int
	// failAt is the number of the operation that fails. If lasting is set, the step's later operations of that kind fail
	// too, and with an odd seed also all its later changes, such as an attempt to undo.
	failAt  int
	lasting bool
}

const atFirstSync = -1

// past is a list of steps, newest first.
type past struct {
	step
	earlier *past
}

func (p *past) script() (steps []step) {
	for ; p != nil; p = p.earlier {
		steps = append(steps, p.step)
	}
	slices.Reverse(steps)
	return steps
}

// world is a disk, its history, and the process that uses the disk. Copies share the lists, which never change.
type world struct {
	*checker
	model
	mem     *disk.Mem
	past    *past
	trace   *event // the newest event
	damaged bool
	// lastRecord is the beginning of the bytes that the last Commit wrote.
	lastRecord []byte

	// host and engine are nil without a process.
	host   *host
	engine engine.Engine
	clock  *clock // nil unless the check measures time
	progress
}

// progress is the state of the current step.
type progress struct {
	random     *rand.Rand
	operations int
	beforeCall int    // the operations of the step's earlier calls
	written    []byte // the first SectorBytes
	failing    disk.OpKind
	stopped    *world        // the copy at stopAt
	watch      func(disk.Op) // may be nil
}

func (c *checker) newWorld() *world {
	w := &world{checker: c, model: newModel(), mem: disk.NewMem()}
	w.mem.SetSpace(diskBytes)
	return w
}

// fork returns a copy without a process.
func (w *world) fork() *world {
	return &world{checker: w.checker, model: w.model, mem: w.mem.Clone(), past: w.past, trace: w.trace, damaged: w.damaged, lastRecord: w.lastRecord}
}

// interrupted returns a copy in which the process has ended before the current operation.
func (w *world) interrupted() *world {
	c, last := w.fork(), *w.past
	last.stopAt, c.past = w.operations, &last
	return c
}

func limitOperations(ofCall int) {
	if ofCall > operationsMax {
		panic(&failure{verdict: Limit, rule: ruleCost, reason: fmt.Sprintf("one call made more than %d disk operations; look for an endless loop", operationsMax)})
	}
}

// before is called before each disk operation, and returns the operation's fault.
func (w *world) before(op disk.Op) (fault disk.Fault) {
	w.work += operationWork
	w.operations++
	limitOperations(w.operations - w.beforeCall)
	s := &w.past.step
	if w.watch != nil && w.stopped == nil {
		w.watch(op)
	}
	if w.stopped == nil && (s.stopAt == w.operations || s.stopAt == atFirstSync && op.Kind == disk.OpSync) {
		w.stopped = w.interrupted()
	}
	if s.failAt == w.operations || s.lasting && (op.Kind == w.failing || w.failing != 0 && s.seed%2 == 1 && op.Kind.Changes()) {
		w.failing, fault.Err = op.Kind, disk.ErrIO
		if op.Kind.Changes() && w.random.IntN(2) == 0 {
			fault.Err = disk.ErrNoSpace
		}
		if op.Kind == disk.OpWrite && op.Size > 0 && w.random.IntN(4) > 0 {
			fault.Stored = w.random.IntN(int(op.Size))
		}
	}
	return fault
}

// play performs steps until the check has failed.
func (w *world) play(steps ...step) {
	for _, s := range steps {
		w.perform(s, nil)
	}
}

// perform performs one step, and calls watch before each disk operation. It skips a call that has no process.
func (w *world) perform(s step, watch func(disk.Op)) {
	if w.failure != nil || w.engine == nil && s.kind != restart && s.kind != damage {
		return
	}
	defer func() { w.caught(recover()) }()
	w.past, w.progress = &past{s, w.past}, progress{random: rand.New(rand.NewPCG(s.seed, 0)), watch: watch}
	w.work += 3 * operationWork
	switch s.kind {
	case restart:
		w.restart(s)
	case commit:
		w.commit(s.writes)
	case compact:
		w.compact(s.back)
	case readAll:
		w.observe(w.allKeys(), 1000)
	case damage:
		w.inflict(s.harm)
	}
	if w.bounded && w.engine != nil {
		w.checkSpace()
	}
	if w.stopped != nil {
		*w = *w.stopped
	}
}

// caught records a panic as the check's failure. The checks also panic, with a *failure, because a disk operation has
// no other way to leave the engine's code.
func (w *world) caught(p any) {
	if p == nil {
		return
	}
	f, ok := p.(*failure)
	if !ok {
		f = crash(fmt.Sprint(p))
		f.stack = string(debug.Stack())
	}
	f.past, f.trace, w.failure = w.past, w.trace, f
}

func crash(message string) *failure {
	if i := strings.Index(message, "not written yet"); i >= 0 {
		return &failure{verdict: Unwritten, reason: brief(message[i:])}
	}
	return &failure{verdict: crashed, rule: ruleCrash, reason: "the engine crashed: " + brief(message)}
}

// succeeded reports whether err is nil, and fails the check if no fault of the disk explains the error.
func (w *world) succeeded(call string, err error) bool {
	if err != nil && !w.host.faulted && !w.damaged {
		panic(&failure{verdict: unsafe, rule: ruleAvailable, reason: fmt.Sprintf("%s failed, although no sector is damaged and this process has had no disk fault: %s", call, brief(err.Error()))})
	}
	return err == nil
}

// returned is succeeded for a call that the trace shows.
func (w *world) returned(call string, err error) bool {
	if err != nil {
		w.record(&event{row: RowResult, text: call + " fails: " + brief(err.Error())})
	}
	return w.succeeded(call, err)
}

func (w *world) restart(s step) {
	if w.trace != nil {
		w.end(s.ending, s.tear)
	}
	if w.damaged {
		w.doubtLastCommit()
	}
	w.engine, w.host = nil, newHost(w)
	w.record(&event{row: RowCall, text: "Open"})
	e, err := w.open(w.host, s.seed>>11) // 53 bits are exact in any JSON library
	if !w.returned("Open", err) {
		return
	}
	if w.engine = e; w.bounded {
		w.checkRestart()
	}
	// No format stores random bytes in half of their size.
	if noise := w.observe(w.allKeys(), 24); noise > 2*w.host.bytesRead+64 {
		panic(&failure{verdict: unsafe, rule: ruleOutside, reason: fmt.Sprintf(
			"after a restart the engine returned %d bytes of random values, but had read only %d bytes from the disk; %s", noise, w.host.bytesRead, keepOnDisk)})
	}
}

func (w *world) commit(writes []write) {
	var keys []string
	writes, passed := slices.Clone(writes), make([]engine.Write, len(writes))
	for i := range writes {
		if writes[i][0].echo {
			writes[i] = write{{key: writes[i][0].key, value: atEveryAlignment(w.lastRecord)}}
		}
		for _, c := range writes[i] {
			passed[i] = append(passed[i], engine.Change{Key: c.key, Value: bytes.Clone(c.value), Delete: c.deletes})
			keys, w.work = append(keys, c.key), w.work+itemWork+int64(len(c.value))
		}
	}
	last := w.propose(writes)
	w.record(&event{row: RowCall, from: w.current, to: last})
	if w.returned("Commit", w.engine.Commit(passed)) {
		w.record(&event{row: RowResult, from: w.current, to: last})
		w.acknowledge(last)
	}
	w.lastRecord = slices.Clip(w.written)
	if len(w.possible) == 1 { // otherwise every key helps to tell the possible states apart
		keys = sample(w.random, keys, 8)
	}
	w.observe(keys, 0)
}

func (w *world) compact(back int) {
	if int64(back) >= int64(w.current.revision) {
		return
	}
	revision := uint64(int64(w.current.revision) - int64(back))
	call := fmt.Sprintf("Compact(%d)", revision)
	w.record(&event{row: RowCall, text: call})
	if back >= 0 {
		w.compactedMax = max(w.compactedMax, revision)
	}
	switch err := w.engine.Compact(revision); {
	case back < 0 && errors.Is(err, engine.ErrFuture), !w.returned(call, err):
	case back < 0:
		panic(&failure{verdict: unsafe, rule: ruleRead, reason: fmt.Sprintf("%s succeeded at revision %d, but must report a future revision", call, w.current.revision)})
	default:
		w.record(&event{row: RowResult, text: "the compaction is acknowledged"})
		if w.compacted = max(w.compacted, revision); w.bounded {
			w.recount()
		}
	}
	w.observe(sample(w.random, w.recentKeys(), 4), 4)
}
