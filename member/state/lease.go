package state

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/holdfast-db/holdfast/member/internal/sorted"
	"github.com/holdfast-db/holdfast/member/internal/statehash"
	"github.com/holdfast-db/holdfast/mvcc"
)

// LeaseTTLMax is the maximum TTL of a lease in seconds, as in etcd.
const LeaseTTLMax = 9_000_000_000

// Lease is the replicated part of a lease. It has no deadline, because that would make Apply depend on a clock.
// The leader alone measures time and decides when a lease expires (package member/internal/expiry).
type Lease struct {
	ID int64
	// TTL is the granted TTL in seconds.
	TTL int64
	// Remaining is the lease's last checkpoint: its remaining TTL in seconds, as the leader recorded it in the log.
	// It is 0 if there is no checkpoint.
	Remaining int64
	// Since is the index of the log entry that granted the lease, or that last cleared Remaining because the lease
	// was renewed. A checkpoint that the leader computed before that entry is stale, and is ignored. An imported
	// lease starts with 0.
	Since uint64
}

// RemainingTTL returns the TTL in seconds with which a new leader restarts the lease: the remaining TTL that an
// earlier leader recorded, if there is one, and otherwise the full TTL.
func (l Lease) RemainingTTL() int64 {
	if l.Remaining > 0 {
		return l.Remaining
	}
	return l.TTL
}

// LeaseChange describes a change to a lease, for Options.LeaseChanged.
type LeaseChange struct {
	Lease Lease
	// Gone is true if the lease was revoked. It is false if the lease was granted, or if its recorded remaining
	// TTL was set or cleared.
	Gone bool
}

// LeaseEnd describes the expiry or revocation of a lease with keys, for Options.LeaseAudit.
type LeaseEnd struct {
	Lease   Lease
	Expired bool
	By      string // the user who revoked the lease, or ""
	// Keys is the number of deleted keys, and FirstKey the lowest of them.
	Keys     int
	FirstKey []byte
	Revision int64  // of the deletions
	Index    uint64 // of the log entry
}

// attachment records that a key belongs to a lease. Attachments are sorted by lease and then by key, so an
// attachment with an empty key serves as the starting point for a search of one lease's keys.
type attachment struct {
	lease int64
	key   string
}

// leaseTable holds the leases and their keys in two copy-on-write trees: byID has the leases, and keys has an
// attachment for each key that belongs to a lease. A View clones the trees in O(1), however many keys a lease has.
// leaseTable implements mvcc.Leases.
//
// Invariants:
//  1. Each attachment's lease exists.
//  2. The attachments are exactly the live keys whose newest version names a
//     lease, so a snapshot need not contain them.
//  3. sum is the sum of the hashes of all leases and attachments.
//  4. shared is nil or an up-to-date clone of the table.
type leaseTable struct {
	byID   *sorted.Set[Lease]
	keys   *sorted.Set[attachment]
	sum    uint64
	shared *leaseTable
}

func newLeaseTable() leaseTable {
	return leaseTable{
		byID: sorted.New(func(a, b Lease) int { return cmp.Compare(a.ID, b.ID) }),
		keys: sorted.New(func(a, b attachment) int {
			if a.lease != b.lease {
				return cmp.Compare(a.lease, b.lease)
			}
			return strings.Compare(a.key, b.key)
		}),
	}
}

// share returns an immutable clone of the table, for views. It reuses the previous clone if nothing has
// changed, because every clone forces later writes to copy tree nodes.
func (t *leaseTable) share() *leaseTable {
	if t.shared == nil {
		t.shared = &leaseTable{byID: t.byID.Clone(), keys: t.keys.Clone(), sum: t.sum}
	}
	return t.shared
}

func (t *leaseTable) get(id int64) (Lease, bool) { return t.byID.Get(Lease{ID: id}) }

// set inserts or replaces a lease.
func (t *leaseTable) set(l Lease) {
	t.shared = nil
	if old, had := t.byID.Put(l); had {
		t.sum -= leaseHash(old)
	}
	t.sum += leaseHash(l)
}

// remove deletes a lease that has no keys left.
func (t *leaseTable) remove(id int64) {
	t.shared = nil
	old, had := t.byID.Delete(Lease{ID: id})
	if !had {
		panic(fmt.Sprintf("state: lease %d removed twice", id))
	}
	if left := t.keyCount(id); left != 0 {
		panic(fmt.Sprintf("state: lease %d removed with %d keys", id, left))
	}
	t.sum -= leaseHash(old)
}

// Exists implements mvcc.Leases.
func (t *leaseTable) Exists(id int64) bool {
	_, ok := t.get(id)
	return ok
}

// Attach implements mvcc.Leases. The key is copied.
func (t *leaseTable) Attach(id int64, key []byte) {
	if !t.Exists(id) {
		panic(fmt.Sprintf("state: key %q attached to missing lease %d", key, id))
	}
	t.shared = nil
	a := attachment{lease: id, key: string(key)}
	if _, had := t.keys.Put(a); !had {
		t.sum += attachmentHash(a)
	}
}

// Detach implements mvcc.Leases.
func (t *leaseTable) Detach(id int64, key []byte) {
	t.shared = nil
	a := attachment{lease: id, key: string(key)}
	if _, had := t.keys.Delete(a); !had {
		panic(fmt.Sprintf("state: key %q is not attached to lease %d", key, id))
	}
	t.sum -= attachmentHash(a)
}

// ascendKeys visits the keys of a lease in order.
func (t *leaseTable) ascendKeys(id int64, visit func(key string) bool) {
	t.keys.AscendFrom(attachment{lease: id}, func(a attachment) bool {
		return a.lease == id && visit(a.key)
	})
}

// seekKey returns the first key of a lease at or after from.
func (t *leaseTable) seekKey(id int64, from string) (key string, found bool) {
	t.keys.AscendFrom(attachment{lease: id, key: from}, func(a attachment) bool {
		key, found = a.key, a.lease == id
		return false
	})
	return key, found
}

// keysOf returns copies of the keys of a lease, sorted.
func (t *leaseTable) keysOf(id int64) [][]byte { return t.firstKeys(id, math.MaxInt) }

// firstKeys is like keysOf, but returns at most limit keys.
func (t *leaseTable) firstKeys(id int64, limit int) (keys [][]byte) {
	t.ascendKeys(id, func(key string) bool {
		keys = append(keys, []byte(key))
		return len(keys) < limit
	})
	return keys
}

// revokeBatch is how many keys of a revoked lease are copied at a time.
const revokeBatch = 1024

// drain calls yield for each key of lease id, in order, until yield returns false. yield must detach the key from
// the lease. drain starts each batch at the lease's first remaining key, so it would repeat a key that stayed
// attached. It returns the first key, and the number of keys that it has yielded.
func (t *leaseTable) drain(id int64, yield func([]byte) bool) (first []byte, n int) {
	for more := true; more; {
		keys := t.firstKeys(id, revokeBatch)
		for _, key := range keys {
			if n == 0 {
				first = key
			}
			n++
			if !yield(key) {
				return first, n
			}
		}
		more = len(keys) == revokeBatch
	}
	return first, n
}

// attachAll fills in the table's list of each lease's keys, from the lease IDs stored with the keys of a newly
// loaded store. It fails if a key names a lease that isn't in the table.
func (t *leaseTable) attachAll(store *mvcc.Store) (err error) {
	store.AscendLeased(func(id int64, key []byte) bool {
		if !t.Exists(id) {
			err = fmt.Errorf("key %q has lease %x, which doesn't exist", key, id)
			return false
		}
		t.Attach(id, key)
		return true
	})
	return err
}

func (t *leaseTable) keyCount(id int64) (n int) {
	t.ascendKeys(id, func(string) bool { n++; return true })
	return n
}

// hash mixes the table's contents into h, and returns the result. It doesn't walk the trees: t.sum, the sum of the
// hashes of all leases and their keys, is updated with every change.
func (t *leaseTable) hash(h statehash.Sum) statehash.Sum {
	return h.Add(t.sum).Add(uint64(t.byID.Len())).Add(uint64(t.keys.Len()))
}

func leaseHash(l Lease) uint64 {
	return uint64(statehash.Sum(1).Add(uint64(l.ID)).Add(uint64(l.TTL)).Add(uint64(l.Remaining)).Add(l.Since))
}

func attachmentHash(a attachment) uint64 {
	return uint64(statehash.Sum(2).Add(uint64(a.lease)).AddString(a.key))
}

// grant creates a lease.
func (s *State) grant(q *LeaseGrantRequest) (*LeaseGrantRequest, error) {
	if q.TTL > LeaseTTLMax {
		return nil, ErrLeaseTTLTooLarge
	}
	if s.leases.Exists(q.ID) {
		return nil, ErrLeaseExists
	}
	s.setLease(Lease{ID: q.ID, TTL: q.TTL, Since: s.applied})
	return q, nil
}

// revoke removes a lease and deletes its keys, in key order and in one revision. The last two arguments are Raft
// terms: the term in which the command was proposed, and the term of its log entry. If the lease is revoked because
// it expired, the two terms must be equal: a newer leader restarts the lease's TTL, so an earlier leader's decision
// no longer holds (etcd #15247).
func (s *State) revoke(q *LeaseRevokeRequest, user string, proposed, committed uint64) error {
	if q.Expired && proposed != committed {
		return ErrStaleTerm
	}
	lease, ok := s.leases.get(q.ID)
	if !ok {
		return ErrLeaseNotFound
	}
	end := LeaseEnd{Lease: lease, Expired: q.Expired, By: user, Index: s.applied}
	end.Revision = s.store.DeleteEach(func(yield func([]byte) bool) { end.FirstKey, end.Keys = s.leases.drain(q.ID, yield) }, &s.leases)
	s.leases.remove(q.ID)
	s.leaseChanged(LeaseChange{Lease: lease, Gone: true})
	if end.Keys > 0 && s.options.LeaseAudit != nil {
		s.options.LeaseAudit(end)
	}
	return nil
}

// checkpoint records or clears the remaining TTLs of the leases in q. It skips leases that no longer exist. It
// also skips a TTL that is out of date, because the lease was granted or renewed after the leader computed the
// TTL.
func (s *State) checkpoint(q *LeaseCheckpointRequest) {
	for _, c := range q.Checkpoints {
		lease, ok := s.leases.get(c.ID)
		switch {
		case !ok || c.Remaining > 0 && lease.Since > q.AsOf:
			continue
		case c.Remaining <= 0:
			lease.Since = s.applied
		}
		lease.Remaining = max(c.Remaining, 0)
		s.setLease(lease)
	}
}

func (s *State) setLease(l Lease) {
	s.leases.set(l)
	s.leaseChanged(LeaseChange{Lease: l})
}

func (s *State) leaseChanged(c LeaseChange) {
	if s.options.LeaseChanged != nil {
		s.options.LeaseChanged(c)
	}
}
