package load

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
)

// Sender sends the requests of a Run. Its methods may be called from several goroutines.
type Sender interface {
	Connections() int
	// Start starts a request on a connection and tells done of its end, unless it returns an error. The buffer is for the
	// request's bytes; it returns it, so that the next one needs no new memory.
	Start(connection int, buf []byte, done grpcclient.Receiver) ([]byte, error)
	Flush(connection int)
}

// Run is one measurement.
type Run struct {
	Sender   Sender
	Rate     float64         // requests a second, in an open loop; 0 for a closed one
	Poisson  bool            // the open loop's arrivals are random instead of evenly spaced
	Seed     uint64          // selects the random arrivals
	Clients  int             // of a closed loop
	Stagger  time.Duration   // between the first requests of two such clients
	Think    time.Duration   // the mean of an exponential pause before each request of such a client
	For      time.Duration   // how long requests are sent
	Until    <-chan struct{} // ends that earlier when it is closed; nil for no such end
	Requests int64           // at most; 0 for no limit
	Patience time.Duration   // how long answers are awaited after that
	Backlog  int             // requests that may wait in an open loop before it ends early; 0 for backlogMax
	Mixed    bool            // the Outcome also has the latencies of reads and of writes
}

// Outcome holds the measurements of a Run.
type Outcome struct {
	Latency *hdrhistogram.Histogram // of answered requests, and of those that waited in vain, in nanoseconds
	Late    *hdrhistogram.Histogram // by how much requests were sent too late, because this program got no processor
	// Reads and Writes divide Latency. They are nil unless the Run is Mixed.
	Reads, Writes *hdrhistogram.Histogram
	Sent          int64
	Failed        int64
	Errors        map[string]int64 // what the failed ones were told
	Took          time.Duration    // from the first request to the last answer, or to the end of the run if that is later
	Overload      bool             // ended early, because too many requests waited
}

// Answered returns the number of successful requests.
func (o *Outcome) Answered() int64 { return o.Sent - o.Failed }

// PerSecond is the rate of answered requests.
func (o *Outcome) PerSecond() float64 { return float64(o.Answered()) / o.Took.Seconds() }

const (
	backlogMax  = 100_000                // more would measure this program's memory
	groupEvery  = 200 * time.Microsecond // the least time between two moments at which requests start
	failureRest = 10 * time.Millisecond  // of a client in a closed loop whose request failed
)

// running is the state of a Run in progress.
type running struct {
	*Run
	began time.Time

	mu          sync.Mutex
	outcome     Outcome
	outstanding []*request
	free        []*request
	stopped     bool          // no request is sent any more
	over        bool          // answers no longer count
	idle        chan struct{} // closed when it is stopped and nothing is outstanding
	idled       bool
	overslept   time.Duration // by which earlier pauses were too long
}

// request is a call in progress.
type request struct {
	run   *running
	conn  int
	at    int       // its place among those that are outstanding
	start time.Time // at which it was to be sent
	buf   []byte
	read  bool // a range request
	half  bool // either its start or its end is done with it; after both it can be used again
}

// Do runs the load. If the context ends early, the measurements until then count.
func (r *Run) Do(ctx context.Context) (*Outcome, error) {
	if r.Sender.Connections() == 0 || r.Rate <= 0 && r.Clients < 1 || r.Rate < 0 || math.IsInf(r.Rate, 0) || math.IsNaN(r.Rate) {
		return nil, errors.New("a load needs connections, and a rate or clients")
	}
	if r.Backlog == 0 {
		r.Backlog = backlogMax
	}
	run := &running{Run: r, began: time.Now(), idle: make(chan struct{})}
	run.outcome = Outcome{Latency: harness.NewHistogram(), Late: harness.NewHistogram(), Errors: map[string]int64{}}
	if r.Mixed {
		run.outcome.Reads, run.outcome.Writes = harness.NewHistogram(), harness.NewHistogram()
	}
	if r.Rate > 0 {
		if err := run.open(ctx); err != nil {
			return nil, err
		}
	} else {
		run.closed(ctx)
	}
	run.finish(ctx)
	return &run.outcome, nil
}

// open sends requests at a constant rate. So that this program doesn't wake for each one of a high rate, those of 200 µs
// start together then, and their latencies count from that moment.
func (r *running) open(ctx context.Context) error {
	timer, err := newTimer()
	if err != nil {
		return err
	}
	defer timer.close()
	group := max(1, math.Round(r.Rate*groupEvery.Seconds()))
	every := time.Duration(group / r.Rate * float64(time.Second))
	next, connections := 0, r.Sender.Connections()
	gap := func() time.Duration { return every }
	if r.Poisson {
		gap = randomGaps(r.Seed, r.For, every)
	}
	for due := time.Duration(0); due < r.For && ctx.Err() == nil && !closed(r.Until); due += gap() {
		if early := due - time.Since(r.began); early > 0 {
			timer.sleep(early)
		}
		start := r.began.Add(due)
		for range int(group) {
			if !r.send(next%connections, start) {
				return nil
			}
			next++
		}
		for i := range min(int(group), connections) {
			r.Sender.Flush((next - 1 - i) % connections)
		}
	}
	return nil
}

// randomGaps returns the gaps of a Poisson process, given that it has exactly one arrival per mean gap
// in total. A short run would otherwise miss its rate by chance. The last gap ends at total.
func randomGaps(seed uint64, total, mean time.Duration) func() time.Duration {
	random, left := rand.New(rand.NewPCG(seed+1, 1)), int64((total+mean/2)/mean)
	return func() time.Duration {
		gap := total
		if left--; left > 0 { // the earliest of the remaining arrivals, which are uniform in the remaining time
			gap = time.Duration(float64(total) * (1 - math.Pow(random.Float64(), 1/float64(left))))
		}
		total -= gap
		return gap
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// closed lets each client send its first request; the answers lead to the next ones.
func (r *running) closed(ctx context.Context) {
	for i := range r.Clients {
		if r.Think > 0 {
			r.think(i % r.Sender.Connections())
		} else {
			r.send(i%r.Sender.Connections(), time.Now())
		}
		if r.Stagger > 0 {
			r.Sender.Flush(i % r.Sender.Connections())
			time.Sleep(r.Stagger)
		}
	}
	for i := range r.Sender.Connections() {
		r.Sender.Flush(i)
	}
	select {
	case <-time.After(r.For):
	case <-r.Until:
	case <-r.idle: // all Requests are answered
	case <-ctx.Done():
	}
}

// timerLatenessMax is the most by which Go's timers are late on an idle machine.
const timerLatenessMax = 2 * time.Millisecond

// think sends a client's next request after a random pause. Go's timers are late by up to a millisecond or two, so later
// pauses are shortened by as much, which keeps the mean.
func (r *running) think(conn int) {
	pause := time.Duration(rand.ExpFloat64() * float64(r.Think))
	r.mu.Lock()
	repaid := min(pause, r.overslept)
	r.overslept -= repaid
	r.mu.Unlock()
	due := time.Now().Add(pause - repaid)
	time.AfterFunc(pause-repaid, func() {
		r.mu.Lock()
		r.overslept += min(time.Since(due), timerLatenessMax)
		r.mu.Unlock()
		if r.send(conn, time.Now()) {
			r.Sender.Flush(conn)
		}
	})
}

// send reports whether the run goes on.
func (r *running) send(conn int, start time.Time) bool {
	r.mu.Lock()
	if !r.stopped && r.Rate > 0 && len(r.outstanding) >= r.Backlog {
		r.outcome.Overload, r.stopped = true, true
	}
	if r.stopped {
		r.mu.Unlock()
		return false
	}
	var q *request
	if n := len(r.free); n > 0 {
		q, r.free = r.free[n-1], r.free[:n-1]
	} else {
		q = &request{run: r}
	}
	q.conn, q.start = conn, start
	q.at = len(r.outstanding)
	r.outstanding = append(r.outstanding, q)
	r.outcome.Sent++
	r.stopped = r.outcome.Sent == r.Requests
	harness.Record(r.outcome.Late, time.Since(start))
	r.mu.Unlock()
	buf, err := r.Sender.Start(conn, q.buf[:0], q)
	if err != nil {
		q.End(err)
	}
	r.mu.Lock()
	q.buf = buf
	r.release(q)
	r.mu.Unlock()
	return true
}

// release keeps a request for the next one, once its start has returned and its end has come: the answer may be faster.
func (r *running) release(q *request) {
	if q.half = !q.half; !q.half {
		r.free = append(r.free, q)
	}
}

// Message ignores the response, which a load doesn't need.
func (q *request) Message([]byte) {}

// End counts the answer. In a closed loop the client goes on.
func (q *request) End(err error) {
	r, conn := q.run, q.conn
	now := time.Now()
	r.mu.Lock()
	if r.over {
		r.mu.Unlock()
		return
	}
	if err == nil {
		r.record(q, now)
	} else {
		r.fail(err.Error(), err)
	}
	last := len(r.outstanding) - 1
	r.outstanding[q.at], r.outstanding[last].at = r.outstanding[last], q.at
	r.outstanding = r.outstanding[:last]
	r.release(q)
	r.rest()
	again := r.Rate == 0 && !r.stopped
	r.mu.Unlock()
	switch {
	case again && err == nil && r.Think > 0:
		r.think(conn)
	case again && err == nil:
		r.send(conn, now)
	case again:
		time.AfterFunc(failureRest, func() {
			r.send(conn, time.Now())
			r.Sender.Flush(conn)
		})
	}
}

func (r *running) record(q *request, end time.Time) {
	harness.Record(r.outcome.Latency, end.Sub(q.start))
	switch {
	case r.Mixed && q.read:
		harness.Record(r.outcome.Reads, end.Sub(q.start))
	case r.Mixed:
		harness.Record(r.outcome.Writes, end.Sub(q.start))
	}
}

// rest tells that nothing more will come.
func (r *running) rest() {
	if r.stopped && len(r.outstanding) == 0 && !r.idled {
		r.idled = true
		close(r.idle)
	}
}

// fail counts under a status's text, without grpc's words around it.
func (r *running) fail(text string, err error) {
	if s, ok := status.FromError(err); ok && err != nil {
		text = fmt.Sprintf("%s (%v)", s.Message(), s.Code())
	}
	r.outcome.Failed++
	r.outcome.Errors[text]++
}

// finish waits for the outstanding responses. A request without a response counts as failed, with the time that it has
// waited.
func (r *running) finish(ctx context.Context) {
	r.mu.Lock()
	r.stopped = true
	r.rest()
	r.mu.Unlock()
	select {
	case <-r.idle:
	case <-time.After(r.Patience):
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.over = true
	now := time.Now()
	r.outcome.Took = now.Sub(r.began)
	for _, q := range r.outstanding {
		r.record(q, now)
		r.fail("no response", nil)
	}
}
