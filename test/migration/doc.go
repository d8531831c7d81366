// Package migration moves a cluster from each version of etcd to Holdfast and back, with real processes and each
// version's own etcdctl and etcdutl. etcd is the oracle.
//
// A seeded workload of transactions, compactions, leases, users and alarms runs at every stage:
//
//	etcd ──import──▶ Holdfast ──restore──▶ the same etcd ──▶ upgrades to 3.7 ──▶ downgrades to 3.5
//
// Each move must preserve all retained revisions and events, leases, alarms, the cluster size, users, roles,
// and the access that each user really has. After the import, etcd runs the same workload as Holdfast, and the two must
// still agree. One more run starts from a database that was upgraded through all the versions.
//
// TestUnderLoad stops or kills each version while clients write, and expects every acknowledged key after the import.
// TestJSONErrorsOfEachVersion and TestTokensAreRefusedAfterMove cover clients that outlive a move.
// TestV2KeysStayBehind compares the import's warning with the keys that the v2 API of 3.4 and 3.5 lists.
// Only 3.5 gets a request that shortens a directory's TTL, because the import may report that directory's keys needlessly.
//
// TestFencedThereAndBack follows "holdfast migrate" in both directions, with TLS and users, under a writer, a watcher, a
// lock and a lease. No write or event may be lost, and no holder may give up. `make migration` uses 50 MB and a TTL of
// 10 s, which the operator outwaits behind the fence; a plain `go test` uses 1 MB and 30 s, to tolerate a busy machine.
// With etcd 3.4, the clients use certificates, because that version rejects their new logins after the way back.
// The watcher reopens a watch that etcd ends with "invalid auth token", which etcd does without a migration too. On
// Holdfast, that error fails the test.
// No test limits a pause; TestPauses measures the pauses for bench/README.md. mistakes_test.go and stopped_test.go have the refusals.
//
//	make migration
//	go test -count=1 ./test/migration -versions 3.5,3.6 -members 3 -seed 7 -v
//
// A plain `go test` uses the two versions that need no further build, 3.4 and 3.7. It skips 3.4 on systems other than
// Debian 12.
package migration
