package activity

import (
	"slices"
	"sync"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// recentMax limits the requests of a Recent, and recentOfClientMax those of one client.
const recentMax, recentOfClientMax = 32, 8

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
	replaced := r.replacedBy(&request)
	if replaced >= 0 {
		r.requests = slices.Delete(r.requests, replaced, replaced+1)
	}
	r.requests = append(r.requests, &ended{request, stopwatch.Start()})
}

// replacedBy returns the position of the entry that must make room for a request, or -1. It adds a repetition's count to the request.
func (r *Recent) replacedBy(request *diagnosis.Request) int {
	client, own, oldest := request.Client.Group("client"), 0, 0
	for i, e := range slices.Backward(r.requests) {
		if e.Client.Group("client") != client {
			continue
		}
		if e.Method == request.Method && e.Error == request.Error {
			request.Count += e.Count
			return i
		}
		own, oldest = own+1, i
	}
	switch {
	case own == recentOfClientMax:
		return oldest
	case len(r.requests) == recentMax:
		return 0
	}
	return -1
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
