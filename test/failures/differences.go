package failures

import (
	"regexp"

	"github.com/holdfast-db/holdfast/test/runner"
)

// difference permits results of Holdfast that differ from those of etcd or of the previous release. The manual has the
// same table. A difference may let a call block or fail much later only if no application's safety depends on the error.
type difference struct {
	// Regular expressions for the whole of a condition's name, of a call's name, of Holdfast's result, and of the other
	// server's result.
	condition, call, ours, theirs string
	// The manual's columns.
	subject, other, holdfast string
}

func (d difference) covers(c cell, other result) bool {
	matches := func(pattern, text string) bool { return regexp.MustCompile("^(?:" + pattern + ")$").MatchString(text) }
	return matches(d.condition, c.Condition) && matches(d.call, c.Call) &&
		matches(d.ours, c.Results[runner.Holdfast].String()) && matches(d.theirs, other.String())
}

// Parts of the patterns.
const (
	noQuorum   = `no-quorum|cut-off-.*`
	timedOut   = `\w+ "request timed out" after a timeout`
	noLeader   = `Unavailable "no leader" (early|after a timeout)`
	stillLeads = `(succeeds|FailedPrecondition "not leader") early`
	// anyWrite matches the effect of an undecided write, but no queue key.
	anyWrite = `(,( [+-](new |old )?(value|lease|learner|compaction|user|role|grant|permission))+)?`
)

var differences = []difference{{
	noQuorum, `.*`, timedOut + anyWrite, `blocks` + anyWrite,
	"a write at a member that knows no leader",
	"blocks, because the client repeats it",
	"`request timed out`",
}, {
	noQuorum, `.*`, timedOut + `|` + noLeader, `\w+ "(request timed out|no leader)" late`,
	"a login, a read that the client doesn't repeat, or a call that follows either, without a quorum",
	"can take two request timeouts to fail",
	"fails after one",
}, {
	noQuorum, `.*require-leader|Lease.LeaseKeepAlive once.*|Cluster.MemberPromote`, `(` + timedOut + `|` + noLeader + `)` + anyWrite,
	`(` + timedOut + `|` + noLeader + `|blocks)` + anyWrite,
	"a renewal, a promotion, or a call that requires a leader, without a quorum",
	"`no leader` or `request timed out`",
	"the same errors, but not always the same one: each depends on when the member notices the loss",
}, {
	noQuorum, `(Lock|Election)\.\w+( waiting)?`, `Unavailable "request timed out" after a timeout|blocks`, `(` + timedOut + `|blocks), \+queue key`,
	"the key of a failed or canceled `Lock` or `Campaign`, once the quorum is back",
	"can remain",
	"is deleted, or was never written",
}, {
	noQuorum, `Lock.Lock|Election.(Campaign|Leader)`, `Unavailable "request timed out" after a timeout`, `Unknown "request timed out" after a timeout`,
	"the code of a timeout in `Lock`, `Campaign` and `Leader`",
	"Unknown",
	"Unavailable, so that jetcd repeats `lock()`",
}, {
	noQuorum, `Election.Observe`, `blocks`, `Unknown "EOF" .*`,
	"a new `Observe` without a quorum",
	"the stream ends without an error",
	"waits, as an established `Observe` does on both servers; silence never proves that a leader remains",
}, {
	`cut-off-leader`, `Lease.(LeaseKeepAlive once.*|LeaseTimeToLive)`, timedOut + `|` + noLeader, `succeeds early`,
	"a renewal or `TimeToLive` at a leader that has just been cut off",
	"succeeds, although the next leader doesn't know of it",
	"fails, because it needs a quorum",
}, {
	noQuorum, `KV.Txn compare-only`, timedOut, `succeeds early`,
	"a transaction that only compares, without a quorum",
	"succeeds, with a result that may be stale",
	"`request timed out`",
}, {
	noQuorum, `Lease.(LeaseLeases|LeaseTimeToLive)|Auth.(User|Role)(Get|List)`, `Unavailable "no leader" (after a timeout|late)`, `blocks|succeeds early`,
	"queries about leases, users and roles without a quorum",
	"block; the list of leases succeeds, but may be stale",
	"`no leader`",
}, {
	`cut-off-leader`, `Cluster.MemberPromote`, timedOut, `FailedPrecondition "can only promote a learner member which is in sync with leader" early`,
	"the promotion of a lagging learner, at a leader that has just been cut off",
	"refused at once",
	"`request timed out`, because a quorum must first confirm the caller",
}, {
	`stop`, `Lock.Lock waiting|Election.(Campaign waiting|Observe established)`, `Unavailable "server stopped" early`, `\w+ ".*" .*`,
	"a waiting `Lock`, `Campaign` or `Observe` at a graceful stop",
	"delays the stop by the request timeout, and loses its connection; with a password the key remains",
	"`server stopped` at once, and the key is deleted",
}, {
	`stop`, `Lease.LeaseKeepAlive established.*`, `Unknown "the channel is closed" after a timeout`, `Unknown "the channel is closed" late`,
	"an established `KeepAlive` at a graceful stop",
	"renews the lease while it delays the stop",
	"the stream ends at once, so a client without another endpoint loses its lease earlier",
}, {
	`hung-.*`, `.*`, `succeeds .*`, `blocks.*|\w+ ".*" .*`,
	"any call at a member whose disk hangs",
	"most calls block or time out",
	"succeeds, because the other members form a quorum",
}, {
	`hung-.*`, `Auth.(AuthEnable|AuthDisable|Authenticate)|Cluster.MemberPromote|Maintenance.MoveLeader`,
	`(FailedPrecondition|PermissionDenied) ".*" early`, `blocks|\w+ "request timed out" .*`,
	"a call at such a member that a healthy member refuses",
	"can block or time out",
	"is refused as usual",
}, {
	`(hung|cut-off)-leader`, `Maintenance.MoveLeader`, stillLeads + `|FailedPrecondition "not leader" after a timeout`, stillLeads,
	"`MoveLeader` to a leader that is about to step down",
	"succeeds, or `not leader`",
	"the same results; with a login, the call first waits for a quorum",
}, {
	`learner`, `Health\..*`, `succeeds early`, `FailedPrecondition "rpc not supported for learner" early`,
	"gRPC health checks at a learner",
	"refused",
	"served",
}, {
	`.*`, `Maintenance.Downgrade`, `InvalidArgument "invalid downgrade target version" early`, `.*`,
	"`Downgrade`",
	"supported, if there is a quorum",
	"always refused at once; see [rollback](../upgrade.md#rollback)",
}}
