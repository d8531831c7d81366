package applications

import "regexp"

// exception permits an application to fail on Holdfast. The manual lists each effect and reason.
type exception struct {
	event   string // "*" for any
	verdict string // a regular expression for the start of "LIBRARY USE ROLE: STATE: REASON"
	effect  string
	reason  string
}

func (e exception) covers(event string, v verdict) bool {
	return (e.event == event || e.event == "*") && regexp.MustCompile("^(?:"+e.verdict+")").MatchString(v.String())
}

var exceptions = []exception{{
	event:   "revoke-leases",
	verdict: `go election n3: wrong: acquired`,
	effect:  "Go's `concurrency` package can tell a candidate that it leads although its lease has ended.",
	reason:  "The package doesn't read its key again after waiting, on etcd too. Put each write in a transaction that succeeds only while the candidate's key exists.",
}, {
	event:   "*",
	verdict: `(go lock|go election|jetcd election) busy: stopped: acquire: .*(request timed out|leader changed|no leader|server stopped|Unavailable|closed)`,
	effect:  "Go's `Lock` or `Campaign`, or jetcd's `campaign`, fails if the call begins just as a member or the leader is lost.",
	reason:  "These libraries don't repeat the write of the key, on etcd too. Call again with the same lease.",
}, {
	event:   "set-password",
	verdict: `node configuration \w+: stopped: watch: .*invalid auth token`,
	effect:  "Node's `etcd3` can end a watch with `invalid auth token` when someone sets the user's password.",
	reason:  "Unlike etcd, Holdfast then ends the streams of earlier logins, and the library may resume with its old token. Read the keys, and watch again.",
}}
