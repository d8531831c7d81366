package driver

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/settings"
)

func TestSlowReadsCountsOnlyLinearizableReads(t *testing.T) {
	for linearizable, want := range map[bool]float64{false: 0, true: 1} {
		box := newMailbox()
		m := &Member{metrics: metrics.New(time.Second), driver: &driver{mailboxes: [3]*mailbox{box, box, box}}}
		synctest.Test(t, func(*testing.T) {
			m.ViewAsync(t.Context(), linearizable, func(*state.View, error) {})
			time.Sleep(2 * slowRead) // advances synctest's fake clock
			events, requests, _ := box.take(true)
			if linearizable {
				requests[0].Done(replica.Reply{})
			} else {
				events[0].(replica.ReadLocalEvent).Request.Done(replica.Reply{})
			}
		})
		var got dto.Metric
		if err := m.metrics.SlowReads.Write(&got); err != nil || got.Counter.GetValue() != want {
			t.Errorf("linearizable %t: %v slow reads, want %v; error %v", linearizable, got.Counter.GetValue(), want, err)
		}
	}
}

// No actor runs, so each write waits until its client gives up.
func TestAbandonedWriteFailsOnlyIfSlow(t *testing.T) {
	for wait, want := range map[time.Duration]float64{time.Millisecond: 0, time.Second: 2} {
		counts := metrics.New(time.Second)
		synctest.Test(t, func(t *testing.T) {
			for _, deadline := range []time.Duration{wait, time.Hour} {
				box := newMailbox()
				box.submit(new(replica.Request)) // only the first request would run the actor
				m := &Member{set: &settings.Settings{Config: settings.Config{MaxRequestBytes: 100}}, metrics: counts, driver: &driver{mailboxes: [3]*mailbox{box, box, box}}}
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				time.AfterFunc(2*wait, cancel)
				if _, err := m.Propose(ctx, &state.CompactRequest{}); err != ctx.Err() {
					t.Error(err)
				}
			}
		})
		var got dto.Metric
		if err := counts.ProposalsFailed.Write(&got); err != nil || got.Counter.GetValue() != want {
			t.Errorf("after %v: %v failed proposals, want %v; error %v", wait, got.Counter.GetValue(), want, err)
		}
	}
}
