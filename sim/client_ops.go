package sim

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// opKind is a kind of request.
type opKind uint8

const (
	opPut opKind = iota
	opGet
	opRange
	opSerializable
	opHistoric
	opDelete
	opDeleteRange
	opTxn
	opCompact
	opGrant
	opRevoke
	opKeepAlive
	opTimeToLive
	opAuth  // sent only by the administrator
	opKinds // count
)

// opTable gives each kind's weight in the workload. Some runs omit the optional kinds.
var opTable = [opKinds]struct {
	name     string
	weight   int
	optional bool
}{
	opPut:          {"put", 30, false},
	opGet:          {"get", 20, false},
	opRange:        {"range", 6, false},
	opSerializable: {"serializable range", 8, false},
	opHistoric:     {"range at a revision", 5, false},
	opDelete:       {"delete", 5, true},
	opDeleteRange:  {"delete range", 2, true},
	opTxn:          {"txn", 14, false},
	opCompact:      {"compact", 1, true},
	opGrant:        {"lease grant", 3, true},
	opRevoke:       {"lease revoke", 2, true},
	opKeepAlive:    {"lease keep-alive", 5, true},
	opTimeToLive:   {"lease time-to-live", 1, true},
	opAuth:         {"change of users or roles", 0, false},
}

// Answer is the outcome of an operation, as its client sees it.
type Answer uint8

const (
	// AnswerPending means that the operation is in progress.
	AnswerPending Answer = iota
	// AnswerOK means that the operation was executed. Its result may be an error, such as a compacted revision.
	AnswerOK
	// AnswerRefused means that the operation has had no effect, and never will.
	AnswerRefused
	// AnswerAmbiguous means that the operation may have taken effect, or still may.
	AnswerAmbiguous
)

// op is a client's operation and its outcome.
type op struct {
	kind      opKind
	client    int
	seq       int
	node      *Node
	epoch     uint64
	call, ret int64 // µs
	// arrived and responded are the times at the member, as in FilmedAsk.
	arrived, responded int64

	body  state.Body         // writes
	query *mvcc.RangeRequest // reads
	lease int64
	// caller is the client's authenticated identity.
	caller auth.Caller

	// floor is the highest revision that any client had received when the operation began. A linearizable response must
	// not be older.
	floor        int64
	staleAt      int64            // when a member served this linearizable read below its floor, µs; 0: it did not
	request      *replica.Request // nil: it never arrived
	given        bool             // not from the random workload, so its value need not be unique
	by           string           // the client's name in the scenario
	unconfirmed  bool             // a variant served this linearizable read without ReadIndex
	clearing     bool             // a keep-alive has been confirmed, and waits for the write that clears its lease's checkpoint
	answer       Answer
	serverAnswer Answer // the member's response, even if it was lost
	err          error

	revision int64
	result   *state.Result
	read     *mvcc.RangeResult
	ttl      int64
}

// told returns the outcome to show to users. Unlike o.answer, it is AnswerRefused for a request that the state machine
// rejected, for example for lack of a permission.
func (o *op) told() Answer {
	if o.answer == AnswerOK && o.why() != nil {
		return AnswerRefused
	}
	return o.answer
}

// why returns the operation's error, or nil.
func (o *op) why() error {
	if o.err == nil && o.result != nil {
		return o.result.Err
	}
	return o.err
}

func (o *op) write() bool { return o.body != nil }

func (o *op) text() string {
	return fmt.Sprintf("c%d#%d %s", o.client, o.seq, opTable[o.kind].name)
}

// details is text with the full request, for failure reports.
func (o *op) details() string {
	request, err := json.Marshal(o.body)
	if o.query != nil {
		request, err = json.Marshal(o.query)
	}
	if err != nil {
		return o.text()
	}
	return fmt.Sprintf("%s %s", o.text(), request)
}

// compose draws the details of an operation.
func (c *client) compose(o *op) {
	d := c.w.loadDraw
	switch o.kind {
	case opPut:
		o.body = c.put(c.key())
	case opGet:
		o.query = &mvcc.RangeRequest{Key: c.key()}
	case opRange, opSerializable:
		o.query = c.rangeQuery()
		o.query.Serializable = o.kind == opSerializable
	case opHistoric:
		o.query = c.rangeQuery()
		o.query.Revision = max(1, c.w.load.revisionSeen-d.Around(40)+2)
		o.query.Serializable = d.Percent(50)
	case opDelete:
		o.body = &mvcc.DeleteRangeRequest{Key: c.key(), PrevKV: d.Percent(50)}
	case opDeleteRange:
		key, end := c.deletedSpan()
		o.body = &mvcc.DeleteRangeRequest{Key: key, End: end, PrevKV: d.Percent(50)}
	case opTxn:
		c.nested = 0
		o.body = c.txn(0)
	case opCompact:
		o.body = &state.CompactRequest{Revision: c.compactAt()}
	default:
		c.composeLease(o)
	}
}

// compactAt draws a recent revision to compact at. It favors deletions, because a tombstone at the compaction revision
// must survive, while older tombstones are dropped.
func (c *client) compactAt() int64 {
	d, changes := c.w.loadDraw, c.w.oracle.model.Changes
	if d.Percent(40) {
		for i := len(changes) - 1 - int(d.Around(60)); i >= 0; i-- {
			if changes[i].Deleted() && changes[i].ModRevision <= c.w.load.revisionSeen {
				return changes[i].ModRevision
			}
		}
	}
	return c.w.load.revisionSeen - d.Around(60)
}

func (c *client) composeLease(o *op) {
	d := c.w.loadDraw
	switch o.kind {
	case opGrant:
		o.lease = c.w.load.leases.newLease()
		o.body = &state.LeaseGrantRequest{ID: o.lease, TTL: d.Between(1, c.w.plan.Load.LeaseTTLMax)}
	case opRevoke:
		o.lease = c.w.load.leases.pick(d)
		o.body = &state.LeaseRevokeRequest{ID: o.lease}
	default:
		o.lease = c.w.load.leases.pick(d)
	}
}

func (c *client) key() []byte { return keyName(c.keyNumber()) }

func (c *client) keyNumber() int {
	if l, ok := c.role.(*load); ok && l.keys != nil {
		return l.keys.Draw(c.w.loadDraw)
	}
	return c.w.loadDraw.IntN(c.w.plan.Load.Keys)
}

func keyName(i int) []byte { return []byte(fmt.Sprintf("k%03d", i)) }

// span draws a range of keys: a few neighbours, a tail, or all.
func (c *client) span() (key, end []byte) {
	d := c.w.loadDraw
	from := c.keyNumber()
	switch {
	case d.Percent(10):
		return []byte{0}, []byte{0}
	case d.Percent(10):
		return keyName(from), []byte{0}
	default:
		return keyName(from), keyName(from + 1 + d.IntN(4))
	}
}

// deletedSpan draws the range of a deletion. The range excludes the keys that a scenario writes and expects to read.
// The replay of a random run has no such keys, and must use the original ranges.
func (c *client) deletedSpan() (key, end []byte) {
	key, end = c.span()
	if own := !c.w.plan.Drawn || len(c.w.scenario.labels) > 0; own && string(end) == "\x00" {
		end = []byte("l") // after the clients' last key
		if string(key) == "\x00" {
			key = keyName(0)
		}
	}
	return key, end
}

// value returns a unique value, so that the checks can tell writes apart. Some values are large, to fill WAL segments.
func (c *client) value() []byte {
	c.values++
	v := fmt.Appendf(nil, "c%d-%d-", c.id, c.values)
	if d := c.w.loadDraw; d.Percent(25) {
		letters := d.IntN(2500)
		v = slices.Grow(v, letters)
		for range letters {
			v = append(v, 'a'+byte(d.IntN(26)))
		}
	}
	return v
}

func (c *client) put(key []byte) *mvcc.PutRequest {
	d := c.w.loadDraw
	p := &mvcc.PutRequest{Key: key, Value: c.value(), PrevKV: d.Percent(40)}
	switch {
	case d.Percent(12):
		p.Lease = c.w.load.leases.pick(d)
	case d.Percent(3):
		p.IgnoreValue, p.Value = true, nil
	case d.Percent(3):
		p.IgnoreLease = true
	}
	return p
}

func (c *client) rangeQuery() *mvcc.RangeRequest {
	d := c.w.loadDraw
	q := &mvcc.RangeRequest{}
	q.Key, q.End = c.span()
	if d.Percent(30) {
		q.Limit = d.Between(1, 5)
	}
	if d.Percent(20) {
		q.SortTarget = mvcc.SortTarget(d.IntN(4)) // any target but the value
		q.SortOrder = mvcc.SortOrder(d.IntN(3))
	}
	q.KeysOnly, q.CountOnly = d.Percent(10), d.Percent(10)
	if d.Percent(10) {
		q.MinModRevision = c.w.load.revisionSeen - d.Around(30)
	}
	return q
}

// txn draws a transaction with comparisons against the client's earlier reads, several writes and reads, and sometimes
// a nested transaction.
func (c *client) txn(depth int) *mvcc.TxnRequest {
	d := c.w.loadDraw
	t := &mvcc.TxnRequest{}
	for range d.IntN(3) {
		t.Compare = append(t.Compare, c.compare())
	}
	t.Success = c.branch(depth, 1+d.IntN(3))
	t.Failure = c.branch(depth, d.IntN(3))
	return t
}

func (c *client) compare() mvcc.Compare {
	d := c.w.loadDraw
	k := mvcc.Compare{Key: c.key(), Op: mvcc.CompareOp(d.IntN(4)), Target: mvcc.CompareTarget(d.IntN(5))}
	if d.Percent(15) {
		k.Key, k.End = c.span()
	}
	known := c.known[string(k.Key)]
	switch k.Target {
	case mvcc.CompareVersion:
		k.Number = d.Int64N(4)
	case mvcc.CompareCreate:
		k.Number = known.CreateRevision
	case mvcc.CompareMod:
		k.Number = known.ModRevision
	case mvcc.CompareValue:
		k.Value = known.Value
	case mvcc.CompareLease:
		k.Number = c.w.load.leases.pick(d)
	}
	return k
}

// innerRange draws a range for a transaction. Sorting and filters occur only outside transactions, so that the history
// checkers can omit such reads.
func (c *client) innerRange() *mvcc.RangeRequest {
	d := c.w.loadDraw
	q := &mvcc.RangeRequest{KeysOnly: d.Percent(10), CountOnly: d.Percent(10)}
	q.Key, q.End = c.span()
	if d.Percent(30) {
		q.Limit = d.Between(1, 5)
	}
	if d.Percent(8) {
		// The revision may be compacted or in the future. The whole transaction must then have no effect on any member
		// (etcd #18667).
		q.Revision = max(1, c.w.load.revisionSeen-d.Around(40)+2)
	}
	return q
}

// txnKey returns a key to write. The keys of nested transactions are unique, so that no execution writes a key twice.
func (c *client) txnKey(depth, i int) []byte {
	if depth == 0 {
		return keyName(i)
	}
	c.nested++
	return fmt.Appendf(nil, "k%03d/%d", i, c.nested)
}

// branch draws operations that never write a key twice: the API refuses such
// requests before they reach a replica.
func (c *client) branch(depth, ops int) []mvcc.Op {
	d := c.w.loadDraw
	at := c.keyNumber()
	var list []mvcc.Op
	for i := range ops {
		key := c.txnKey(depth, at+i)
		switch r := d.IntN(10); {
		case r < 5:
			list = append(list, mvcc.Op{Put: c.put(key)})
		case r < 8:
			list = append(list, mvcc.Op{Range: c.innerRange()})
		case r < 9:
			list = append(list, mvcc.Op{Delete: &mvcc.DeleteRangeRequest{Key: key, PrevKV: d.Percent(50)}})
		case depth < 2:
			list = append(list, mvcc.Op{Txn: c.txn(depth + 1)})
		}
	}
	return list
}
