package replica

import "time"

// Flow is one client's share of a member's writes. A driver keeps a Flow for each client connection, and passes its
// address in each [Request]. The zero value is ready for use. A Flow belongs to one [Replica], and must not be copied.
type Flow struct {
	// waiting holds the writes that wait for a turn, oldest first, and bytes is their size.
	waiting []*Request
	bytes   int
	// inFlight is the cost of the flow's admitted writes.
	inFlight outstanding[time.Duration]
	// start and finish are the virtual times between which the first waiting write would run if all flows shared the
	// member equally (see turns).
	start, finish time.Duration
	// servedAt is the tick of the flow's last turn, or at which the flow began to wait.
	servedAt uint64
	// estimated and actual are decaying sums over the applied writes whose cost depended on the stored data.
	estimated, actual time.Duration
	last              lastEstimate

	// large queues the client's large writes, once it has sent any (see flowOf).
	large *Flow

	heapAt int  // 1 + the position in turns.ready, or 0
	listed bool // in turns.flows
	asking bool // in turns.unestimated
}

// turn is the part of a write's Request that concerns its admission.
type turn struct {
	estimate  time.Duration
	fixed     bool   // the cost doesn't depend on the stored data
	estimated bool   // the cost is fixed, or the apply actor has estimated the cost
	reused    bool   // the estimate is that of an earlier write
	shape     uint64 // see state.Estimator.Shape
	// lane is nil until the write is admitted. The marks are the results of outstanding.add.
	lane               *lane
	laneMark, flowMark time.Duration
	byteMark           int64
	admittedAt         uint64 // tick
	// cost is the actual cost, which the apply actor sets. It is 0 if the write wasn't applied.
	cost time.Duration
}

// outstanding is the cost or size of writes that are in flight. Writes complete in the order of their admission
// unless they are lost, so each completion also releases all earlier writes, as in TCP.
type outstanding[T time.Duration | int64] struct{ admitted, completed T }

func (o *outstanding[T]) get() T { return o.admitted - o.completed }

// add admits a write, and returns the mark to pass to release.
func (o *outstanding[T]) add(amount T) (mark T) {
	o.admitted += amount
	return o.admitted
}

// release returns the amount that was still outstanding up to the mark.
func (o *outstanding[T]) release(mark T) (released T) {
	released = max(mark-o.completed, 0)
	o.completed += released
	return released
}

// lane holds a write's cost until the write is applied, and its bytes until the write is committed.
type lane struct {
	cost  outstanding[time.Duration]
	bytes outstanding[int64]
}

// costOf returns the estimated cost of one of the flow's writes. An estimate that depends on the data is corrected by
// the error of the flow's recent estimates: for example, a comparison of a range may end at the first key.
func (f *Flow) costOf(r *Request) time.Duration {
	const overestimateMax = 64
	t := &r.turn
	if t.fixed || f.estimated == 0 {
		return t.estimate
	}
	corrected := time.Duration(float64(t.estimate) * float64(f.actual) / float64(f.estimated))
	return min(max(corrected, t.estimate/overestimateMax), t.estimate+f.actual)
}

// learn compares an applied write's cost with its estimate.
func (f *Flow) learn(t *turn) {
	if !t.fixed && t.estimated && t.cost > 0 {
		f.estimated, f.actual = f.estimated*3/4+t.estimate, f.actual*3/4+t.cost
	}
}

// flowHeap orders flows by their virtual finish time, and then by their last turn. It implements heap.Interface.
type flowHeap []*Flow

func (h flowHeap) Len() int { return len(h) }

func (h flowHeap) Less(i, j int) bool {
	return h[i].finish < h[j].finish || h[i].finish == h[j].finish && h[i].servedAt < h[j].servedAt
}

func (h flowHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapAt, h[j].heapAt = i+1, j+1
}

func (h *flowHeap) Push(f any) {
	*h = append(*h, f.(*Flow))
	f.(*Flow).heapAt = len(*h)
}

func (h *flowHeap) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	(*h)[last], f.heapAt = nil, 0
	*h = (*h)[:last]
	return f
}
