package replica

import "github.com/holdfast-db/holdfast/member/batching"

// The batching policy can delay two things: the proposal of commands, and the start of a WAL write. Acknowledgements
// depend only on PersistedEvent, which the log actor sends after the sync, so no policy can cause a premature
// acknowledgement.

// holdCommands reports whether the batching policy delays the proposal of the queued commands, so that more commands
// can join the batch. The waiting argument is the number of queued commands.
func (c *Core) holdCommands(waiting int, out *Output) bool {
	bytes := 0
	if c.gate.NeedsBytes() {
		bytes = c.writes.bodyBytes()
	}
	hold, timer := c.gate.HoldCommands(waiting, bytes, uint64(c.node.Commit()))
	startTimer(timer, out)
	return hold
}

// writeCredit reports whether the core may send the log actor a WAL write now. It may not while another write is in
// flight, while the disk budget is spent, or while the batching policy delays the write. As an exception, a
// reset of the log replaces a write that waits for disk space.
func (c *Core) writeCredit(out *Output) bool {
	if c.log.writing {
		return c.log.stuck && c.node.ResetDue()
	}
	if c.node.CatchingUp() && c.snapshots.HoldsWrite(c.measure()) {
		return false
	}
	hold, timer := c.gate.HoldWrite(c.node)
	startTimer(timer, out)
	return !hold
}

func startTimer(t batching.Timer, out *Output) {
	if t.Wait > 0 {
		out.Timers = append(out.Timers, Timer{Micros: t.Wait.Microseconds(), Event: gatheredEvent{t.ID}})
	}
}

func (c *Core) flushPolicyError(out *Output) {
	if err := c.gate.TakeError(); err != nil {
		out.PolicyError = err
	}
}

// bodyBytes returns the total size of the commands that are waiting to be proposed.
func (w *writeQueue) bodyBytes() (bytes int) {
	for _, r := range w.own {
		bytes += len(r.Body)
	}
	for i := range w.foreign {
		bytes += len(w.foreign[i].Body)
	}
	for i := range w.internal {
		bytes += len(w.internal[i].Body)
	}
	return bytes
}
