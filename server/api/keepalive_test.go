package api

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/replica"
)

// gatheringBackend answers no renewal before as many are under way as it waits for.
type gatheringBackend struct {
	*fakeBackend
	await    int64
	underway atomic.Int64
	all      chan struct{}
}

func (b *gatheringBackend) KeepAlive(ctx context.Context, id int64) (int64, error) {
	if b.underway.Add(1) == b.await {
		close(b.all)
	}
	select {
	case <-b.all:
		return id, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(poll.Limit):
		return 0, replica.ErrTimeout
	}
}

// Renewals that have come on one stream share a round of heartbeats, up to a limit, and are
// answered in their order.
func TestRenewalsAreUnderWayTogether(t *testing.T) {
	b := &gatheringBackend{fakeBackend: newFake(t), await: renewalsAhead, all: make(chan struct{})}
	k := &fakeKeepAlive{ctx: bg, last: io.EOF}
	for id := range 3 * b.await {
		k.ids = append(k.ids, id+1)
	}
	ids := k.ids
	if err := NewService(b).LeaseKeepAlive(k); err != nil {
		t.Fatal(err)
	}
	for i, r := range k.replies {
		if want := int64(i + 1); r.ID != want || r.TTL != want {
			t.Fatalf("answer %d is for lease %d", i, r.ID)
		}
	}
	if len(k.replies) != len(ids) {
		t.Errorf("%d answers for %d renewals", len(k.replies), len(ids))
	}
}

// While too many renewals are under way each stream still gets its answers, one
// after the other.
func TestRenewalsBeyondTheLimit(t *testing.T) {
	s := newTester(t)
	s.svc.renewalsAhead.Store(renewalsAheadMax)
	k := &fakeKeepAlive{ctx: bg, ids: []int64{1, 2, 3}, last: io.EOF}
	if err := s.svc.LeaseKeepAlive(k); err != nil || len(k.replies) != 3 {
		t.Errorf("%d answers, %v", len(k.replies), err)
	}
	if n := s.svc.renewalsAhead.Load(); n != renewalsAheadMax {
		t.Errorf("%d renewals are still counted", n-renewalsAheadMax)
	}
}
