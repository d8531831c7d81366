// Package e2e holds the end-to-end tests. They run real server processes on loopback and drive them with real clients:
// go.etcd.io/etcd/client/v3 with its concurrency package, and the etcdctl binary. It contains only tests.
//
// # Kinds of test
//
// Client scenarios (kv, txn, watch, lease, concurrency, cluster) are functions that receive a running cluster and their
// own key prefix. The table in scenarios_test.go runs all of them concurrently, on clusters of one and three members.
//
// The scripts in testdata/etcdctl hold commands and their exact output. Placeholders replace values that differ between
// runs: `<n1>` is the first member's ID in any base, and `<lease1>` is the first lease. The scripts were recorded
// against etcd 3.7.5, not Holdfast. To record them again:
//
//	HOLDFAST_BIN=bin/etcd go test -count=1 ./test/e2e -run TestEtcdctlScripts -rewrite
//
// Always pass -count=1. The tests build the server themselves, so the go command doesn't see that dependency and may
// report a cached result.
//
// Process tests kill, pause and stop members, and check what supervisors and harnesses depend on: exit codes, ports,
// log lines, and the data after a restart.
//
// The hash test sends one random history to both Holdfast and etcd, and compares HashKV at 100 revisions. The hash
// covers every version of every key.
//
// Two more tests run both servers. The metrics test causes the events at which etcd first creates a metric, and compares
// the counts, types, labels and buckets. The configuration test starts both from files as people and scripts write them.
//
// # etcd is the oracle
//
// Tests of behavior that the two servers share must also pass with HOLDFAST_BIN=bin/etcd, so their expectations are
// etcd's observed behavior.
package e2e
