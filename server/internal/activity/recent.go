package activity

import (
	"slices"
	"sync"

	"github.com/holdfast-db/holdfast/internal/member/diagnosis"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

const recentMax = 32

// Recent keeps the latest request of each client, method and error, so that one client's flood hides no other client's
// request. The zero value is ready for use.
type Recent struct {
	mu       sync.Mutex
	requests []*ended // oldest first
}

type ended struct {
	diagnosis.Request
	at stopwatch.Watch
}

// Add records a request that has just ended.
func (r *Recent) Add(request diagnosis.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	request.Count = 1
	same := slices.IndexFunc(r.requests, func(e *ended) bool {
		return e.Method == request.Method && e.Error == request.Error && e.Client.Group("client") == request.Client.Group("client")
	})
	if same >= 0 {
		request.Count += r.requests[same].Count
		r.requests = slices.Delete(r.requests, same, same+1)
	} else if len(r.requests) == recentMax {
		r.requests = slices.Delete(r.requests, 0, 1)
	}
	r.requests = append(r.requests, &ended{request, stopwatch.Start()})
}

func (r *Recent) list(limit int) (newest []diagnosis.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range slices.Backward(r.requests[max(len(r.requests)-limit, 0):]) {
		e.Age = e.at.Elapsed()
		newest = append(newest, e.Request)
	}
	return newest
}
