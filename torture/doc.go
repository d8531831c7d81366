// Package torture injects faults into a cluster of real server processes under load, and checks the cluster's
// consistency and durability guarantees. It implements `holdfast torture`; docs/lab/torture.md is the user's guide.
//
// # A round
//
// By default, 64 writers run puts, gets, deletes, compare-and-swaps and transactions on 1,024 keys. Every written value
// is unique. Watchers follow all keys or a range, disconnect at random, and resume on another member. A compactor
// discards old history. Three fault injectors run concurrently:
//
//   - The nemesis injects one process fault at a time: SIGKILL to one member, the leader, a majority or all members;
//     SIGSTOP; a failing or full disk; the replacement of a member; and rolling operations that restart every member,
//     replace it, or rotate its certificates.
//   - The link and disk injector causes one-way and two-way partitions, message delays, and slow or stalled disks.
//   - Slow clients request more response data than a member has memory for, and stop reading. The member must keep
//     serving other clients.
//
// Faults therefore overlap: a member may crash behind a partition, or an election may run with delayed messages. At the
// end of a round, all faults are healed, each member reports its change history, and these checks run:
//
//   - acknowledged: every acknowledged write is in the history, at the revision in its response.
//   - no phantom writes: every put in the history was sent by a client and not rejected, and none was applied twice.
//   - linearizability: every response matches a sequential store at that revision, in an order consistent with real
//     time. Each key's operations also pass Porcupine, which doesn't rely on revisions. See package linearizability.
//   - watches: every watcher received each change to its keys exactly once, in order, in whole revisions.
//   - members and state: all members have the same history, keys and HashKV, and replaying the history yields those
//     keys.
//   - disks: no member has set its data aside, since no injected fault loses a synced write.
//
// All rounds run on the same cluster, and each begins by reading the keys and revision that the previous round left. A
// run also fails if a member exits without a disk fault, if a member rejects a read because another client is slow, or if
// the cluster doesn't recover within two minutes.
//
// # How faults are injected
//
//   - Power loss: the server runs with --test-disk=powerloss (internal/disk/testdisk) and buffers unsynced writes in
//     its own memory. SIGKILL loses those writes, and tears a sync that is in progress.
//   - Disk faults: the same wrapper polls a control file, in which disks.go requests slow or stalled syncs, ENOSPC or
//     EIO.
//   - Partitions with network namespaces (namespaces_linux.go): each member has its own namespace and IP address, and
//     router.go forwards packets between them. A cut drops packets silently, so TCP retransmits with backoff, dials
//     hang, and a killed peer goes unnoticed. Clients can always reach every member.
//   - Partitions with proxies (proxies.go, internal/testbed/faultnet): each member advertises a TCP proxy in this process. The
//     proxy holds or delays data, or resets connections, separately for each direction between two members. It still
//     accepts connections and acknowledges data during a cut, and delivers the data as soon as the cut is healed, so
//     TCP's own recovery is not exercised.
//
// Namespaces need Linux and root; proxies need no privileges. Both apply the same faultnet.Conditions, so a seed
// produces the same faults with either.
//
// # Secure clusters
//
// With Config.Secure, every connection uses mutual TLS, members have a certificate revocation list, and authentication
// is enabled. Half of the writers log in with a password and half with their certificate's common name; both may access
// only the writers' keys. The Renew fault rotates the certificate of every member and client, and later the CA, one
// member at a time and without restarts. It resets connections to force new handshakes, and checks that members reject
// the old certificates. It also changes permissions, which forces every client to log in again.
//
// # Files, in reading order
//
//   - The run: config.go, run.go, round.go.
//   - Load: clients.go and users.go (connections and logins), writer.go, watcher.go; grpc_proxy.go.
//   - Faults: nemesis.go, churn.go, rolling.go, certificates.go; link_disk_faults.go and disks.go; slow_clients.go.
//   - Network: network.go; then proxies.go, or namespaces_linux.go, device_linux.go, router.go and segment.go.
//   - Checks: observer.go (tracks the leader), member_data.go, check.go, judge.go, report.go.
//
// # Limits
//
// Torture is unlikely to hit rare interleavings, and injects neither clock faults nor bit rot. The simulator covers
// those, and replays its failures exactly. A torture failure comes with the history, the members' logs, and a seed that
// repeats the requests and faults but not their timing.
//
// The checks have three gaps. A new member that reaches no peer may exit, and is restarted. A write that timed out in a
// round's last 30 seconds may take effect in the next round. And no disk fills up during a member's startup.
//
// # Validating the checks
//
// `holdfast torture --binary bin/etcd` runs everything except the disk faults against etcd, and must pass the safety
// checks. That run can exit with code 10 if etcd takes more than 15 s to stop. `holdfast torture --faults
// killall,powerloss -- --unsafe-no-fsync` must fail, with code 11 or 12. check_test.go violates each guarantee in a small
// recorded history, and verifies that the matching check fails.
package torture
