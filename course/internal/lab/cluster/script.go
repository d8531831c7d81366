package cluster

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/course/service"
)

// script is the course of every run: operations under faults, operations without faults, and a last look at each key.
func (w *world) script() {
	w.startMembers()
	w.startAudit()
	w.chooseKeys()
	w.awaitLeader()
	w.faulty = true
	regulars := w.startClients()
	w.runUntil(w.faultsFor, w.idle)
	w.endFaults()
	for _, c := range regulars {
		c.resume(2)
	}
	w.awaitClients()
	w.repeatRequests()
	w.readKeys()
	if w.logless {
		w.countReadEntries(regulars[0])
	}
	if w.expires {
		w.outliveSessions(regulars[0])
	}
}

func (w *world) idle() bool { return w.busy == 0 }

// awaitClients needs no limit of its own, because each operation has a deadline.
func (w *world) awaitClients() { w.runUntil(24*time.Hour, w.idle) }

func (w *world) startClients() (regulars []*client) {
	for range w.regulars {
		c := w.newClient(w.pause)
		c.perform(w.operations)
		regulars = append(regulars, c)
	}
	if w.visitors > 0 {
		w.busy++
		w.after(100*millisecond, func() { w.visit(w.visitors) })
	}
	if w.steady {
		w.writeSteadily(w.newClient(briefly))
	}
	return regulars
}

// briefly is the pause of a client that only serves the script.
var briefly = span{millisecond, millisecond}

func (w *world) visit(left int) {
	if left == 0 || !w.faulty {
		w.busy--
		return
	}
	c := w.newClient(briefly)
	c.visitor = true
	c.perform(1 + w.IntN(2))
	w.after(w.visitEvery, func() { w.visit(left - 1) })
}

func (w *world) writeSteadily(c *client) {
	c.steady = true
	if !w.faulty {
		return
	}
	if c.left == 0 {
		c.perform(1)
	}
	w.after(w.within(span{2 * second, 7 * second}), func() { w.writeSteadily(c) })
}

// readKeys lets a new client read every key.
func (w *world) readKeys() {
	c := w.newClient(briefly)
	for _, key := range w.keyNames {
		c.planned = append(c.planned, service.Operation{Kind: service.Get, Key: key})
	}
	c.perform(len(c.planned))
	w.awaitClients()
	c.leave()
}

// outliveSessions tests a machine whose clients have all been silent for so long that it must have forgotten them.
func (w *world) outliveSessions(survivor *client) {
	for range w.lastVisitors {
		w.newClient(briefly).perform(1)
		w.wait(millisecond)
	}
	w.awaitClients()
	for _, c := range w.clients {
		if c != survivor {
			c.leave()
		}
	}
	w.note(step{}, "all clients but %s leave, and the application waits", survivor.name)
	w.wait(forgetAfter + 200*millisecond)
	w.auditEvery = 1
	w.gets = 0
	survivor.resume(3)
	w.awaitClients()
	w.auditEvery = 20
	w.repeatRequests()
	w.readKeys()
}

func (w *world) countReadEntries(c *client) {
	const gets = 200
	before := len(w.log)
	for range gets {
		c.planned = append(c.planned, service.Operation{Kind: service.Get, Key: w.someKey(service.Get)})
	}
	c.resume(gets)
	w.awaitClients()
	if added := len(w.log) - before; added > gets/getsPerEntry {
		w.fail(&failure{verdict: wrong, rule: ruleLoggedReads, subjects: w.history[len(w.history)-1:],
			reason: fmt.Sprintf("%d Gets added %d entries to the log, and the limit is %d; send a Get as a query", gets, added, gets/getsPerEntry)})
	}
}
