// Package patroni runs Patroni with PostgreSQL on three members that move from etcd to Holdfast and back. It contains
// only tests, which check the statements of docs/patroni.md.
//
//	make patroni
//	go test -count=1 -timeout 40m -v ./test/patroni -patroni -run ThereAndBack/current -logs
//
// Patroni uses the JSON gateway with its own client, holds its leader key with a lease, and caches all keys behind a
// watch. If the store doesn't respond for ten seconds, Patroni demotes the primary. Each test has a primary and a
// synchronous replica, with Patroni's default timeouts, in these setups:
//
//	current          Patroni from PyPI (requirements.txt), etcd 3.7, with a password
//	debian           Debian 12's Patroni and etcd 3.4, without a password
//	debian-password  the same with a password, and with Patroni's use_proxies
//
// TestThereAndBack waits a minute behind the fence of holdfast migrate in each direction. In between, it kills
// Holdfast's leader, and then the primary. TestSlowSwitch leaves Patroni without a store for longer than its ttl, once
// with failsafe_mode and once during a pause.
//
// # Oracle
//
// PostgreSQL is the oracle. A writer asks both servers five times a second whether they are the primary, and inserts a
// row on each server that says so. After each step:
//
//   - The writer has had no error on the primary, and the timeline has changed only in a failover or switchover.
//   - No two servers have been the primary at once, and the primary has every acknowledged row.
//   - Each Patroni renews the lease that it had before, and applies a new setting to its server. Only the killed
//     Patroni is ever restarted.
//
// # Requirements
//
// The tests run only with -patroni. They need Debian 12 with its package lists, postgresql-15 and python3-pip, and
// unpack both versions of Patroni into holdfast-programs in the user's cache directory. Under root, Patroni and
// PostgreSQL run as the user nobody. TestThereAndBack needs a machine that can start three members within ten seconds.
// TLS is not tested here.
package patroni
