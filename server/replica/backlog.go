package replica

import "github.com/holdfast-db/holdfast/server/state"

// A leader appends at most Config.UncommittedBytesMax bytes beyond the entries that are committed and
// durable. Further commands wait in the write queue (the backlog), so that a burst of large values
// neither fails nor is copied into entries all at once.

// Limits of the backlog, as multiples of Config.UncommittedBytesMax: backlogFactor for local commands,
// and foreignBacklogFactor for forwarded commands. A follower keeps a refused command and resends it
// later.
const (
	backlogFactor        = 3
	foreignBacklogFactor = 2
)

// queueForeign queues a command that a follower has forwarded, or refuses it if the backlog is full.
func (c *Core) queueForeign(e state.Encoded) {
	w := &c.writes
	if w.foreignBytes >= foreignBacklogFactor*c.cfg.UncommittedBytesMax {
		c.refuse(e.ID, replyTooMany)
		return
	}
	w.foreign, w.foreignBytes = append(w.foreign, e), w.foreignBytes+encodedBytes(e)
}

// proposed removes the commands that have been proposed: the given numbers of local (own) and forwarded
// (foreign) commands, and all internal commands.
func (w *writeQueue) proposed(own, foreign int) {
	for _, e := range w.foreign[:foreign] {
		w.foreignBytes -= encodedBytes(e)
	}
	w.own, w.foreign, w.internal = dropFirst(w.own, own), dropFirst(w.foreign, foreign), nil
}

// fitting returns how many local (own) and forwarded (foreign) commands fit into room bytes. Each kind
// gets at least half of the space, and may exceed its share by one command.
func (w *writeQueue) fitting(room int) (own, foreign int) {
	_, foreignBytes := prefixReaching(w.foreign, room/2, encodedBytes)
	own, ownBytes := prefixReaching(w.own, max(room-foreignBytes, 1), requestBytes)
	foreign, _ = prefixReaching(w.foreign, max(room-ownBytes, room/2, 1), encodedBytes)
	return own, foreign
}

// prefixReaching returns the length and size of the shortest prefix of list whose size reaches limit,
// or of the whole list if it is smaller.
func prefixReaching[T any](list []T, limit int, size func(T) int) (n, bytes int) {
	for ; n < len(list) && bytes < limit; n++ {
		bytes += size(list[n])
	}
	return n, bytes
}

// commandOverheadBytes allows for a command's request ID and length fields in an entry.
const commandOverheadBytes = 64

func requestBytes(r *Request) int { return len(r.Body) + len(r.Caller.Name) + commandOverheadBytes }

func encodedBytes(e state.Encoded) int {
	return len(e.Body) + len(e.Caller.Name) + commandOverheadBytes
}

// dropFirst returns list without its first n elements, which it clears for the garbage collector.
func dropFirst[T any](list []T, n int) []T {
	if n == len(list) {
		return nil
	}
	clear(list[:n])
	return list[n:]
}

// shedBacklog rejects the newest local commands that exceed the backlog's limit. It scans the queue, so
// it runs at most once per tick.
func (c *Core) shedBacklog() {
	w := &c.writes
	if w.shedAt == c.now {
		return
	}
	w.shedAt = c.now
	internal, _ := prefixReaching(w.internal, c.cfg.UncommittedBytesMax/4, encodedBytes)
	w.internal = w.internal[:internal] // the apply actor will propose the dropped commands again
	own, _ := prefixReaching(w.own, backlogFactor*c.cfg.UncommittedBytesMax, requestBytes)
	for _, r := range w.own[own:] {
		if r.Done == nil {
			w.sendLater(r) // a resent request must not fail: an earlier copy may have been proposed
			continue
		}
		r.Done(Reply{Err: ErrTooManyRequests})
	}
	clear(w.own[own:])
	w.own = w.own[:own]
}
