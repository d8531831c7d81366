package admission

import "time"

// Flow is one client's queue and share of a member's writes. The zero value is ready for use.
type Flow struct {
	// waiting holds the writes that wait for a turn, oldest first, and bytes is their size.
	waiting []*Write
	bytes   int
	// inFlight is the cost of the flow's admitted writes.
	inFlight outstanding[time.Duration]
	// start and finish are the virtual times between which the first waiting write would run if all flows shared the
	// member equally (turns.go).
	start, finish time.Duration
	// servedAt is the tick of the flow's last turn, or at which the flow began to wait.
	servedAt uint64
	// estimated and actual are decaying sums over the applied writes whose cost depended on the stored data.
	estimated, actual time.Duration
	last              lastEstimate

	// large queues the client's large writes, once it has sent any (see flowOf).
	large *Flow

	heapAt int  // 1 + the position in Controller.ready, or 0
	listed bool // in Controller.flows
	asking bool // in Controller.unestimated
}

// largeWriteBytes is the size above which a write takes turns with its own client's smaller writes.
const largeWriteBytes = 128 << 10

// flowOf returns the queue of a write. A client's large writes have their own queue, so that its small writes don't wait
// for them. No client can rely on the order of the two: HTTP/2 interleaves the frames of concurrent requests.
func (c *Controller) flowOf(f *Flow, command []byte) *Flow {
	if f == nil {
		return &c.own
	}
	if len(command) <= largeWriteBytes {
		return f
	}
	if f.large == nil {
		f.large = new(Flow)
	}
	return f.large
}

// Light reports whether the flow that would queue the command has little in flight, and fewer than waitingMax waiting
// writes. An overloaded member refuses such a flow last.
func (c *Controller) Light(client *Flow, command []byte, waitingMax int) bool {
	f := c.flowOf(client, command)
	return !c.cfg.Disabled && len(f.waiting) < waitingMax && f.inFlight.get() <= modestCost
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
