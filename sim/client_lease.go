package sim

import (
	"fmt"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// leaseBook is the simulator's own record of each lease, in true time.
type leaseBook struct {
	w     *World
	byID  map[int64]*leaseRecord
	order []*leaseRecord
	last  int64
}

type leaseRecord struct {
	id, ttl int64 // ttl in seconds
	granted bool
	// renewed is when the last successful keep-alive, or the grant, was sent. The holder may count the TTL from then.
	renewed int64
	// touched is when a client last asked to renew it, or gave up waiting.
	touched int64
	// awaited is the last renewal that reached a leader in time.
	awaited renewalArrival
	gone    bool
	expired bool // revoked by the leader, not by a client
	goneAt  int64
	// program: Options.Program owns the lease, so the built-in clients leave it alone.
	program bool
}

func newLeaseBook(w *World) *leaseBook {
	return &leaseBook{w: w, byID: map[int64]*leaseRecord{}}
}

// newLease allocates a lease ID.
func (b *leaseBook) newLease() int64 {
	b.last++
	r := &leaseRecord{id: b.last, renewed: b.w.now, touched: b.w.now}
	b.byID[r.id] = r
	b.order = append(b.order, r)
	return r.id
}

// newProgramLease allocates a lease ID that pick never draws.
func (b *leaseBook) newProgramLease() int64 {
	id := b.newLease()
	b.order = b.order[:len(b.order)-1]
	b.byID[id].program = true
	return id
}

// pending reports whether a lease is still to expire. A program's leases may outlive the run.
func (b *leaseBook) pending() bool {
	for id := range b.w.oracle.model.Granted {
		if !b.byID[id].program {
			return true
		}
	}
	return false
}

// pick draws one of the last few leases, whether it exists or not; 0 before the
// first.
func (b *leaseBook) pick(d draw) int64 {
	if len(b.order) == 0 {
		return 0
	}
	recent := b.order[max(0, len(b.order)-8):]
	return recent[d.IntN(len(recent))].id
}

// committed records a client's committed grant or revocation.
func (b *leaseBook) committed(body state.Body, r *state.Result) {
	if r.Err != nil {
		return
	}
	switch q := body.(type) {
	case *state.LeaseGrantRequest:
		l := b.byID[q.ID]
		l.granted, l.ttl, l.gone, l.touched = true, q.TTL, false, b.w.now
	case *state.LeaseRevokeRequest:
		b.end(q.ID)
	}
}

// internal checks and records a committed expiry or checkpoint, which the entry id holds.
func (b *leaseBook) internal(id raft.EntryID, body state.Body, r *state.Result) {
	if r.Err != nil {
		return
	}
	switch q := body.(type) {
	case *state.LeaseRevokeRequest:
		b.checkExpiry(b.byID[q.ID])
		b.checkGap(b.byID[q.ID], id.Term)
		b.checkDeferred(b.byID[q.ID], id)
		b.checkExpiryDue(b.byID[q.ID])
		b.byID[q.ID].expired = true
		b.end(q.ID)
		b.w.count.add("leases expired")
	case *state.LeaseCheckpointRequest:
		for _, c := range q.Checkpoints {
			b.checkCheckpoint(q.AsOf, c)
		}
	}
}

func (b *leaseBook) end(id int64) {
	l := b.byID[id]
	l.gone, l.goneAt = true, b.w.now
}

// The lock's key, and the key that the lock protects.
var (
	lockKey    = []byte("a/lock")
	guardedKey = []byte("a/guarded")
)

// locker acquires a lock by creating the lock's key with a lease, if the key doesn't exist. The key's create revision
// is the fencing token, which every guarded write compares. A holder that was paused beyond its lease therefore can't
// write. Without the token it could (Jepsen 2020).
type locker struct {
	lease int64
	fence int64 // 0 unless the client believes that it holds the lock
	left  int   // operations until it releases the lock
}

func (l *workload) startLockers() {
	for range l.w.plan.Load.Lockers {
		c := &client{w: l.w, id: len(l.clients) + 1, known: map[string]mvcc.KeyValue{}, role: &locker{}}
		l.clients = append(l.clients, c)
		c.next(nil)
	}
}

// next handles the result of the last operation and sends the next one.
func (k *locker) next(c *client, ended *op) {
	k.learn(c, ended)
	d := c.w.loadDraw
	pause := d.Around(c.w.plan.Load.ThinkMean)
	if k.fence != 0 && d.Percent(5) {
		pause = d.Between(0, 2*c.w.plan.Load.LeaseTTLMax*second) // it sleeps, holding the lock
	}
	c.w.at(pause, eventClient, 0, func() {
		if c.stop || c.busy != nil {
			return
		}
		c.chooseNode()
		c.send(k.compose(c))
	})
}

// learn handles a completed operation. After any error the locker starts over with a new lease. If it unknowingly holds
// the lock, the old lease's expiry releases the lock.
func (k *locker) learn(c *client, o *op) {
	switch {
	case o == nil:
	case o.answer != AnswerOK || o.result != nil && o.result.Err != nil || o.kind == opKeepAlive && o.ttl <= 0:
		*k = locker{}
	case o.kind == opGrant:
		k.lease = o.lease
	case o.kind == opTxn && o.result.Txn.Succeeded && k.fence == 0:
		k.fence, k.left = o.revision, 1+c.w.loadDraw.IntN(12)
		c.w.load.locks.acquired(c, k.fence)
		c.w.count.add("locks acquired")
	case o.kind == opTxn && o.result.Txn.Succeeded && k.left > 0:
		c.w.load.locks.wrote(c, k.fence, o.revision)
		c.w.count.add("guarded writes")
	case o.kind == opTxn && k.fence != 0:
		if !o.result.Txn.Succeeded {
			c.w.count.add("guarded writes refused")
		}
		*k = locker{}
	}
}

func (k *locker) compose(c *client) *op {
	d := c.w.loadDraw
	switch {
	case k.lease == 0:
		o := &op{kind: opGrant, lease: c.w.load.leases.newLease()}
		o.body = &state.LeaseGrantRequest{ID: o.lease, TTL: d.Between(1, c.w.plan.Load.LeaseTTLMax)}
		return o
	case d.Percent(20):
		return &op{kind: opKeepAlive, lease: k.lease}
	case k.fence == 0:
		take := mvcc.Op{Put: &mvcc.PutRequest{Key: lockKey, Value: c.lockValue("holds"), Lease: k.lease}}
		return &op{kind: opTxn, body: fenced(0, take)}
	}
	if k.left--; k.left <= 0 {
		return &op{kind: opTxn, body: fenced(k.fence, mvcc.Op{Delete: &mvcc.DeleteRangeRequest{Key: lockKey}})}
	}
	return &op{kind: opTxn, body: fenced(k.fence, mvcc.Op{Put: &mvcc.PutRequest{Key: guardedKey, Value: c.lockValue("writes")}})}
}

// fenced returns a transaction that runs then if the lock key's create revision is fence (0 for an absent key), and
// otherwise reads the holder.
func fenced(fence int64, then mvcc.Op) *mvcc.TxnRequest {
	return &mvcc.TxnRequest{
		Compare: []mvcc.Compare{{Key: lockKey, Op: mvcc.CompareEqual, Target: mvcc.CompareCreate, Number: fence}},
		Success: []mvcc.Op{then},
		Failure: []mvcc.Op{{Range: &mvcc.RangeRequest{Key: lockKey}}},
	}
}

// lockValue is unique, as all values are.
func (c *client) lockValue(what string) []byte {
	c.values++
	return fmt.Appendf(nil, "c%d-%d-%s", c.id, c.values, what)
}
