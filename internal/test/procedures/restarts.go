package main

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var restartProcedures = []procedure{{
	name:    "restart-in-each-order",
	summary: "Six full stops. A member that missed writes starts first, and the third starts once two serve.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		for _, order := range [][3]int{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
			first, second, third := order[0], order[1], order[2]
			t.stop(first)
			t.write(second, kept)
			t.kill(second, third)
			t.start(first, second)
			t.await(first, second)
			t.start(third)
			t.await(third)
		}
	},
}, {
	name:    "restart-after-shutdown",
	summary: "All members are shut down; one starts long before the others.",
	source:  "https://github.com/openshift/openshift-docs/blob/main/modules/graceful-restart.adoc",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.stop(2, 3, 1)
		t.start(2)
		t.pause(detectionTime)
		t.start(1, 3)
	},
}, {
	name:    "restart-without-leader",
	summary: "All members are killed, and only the followers return.",
	steps: func(t *trial) {
		t.boot(1, 2, 3)
		t.kill(1, 2, 3)
		t.start(2, 3)
	},
}, {
	name:    "restart-after-maintenance",
	summary: "History is compacted and members are defragmented while one is down; it needs a snapshot to return.",
	source:  etcdGuide + "v3.5/op-guide/maintenance.md",
	steps: func(t *trial) {
		t.set("snapshot-count", "10", 1, 2, 3)
		t.set("snapshot-catchup-entries", "1", 1, 2, 3)
		t.boot(1, 2, 3)
		t.stop(3)
		for range 3 {
			t.write(1, kept)
		}
		t.retry("compact", 1, func(ctx context.Context, c *clientv3.Client) error {
			put, err := c.Put(ctx, string(losable), "")
			if err == nil {
				_, err = c.Compact(ctx, put.Header.Revision)
			}
			return err
		})
		for n := 1; n <= 2; n++ {
			t.retry("defrag", n, func(ctx context.Context, c *clientv3.Client) error {
				_, err := c.Defragment(ctx, c.Endpoints()[0])
				return err
			})
		}
		t.start(3)
	},
}}
