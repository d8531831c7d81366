package disk

import (
	"runtime"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/lowload"
)

const (
	// rawBytes is the most that is written between two syncs that are made raw: more takes longer.
	rawBytes = 64 << 10
	// quickCall is how long a raw call may take. After a longer one there are none for rawPause.
	quickCall = 50 * time.Millisecond
	rawPause  = time.Second
)

// rawCalls are system calls that Go's scheduler isn't told of. It is told of what may take long, and
// wakes a thread for it that watches all others (package socket). Where little goes on, that costs a
// quarter of a member's processor time, and a quick disk has answered before anybody needs the
// place of the goroutine that waits.
//
// The price: other goroutines have one processor less meanwhile, and the garbage collector has to
// wait to begin. So there is one such call at a time, none where there is a single processor, and
// none for a while after a slow one. A disk that hangs during one can stop its whole process until it
// answers: the others then elect another leader.
type rawCalls struct {
	busy atomic.Bool
	from atomic.Int64 // when they are made again, since began
}

var (
	raw   rawCalls // of the process, as its processors are
	began = time.Now()
)

// begin reports whether a call is to be made raw. If so, end has to follow.
func (r *rawCalls) begin() (now time.Duration, ok bool) {
	if !lowload.Process.Now() || runtime.GOMAXPROCS(0) < 2 {
		return 0, false
	}
	now = time.Since(began)
	return now, int64(now) >= r.from.Load() && r.busy.CompareAndSwap(false, true)
}

// end takes what begin returned.
func (r *rawCalls) end(begin time.Duration) {
	if now := time.Since(began); now-begin > quickCall {
		r.from.Store(int64(now + rawPause))
	}
	r.busy.Store(false)
}
