package tcpproxy

import (
	"maps"
	"slices"
	"sync"

	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// traffic holds the meters of the clients' connections to one member. The zero value is empty.
type traffic struct {
	mu     sync.Mutex
	meters map[*socket.Meter]struct{}
}

// add includes a connection until the caller calls remove.
func (t *traffic) add(meter *socket.Meter) (remove func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.meters == nil {
		t.meters = map[*socket.Meter]struct{}{}
	}
	t.meters[meter] = struct{}{}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.meters, meter)
	}
}

// observe returns a function that reports whether data has moved on any of the connections that are open now.
func (t *traffic) observe() (moved func() bool) {
	t.mu.Lock()
	meters := slices.Collect(maps.Keys(t.meters))
	t.mu.Unlock()
	var each []func() bool
	for _, meter := range meters {
		each = append(each, meter.Observe())
	}
	return func() bool {
		return slices.ContainsFunc(each, func(moved func() bool) bool { return moved() })
	}
}
