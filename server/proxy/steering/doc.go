// Package steering tells the gateway and the gRPC proxy which members to use. A [Monitor] checks
// each member's readiness, and takes two measures, which differ in their cost if the check misleads.
//
// A [Rank] orders the members for new requests and connections. A proxy uses the reachable members
// with the best rank, so a rank never refuses anything, and may change at every check.
//
// An eviction ends the calls and connections that a member already has, so writes in flight get an
// unknown outcome. An eviction therefore needs a witness: another member that has passed its checks
// for a second during which the sick member failed. An election, a lost quorum or an overload of the
// whole cluster has no witness, and ends nothing.
//
//	n1  pass  pass  pass  pass  pass  pass  pass  pass     witness
//	n2  pass  ├───── late ──────────────── timeout ┤
//	                 ▲ Slow                        ▲ Failing, evicted
//
// A check doesn't time out while its [Link] is congested, that is, while data moves and a ping is
// delayed too. The member is then only Slow, until the check's response has passed the queue.
//
// Each check costs the cluster a linearizable read, so the checks of healthy members rest while the
// proxy has no client ([Monitor.Use]). Such members are Unchecked, and the next client waits for a
// check.
//
// The times are constants, because a proxy doesn't know the members' election timeout.
package steering
