// Package migrate implements "holdfast migrate", which moves a running cluster from etcd to Holdfast, or back, behind a
// fence. The fence is a CORRUPT alarm: both servers then refuse writes and revoke no lease, but still serve reads,
// watches and keep-alives. A snapshot carries the alarm into the new cluster, so neither cluster accepts a write until
// the new cluster has been compared with the old cluster.
//
// The steps share a journal, whose phase is durable before the action that the phase announces:
//
//	        prepare          confirm           finish
//	fencing ───────▶ prepared ──────▶ confirmed ─────▶ finishing ─▶ finished
//	   └─────────────────┴────────────────┴──────────▶ aborting ──▶ aborted
//	                                            abort
//
// At most one of the two clusters ever has its fence lifted, because neither branch leads to the other.
//
// The fence doesn't block changes of users and roles. confirm finds those that precede it, and records a position in
// the old cluster's log, after which finish looks for the others in the stopped leader's data directory.
//
// etcd accepts an alarm for any member ID, so the fence has a random ID that the journal records first. Holdfast accepts
// only the IDs of members, and 0, to which an import also converts every ID. Holdfast's own corruption check and a later
// migration raise the alarm of ID 0 too. So prepare first grants a lease without keys, and records all leases. No lease is
// granted or expires behind a fence, so a later migration always leaves a lease that the record lacks. A step takes the
// alarm of ID 0 for its fence only if no lease is new, and the members have equal hashes and the recorded revision.
//
// The command starts and stops no service, and leaves the data directories to "holdfast import" and etcdutl.
package migrate
