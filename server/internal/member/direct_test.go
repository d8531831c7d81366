package member

import (
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
)

func TestSlowReadsCountsOnlyLinearizableReads(t *testing.T) {
	for linearizable, want := range map[bool]float64{false: 0, true: 1} {
		box := newMailbox()
		m := &Member{metrics: metrics.New(time.Second), driver: &driver{mailboxes: [3]*mailbox{box, box, box}}}
		synctest.Test(t, func(*testing.T) {
			m.Look(linearizable, func(*state.View, error) {})
			time.Sleep(2 * slowRead) // advances synctest's fake clock
			if events, requests, _ := box.take(true); linearizable {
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
