package torture

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	askEvery    = 100 * time.Millisecond // the pause between two Status requests to a member
	sampleEvery = 250 * time.Millisecond
)

// Sample is the state of the cluster at a moment, as far as the observer knows it.
type Sample struct {
	At     time.Duration `json:"at_ns"`
	Acks   int64         `json:"acknowledged_writes"` // since the start of the run
	Leader int           `json:"leader"`              // index of the member that leads, −1 if unknown
	Term   uint64        `json:"term"`                // the highest reported so far
}

// observer requests the status of all members, all the time. Methods may be called from several goroutines.
type observer struct {
	members []*proc.Member
	clients *clients
	acks    *atomic.Int64
	now     func() int64

	mu        sync.Mutex
	leads     []uint64 // by member: the term that it leads, by its last status; 0 for none
	term      uint64   // highest seen
	first     uint64   // the term of the first answer
	elections int      // terms that had a leader, by any status
	led       map[uint64]bool
	samples   []Sample
}

func newObserver(members []*proc.Member, c *clients, acks *atomic.Int64, now func() int64) *observer {
	return &observer{members: members, clients: c, acks: acks, now: now, leads: make([]uint64, len(members)), led: map[uint64]bool{}}
}

// run requests and samples until ctx ends.
func (o *observer) run(ctx context.Context) {
	var wg sync.WaitGroup
	for i := range o.members {
		wg.Go(func() {
			for ctx.Err() == nil {
				o.ask(ctx, i)
				ctxtime.Sleep(ctx, askEvery)
			}
		})
	}
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
			o.sample()
		}
	}
	wg.Wait()
}

func (o *observer) ask(ctx context.Context, i int) {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	status, err := o.clients.admin(i).Status(ctx, o.members[i].ClientURL)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.leads[i] = 0
	if err != nil {
		return
	}
	if o.first == 0 {
		o.first = status.RaftTerm
	}
	o.term = max(o.term, status.RaftTerm)
	if status.Leader == status.Header.MemberId {
		o.leads[i] = status.RaftTerm
	}
	if status.Leader != 0 && !o.led[status.RaftTerm] {
		o.led[status.RaftTerm] = true
		o.elections++
	}
}

func (o *observer) sample() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.samples = append(o.samples, Sample{At: time.Duration(o.now()), Acks: o.acks.Load(), Leader: o.leaderLocked(), Term: o.term})
}

// leader returns the member that leads, −1 if unknown. If two claim to lead, it is the one with the higher term.
func (o *observer) leader() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.leaderLocked()
}

func (o *observer) leaderLocked() int {
	best := -1
	for i, term := range o.leads {
		if term > 0 && (best < 0 || term > o.leads[best]) {
			best = i
		}
	}
	return best
}

// seen returns the number of terms that had a leader, and the first and the highest term.
func (o *observer) seen() (elections int, first, term uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.elections, o.first, o.term
}

// since returns the samples taken at or after a moment.
func (o *observer) since(at time.Duration) []Sample {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := len(o.samples)
	for i > 0 && o.samples[i-1].At >= at {
		i--
	}
	return append([]Sample(nil), o.samples[i:]...)
}
