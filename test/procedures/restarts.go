package procedures

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/test/runner"
)

var restartProcedures = []procedure{{
	name:    "restart-in-each-order",
	summary: "Six full stops. A member that missed writes starts first, and the third starts once two serve.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		for _, order := range [][3]int{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
			first, second, third := order[0], order[1], order[2]
			t.Stop(first)
			t.Write(second, runner.Kept)
			t.Kill(second, third)
			t.Start(first, second)
			t.Await(first, second)
			t.Start(third)
			t.Await(third)
		}
	},
}, {
	name:    "restart-after-shutdown",
	summary: "All members are shut down; one starts long before the others.",
	source:  "https://github.com/openshift/openshift-docs/blob/main/modules/graceful-restart.adoc",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Stop(2, 3, 1)
		t.Start(2)
		t.Pause(detectionTime)
		t.Start(1, 3)
	},
}, {
	name:    "restart-without-leader",
	summary: "All members are killed, and only the followers return.",
	steps: func(t *runner.Trial) {
		t.Boot(1, 2, 3)
		t.Kill(1, 2, 3)
		t.Start(2, 3)
	},
}, {
	name:    "restart-after-maintenance",
	summary: "History is compacted and members are defragmented while one is down; it needs a snapshot to return.",
	source:  etcdGuide + "v3.5/op-guide/maintenance.md",
	steps: func(t *runner.Trial) {
		t.Set("snapshot-count", "10", 1, 2, 3)
		t.Set("snapshot-catchup-entries", "1", 1, 2, 3)
		t.Boot(1, 2, 3)
		t.Stop(3)
		for range 3 {
			t.Write(1, runner.Kept)
		}
		t.Retry("compact", 1, func(ctx context.Context, c *clientv3.Client) error {
			put, err := c.Put(ctx, string(runner.Losable), "")
			if err == nil {
				_, err = c.Compact(ctx, put.Header.Revision)
			}
			return err
		})
		for n := 1; n <= 2; n++ {
			t.Retry("defrag", n, func(ctx context.Context, c *clientv3.Client) error {
				_, err := c.Defragment(ctx, c.Endpoints()[0])
				return err
			})
		}
		t.Start(3)
	},
}}
