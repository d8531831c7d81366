package differential

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// Generator draws steps. It follows the answers, so that the revisions, leases and watchers that it names often exist,
// and often have just ceased to.
type Generator struct {
	random    *rand.Rand
	revision  int64
	compacted int64
	leases    map[int64]bool
	alarm     pb.AlarmType // the one that is raised
}

// NewGenerator returns a generator whose steps, given the same replies, depend on the seed only.
func NewGenerator(seed uint64) *Generator {
	return &Generator{random: rand.New(rand.NewPCG(seed, 0)), revision: 1, leases: map[int64]bool{}}
}

// The keys are few, so that ranges, deletes and transactions overlap. There are at most twelve, because etcd sorts
// longer lists with a sort that isn't stable, which returns keys that tie in any order.
var keys = []string{"\x00", "a", "a\x00", "ab", "abc", "b", "ba", "c", "k1", "k2", "\xff", "\xff\xff"}

var values = []string{"", "1", "2", "10", "value", "\x00\xff"}

const streams = 3

// Next draws a step. One in six of those that have a JSON path goes through the gateway.
func (g *Generator) Next() Step { return g.byJSON(g.draw()) }

func (g *Generator) byJSON(s Step) Step { return g.maybeJSON(s, 6) }

// maybeJSON sends one in n steps through the gateway.
func (g *Generator) maybeJSON(s Step, n int) Step {
	if c, ok := s.(Call); ok && methods[c.Method].json != "" && g.oneIn(n) {
		return JSON{Call: c, Camel: g.oneIn(2)}
	}
	return s
}

func (g *Generator) draw() Step {
	if g.alarm != pb.AlarmType_NONE && g.oneIn(12) {
		return Call{"Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: thisMember, Alarm: g.alarm}}
	}
	switch n := g.random.IntN(1000); {
	case n < 250:
		return Call{"Put", g.put()}
	case n < 430:
		return Call{"Range", g.rangeRequest()}
	case n < 530:
		return g.rangeStream()
	case n < 600:
		return Call{"DeleteRange", g.deleteRange()}
	case n < 740:
		return Call{"Txn", avoidOverlap(g.txn(0))}
	case n < 760:
		return Call{"Compact", &pb.CompactionRequest{Revision: g.compactTo(), Physical: g.oneIn(2)}}
	case n < 840:
		return g.maybeJSON(g.lease(), 5)
	case n < 870:
		return Call{"HashKV", &pb.HashKVRequest{Revision: g.anyRevision()}}
	case n < 970:
		return g.watch()
	case n < 975:
		return g.raiseAlarm()
	default:
		return g.admin()
	}
}

// Done passes etcd's response to the generator.
func (g *Generator) Done(s Step, o outcome) {
	if r, ok := o.message.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		g.revision = max(g.revision, r.GetHeader().GetRevision())
	}
	_, request := requestOf(s)
	if o.err != nil {
		return
	}
	switch r := request.(type) {
	case *pb.CompactionRequest:
		g.compacted = r.Revision
	case *pb.LeaseGrantRequest:
		g.leases[r.ID] = true
	case *pb.LeaseRevokeRequest:
		delete(g.leases, r.ID)
	case *pb.AlarmRequest:
		switch r.Action {
		case pb.AlarmRequest_ACTIVATE:
			g.alarm = r.Alarm
		case pb.AlarmRequest_DEACTIVATE:
			g.alarm = pb.AlarmType_NONE
		}
	}
}

// oneIn returns true once in n times.
func (g *Generator) oneIn(n int) bool { return g.random.IntN(n) == 0 }

func pick[T any](g *Generator, of ...T) T { return of[g.random.IntN(len(of))] }

func (g *Generator) key() []byte {
	if g.oneIn(60) {
		return nil
	}
	return []byte(pick(g, keys...))
}

func (g *Generator) end() []byte {
	switch n := g.random.IntN(10); {
	case n < 5:
		return nil
	case n < 7:
		return []byte{0}
	default:
		return []byte(pick(g, keys...))
	}
}

func (g *Generator) value() []byte { return []byte(pick(g, values...)) }

// anyRevision returns 0 half of the time, otherwise mostly a revision that can be read.
func (g *Generator) anyRevision() int64 {
	switch n := g.random.IntN(20); {
	case n < 10:
		return 0
	case n < 15:
		return g.live()
	case n < 17:
		return 1 + g.random.Int64N(g.revision)
	case n < 18:
		return g.compacted + int64(g.random.IntN(3)) - 1
	case n < 19:
		return g.revision + int64(g.random.IntN(3))
	default:
		return pick[int64](g, -1, -2, math.MinInt64, math.MaxInt64)
	}
}

// live returns a revision that isn't compacted.
func (g *Generator) live() int64 {
	return max(g.compacted, 1) + g.random.Int64N(g.revision-max(g.compacted, 1)+1)
}

// compactTo returns a revision to compact at, mostly one that leaves some history. It avoids 0, after which etcd's
// HashKV of the current revision never changes.
func (g *Generator) compactTo() int64 {
	if g.oneIn(3) {
		return cmp.Or(g.anyRevision(), -1)
	}
	return min(g.live(), g.revision)
}

// bound returns the revision for a filter: mostly 0, which means no filter.
func (g *Generator) bound() int64 {
	if !g.oneIn(8) {
		return 0
	}
	return pick(g, g.live(), g.revision, -1)
}

func (g *Generator) rangeRequest() *pb.RangeRequest {
	r := &pb.RangeRequest{Key: g.key(), RangeEnd: g.end(), Revision: g.anyRevision(),
		Serializable: g.oneIn(3), KeysOnly: g.oneIn(4), CountOnly: g.oneIn(8),
		MinModRevision: g.bound(), MaxModRevision: g.bound(), MinCreateRevision: g.bound(), MaxCreateRevision: g.bound()}
	if g.oneIn(2) {
		r.Limit = pick[int64](g, 1, 2, 3, 5, 11, 12, -1, math.MaxInt64, math.MaxInt64-1)
	}
	if g.oneIn(2) {
		r.SortOrder, r.SortTarget = pb.RangeRequest_SortOrder(g.random.IntN(3)), pb.RangeRequest_SortTarget(g.random.IntN(5))
	}
	if g.oneIn(50) {
		r.SortOrder, r.SortTarget = pick[pb.RangeRequest_SortOrder](g, 0, 3, -1), pick[pb.RangeRequest_SortTarget](g, 0, 5, -1)
	}
	return r
}

// rangeStream avoids a sort target without an order: etcd would sort each chunk by itself, and begin the next one after
// the key that came last.
func (g *Generator) rangeStream() Step {
	r := g.rangeRequest()
	if r.SortOrder == pb.RangeRequest_NONE {
		r.SortTarget = pb.RangeRequest_KEY
	}
	if g.oneIn(2) {
		r.MinModRevision, r.MaxModRevision, r.MinCreateRevision, r.MaxCreateRevision = 0, 0, 0, 0
	}
	return RangeStream{r}
}

func (g *Generator) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: g.key(), Value: g.value(), Lease: g.leaseID(), PrevKv: g.oneIn(3)}
	if g.oneIn(8) {
		r.IgnoreValue = true
		if !g.oneIn(5) {
			r.Value = nil
		}
	}
	if g.oneIn(8) {
		r.IgnoreLease = true
		if !g.oneIn(3) {
			r.Lease = 0
		} else if g.oneIn(2) {
			r.Lease = 1
		}
	}
	return r
}

func (g *Generator) deleteRange() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: g.key(), RangeEnd: g.end(), PrevKv: g.oneIn(2)}
}

// txn draws a transaction of a few operations, in which others may be nested up to a depth of four.
func (g *Generator) txn(depth int) *pb.TxnRequest {
	r := &pb.TxnRequest{}
	for range g.random.IntN(3) {
		r.Compare = append(r.Compare, g.compare())
	}
	for range g.random.IntN(4) {
		r.Success = append(r.Success, g.op(depth))
	}
	for range g.random.IntN(3) {
		r.Failure = append(r.Failure, g.op(depth))
	}
	return r
}

// avoidOverlap changes transactions that would break etcd. Its check for overlaps takes a delete to the end ("\x00")
// for an empty one, and so lets the same transaction put a key that it deletes. If that put keeps the old value or
// lease, etcd panics; if not, a compaction at that revision loses the key. In a transaction with puts, such a delete
// gets an end behind the last key instead.
func avoidOverlap(r *pb.TxnRequest) *pb.TxnRequest {
	if puts(r) {
		endDeletes(r)
	}
	return r
}

func puts(r *pb.TxnRequest) bool {
	return slices.ContainsFunc(slices.Concat(r.GetSuccess(), r.GetFailure()), func(op *pb.RequestOp) bool {
		return op.GetRequestPut() != nil || puts(op.GetRequestTxn())
	})
}

func endDeletes(r *pb.TxnRequest) {
	for _, op := range slices.Concat(r.GetSuccess(), r.GetFailure()) {
		if d := op.GetRequestDeleteRange(); string(d.GetRangeEnd()) == "\x00" {
			d.RangeEnd = []byte("\xff\xff\xff")
		}
		endDeletes(op.GetRequestTxn())
	}
}

func (g *Generator) op(depth int) *pb.RequestOp {
	switch n := g.random.IntN(100); {
	case n < 40:
		r := g.rangeRequest()
		if !g.oneIn(4) {
			r.Revision = 0
		}
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
	case n < 68:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: g.put()}}
	case n < 82:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.deleteRange()}}
	case n < 99 && depth < 4:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth + 1)}}
	case n < 99:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: g.put()}}
	default:
		return &pb.RequestOp{}
	}
}

func (g *Generator) compare() *pb.Compare {
	c := &pb.Compare{Key: g.key(), Result: pb.Compare_CompareResult(g.random.IntN(4)), Target: pb.Compare_CompareTarget(g.random.IntN(5))}
	if g.oneIn(3) {
		c.RangeEnd = g.end()
	}
	if g.oneIn(40) {
		c.Result = pick[pb.Compare_CompareResult](g, 4, -1, 300)
	}
	if g.oneIn(40) {
		c.Target = pick[pb.Compare_CompareTarget](g, 5, -1, 300)
	}
	g.operand(c)
	return c
}

// operand sets an operand of the target's kind, and sometimes one of another kind.
func (g *Generator) operand(c *pb.Compare) {
	of := c.Target
	if g.oneIn(20) {
		of = pb.Compare_CompareTarget(g.random.IntN(6))
	}
	switch of {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: int64(g.random.IntN(4))}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: pick(g, 0, g.live())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: pick(g, 0, g.live())}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: g.leaseID()}
	}
}

// leaseID returns 0 mostly, otherwise one of a few ids, some of which exist.
func (g *Generator) leaseID() int64 {
	if !g.oneIn(4) {
		return 0
	}
	if id := pick[int64](g, 1, 2, 3, 4, -5, math.MinInt64); g.leases[id] || g.oneIn(3) {
		return id
	}
	return 0
}

// lease draws a request about leases. No lease is short enough to expire during a run; other tests wait for that.
func (g *Generator) lease() Step {
	id := pick[int64](g, 1, 2, 3, 4, -5, math.MinInt64)
	switch g.random.IntN(6) {
	case 0, 1:
		return Call{"LeaseGrant", &pb.LeaseGrantRequest{ID: id, TTL: pick[int64](g, 3600, 5000, 9_000_000_000, 9_000_000_001, math.MaxInt64)}}
	case 2:
		return Call{"LeaseRevoke", &pb.LeaseRevokeRequest{ID: pick(g, id, id, id, 0)}}
	case 3:
		return Call{"LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: pick(g, id, id, id, 0), Keys: g.oneIn(2)}}
	case 4:
		return Call{"LeaseLeases", &pb.LeaseLeasesRequest{}}
	default:
		return KeepAlive{pick(g, id, id, id, 0), g.oneIn(3)}
	}
}

func (g *Generator) watch() Step {
	stream := g.random.IntN(streams)
	w := &pb.WatchRequest{}
	switch n := g.random.IntN(20); {
	case n < 11:
		w.RequestUnion = &pb.WatchRequest_CreateRequest{CreateRequest: g.watchCreate()}
	case n < 15:
		w.RequestUnion = &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: int64(g.random.IntN(6)) - 1}}
	case n < 17:
		w.RequestUnion = &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
	case n < 18:
		// an empty request, which servers ignore
	default:
		return CloseWatch{stream}
	}
	return Watch{Stream: stream, Request: w}
}

func (g *Generator) watchCreate() *pb.WatchCreateRequest {
	c := &pb.WatchCreateRequest{Key: g.key(), RangeEnd: g.end(), PrevKv: g.oneIn(2), ProgressNotify: g.oneIn(4), Fragment: g.oneIn(4)}
	switch n := g.random.IntN(10); {
	case n < 5:
	case n < 8:
		c.StartRevision = g.live()
	case n < 9:
		c.StartRevision = g.revision + 1 + int64(g.random.IntN(10))
	default:
		c.StartRevision = g.anyRevision()
	}
	if g.compacted > 1 && g.oneIn(7) {
		c.StartRevision = 1 + g.random.Int64N(g.compacted-1) // canceled at once
	}
	if g.oneIn(2) {
		c.WatchId = int64(g.random.IntN(4))
	}
	for range g.random.IntN(2) {
		c.Filters = append(c.Filters, pb.WatchCreateRequest_FilterType(g.random.IntN(3)))
	}
	return c
}

// raiseAlarm raises an alarm, or again the one that is raised.
func (g *Generator) raiseAlarm() Step {
	kind := g.alarm
	if kind == pb.AlarmType_NONE {
		kind = pick(g, pb.AlarmType_NOSPACE, pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT)
	}
	return Call{"Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: thisMember, Alarm: kind}}
}

// http draws requests to probes and to paths that don't exist.
func (g *Generator) http() Step {
	switch g.random.IntN(4) {
	case 0:
		return HTTP{pick(g, "GET", "GET", "HEAD", "POST", "PUT"), pick(g, "/health", "/health?serializable=true", "/health?exclude=NOSPACE", "/version")}
	case 1:
		return HTTP{"GET", pick(g, "/", "/nothing", "/healthz", "/v2/keys/")}
	default:
		return HTTP{pick(g, "GET", "GET", "HEAD", "POST"), pick(g, "/livez", "/readyz", "/livez/serializable_read", "/readyz/linearizable_read",
			"/readyz/data_corruption", "/readyz/none", "/readyz?exclude=data_corruption", "/readyz?verbose", "/livez?verbose&exclude=none", "/readyz/data_corruption?exclude=data_corruption")}
	}
}

func (g *Generator) admin() Step {
	switch g.random.IntN(8) {
	case 0:
		return Call{"Status", &pb.StatusRequest{}}
	case 1:
		return Call{"MemberList", &pb.MemberListRequest{Linearizable: g.oneIn(2)}}
	case 2:
		return Call{"Alarm", &pb.AlarmRequest{Alarm: pb.AlarmType(g.random.IntN(3))}}
	case 3, 4, 5:
		return g.http()
	case 6:
		return Call{"Defragment", &pb.DefragmentRequest{}}
	default:
		return Call{"Check", &grpc_health_v1.HealthCheckRequest{Service: pick(g, "", "etcdserverpb", "none")}}
	}
}
