package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/sim/internal/coroutine"
)

// The error of every request of a [Client] wraps its cause and exactly one of these two errors.
var (
	// ErrNoEffect means that the request has changed nothing, and never will.
	ErrNoEffect = errors.New("sim: the request had no effect")
	// ErrUnknownOutcome means that the request may have taken effect, or may take effect later.
	ErrUnknownOutcome = errors.New("sim: the outcome of the request is unknown")
)

// Client connects [Options.Program] to the simulated cluster. A request goes to one member, blocks
// in simulated time until its response or a timeout, and is never retried. An invalid request, such
// as one with an empty key, fails the run. Requests and results share no memory with the cluster.
//
// Only the function that received a Client may use it. Clients run one at a time, and switch only
// where a method blocks, so they can share variables without a mutex.
//
// A run replays only if the program is deterministic. The program must not use real clocks or
// timers, goroutines, channels, mutexes, the global random source, the iteration order of maps, or
// variables that outlive the run. Use Now, Sleep, Go, Wait and Rand instead.
type Client struct {
	program *program
	co      *coroutine.Coroutine
	conn    *client
	watches []*Watch // the open ones

	parent   *Client
	children int  // that have not returned
	joining  bool // in Wait

	asleep       bool
	wait         uint64 // numbers the waits, so that a late wake-up is ignored
	spins        int    // calls since the last wait
	method, site string // the current call, and its file and line
}

// Get reads a key linearizably. If the key does not exist, the result is the zero value.
func (c *Client) Get(key string) (mvcc.KeyValue, error) {
	c.enter("Get")
	o, err := c.read(mvcc.RangeRequest{Key: []byte(key)})
	if err != nil || len(o.read.KVs) == 0 {
		return mvcc.KeyValue{}, err
	}
	return cloneKV(o.read.KVs[0]), nil
}

// Range reads a range of keys, linearizably unless the request is serializable.
func (c *Client) Range(request mvcc.RangeRequest) (*mvcc.RangeResult, error) {
	c.enter("Range")
	o, err := c.read(request)
	if err != nil {
		return nil, err
	}
	return cloneRange(o.read), nil
}

// Put writes a key, and returns the revision of the write.
func (c *Client) Put(key, value string) (revision int64, err error) {
	c.enter("Put")
	o, err := c.write(opPut, &mvcc.PutRequest{Key: []byte(key), Value: []byte(value)})
	return o.revision, err
}

// PutWithLease writes a key that is deleted when the lease ends.
func (c *Client) PutWithLease(key, value string, lease int64) (revision int64, err error) {
	c.enter("PutWithLease")
	o, err := c.write(opPut, &mvcc.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease})
	return o.revision, err
}

// Delete deletes a key, and reports whether the key existed. Use Txn to delete a range.
func (c *Client) Delete(key string) (existed bool, err error) {
	c.enter("Delete")
	o, err := c.write(opDelete, &mvcc.DeleteRangeRequest{Key: []byte(key)})
	return err == nil && o.result.Delete.Deleted > 0, err
}

// Txn runs a transaction. A failed comparison is not an error: see the result's Succeeded.
func (c *Client) Txn(request mvcc.TxnRequest) (*mvcc.TxnResult, error) {
	c.enter("Txn")
	o, err := c.write(opTxn, &request)
	if err != nil {
		return nil, err
	}
	return cloneTxn(o.result.Txn), nil
}

// Compact discards the history before a revision.
func (c *Client) Compact(revision int64) error {
	c.enter("Compact")
	_, err := c.write(opCompact, &state.CompactRequest{Revision: revision})
	return err
}

// Grant creates a lease, and returns its ID. The TTL must be a whole number of seconds.
func (c *Client) Grant(ttl time.Duration) (lease int64, err error) {
	c.enter("Grant")
	seconds := int64(ttl / time.Second)
	if seconds < 1 || seconds > state.LeaseTTLMax || ttl%time.Second != 0 {
		c.invalid(fmt.Errorf("the TTL is %v; use 1 to %d whole seconds", ttl, int64(state.LeaseTTLMax)))
	}
	lease = c.program.w.load.leases.newProgramLease()
	if _, err := c.do(&op{kind: opGrant, lease: lease, body: &state.LeaseGrantRequest{ID: lease, TTL: seconds}}); err != nil {
		return 0, err
	}
	return lease, nil
}

// KeepAlive renews a lease once. If the lease has ended, the error wraps [mvcc.ErrLeaseNotFound].
func (c *Client) KeepAlive(lease int64) error {
	c.enter("KeepAlive")
	_, err := c.do(&op{kind: opKeepAlive, lease: lease})
	return err
}

// Revoke ends a lease and deletes its keys.
func (c *Client) Revoke(lease int64) error {
	c.enter("Revoke")
	_, err := c.do(&op{kind: opRevoke, lease: lease, body: &state.LeaseRevokeRequest{ID: lease}})
	return err
}

// Now returns the simulated time since the start of the run. The members' clocks may drift from it.
func (c *Client) Now() time.Duration {
	c.enter("Now")
	return time.Duration(c.program.w.now) * time.Microsecond
}

// Sleep blocks for a simulated duration, and for at least a microsecond.
func (c *Client) Sleep(d time.Duration) {
	c.enter("Sleep")
	c.wakeAfter(max(1, d.Microseconds()))
	c.block()
}

// Rand returns the program's random source, which the run's seed determines.
func (c *Client) Rand() *rand.Rand {
	c.enter("Rand")
	return c.program.draw.Rand
}

// Go starts f as another client. The program is finished when all its clients have returned.
func (c *Client) Go(f func(*Client)) {
	c.enter("Go")
	c.children++
	c.program.spawn(c, f)
}

// Wait blocks until the functions that this client has passed to Go have returned.
func (c *Client) Wait() {
	c.enter("Wait")
	if c.children > 0 {
		c.joining = true
		c.block()
		c.joining = false
	}
}

// Assert fails the run unless ok is true. The clients then stop and run their deferred calls, each
// up to its first use of a Client.
func (c *Client) Assert(ok bool, format string, args ...any) {
	if !ok {
		c.enter("Assert")
		c.abort(Unsafe, checkAssertion+c.site, format, args...)
	}
}

// Logf writes a line to the trace and to the report of a failure.
func (c *Client) Logf(format string, args ...any) {
	c.enter("Logf")
	c.note(0, fmt.Sprintf(format, args...))
}
