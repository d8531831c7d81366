package failures

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/test/runner"
)

// The outcomes of a call, besides its errors.
const succeeds, blocks = "succeeds", "blocks"

// result is the outcome of one call on one server.
type result struct {
	Outcome string  `json:"outcome"` // succeeds, blocks, or an error's code and text
	Seconds float64 `json:"seconds"` // for an established call, since the condition began
	Left    string  `json:"left,omitempty"`
}

// Parts of an error's text that depend on timing or on addresses.
var (
	timeoutCause    = regexp.MustCompile(`, possibly due to .*`)
	connectionError = regexp.MustCompile(`.*(connection error|error reading from server|transport is closing).*`)
)

func newResult(err error, took time.Duration) result {
	r := result{Outcome: succeeds, Seconds: took.Round(100 * time.Millisecond).Seconds()}
	if err != nil {
		code, text := status.Code(err), status.Convert(err).Message()
		if known := (rpctypes.EtcdError{}); errors.As(err, &known) {
			code = known.Code()
		}
		text = connectionError.ReplaceAllString(timeoutCause.ReplaceAllString(text, ""), "connection lost")
		r.Outcome = fmt.Sprintf("%s %q", code, strings.TrimPrefix(text, "etcdserver: "))
	}
	return r
}

// tolerance is the largest difference between two times that count as equal, in seconds. It allows for an election or
// a busy machine, but not for another request timeout.
const tolerance = 5

// String gives the time as one of three classes.
func (r result) String() string {
	switch {
	case r.Seconds < tolerance:
		return r.describe(" early")
	case r.Seconds < requestTimeout.Seconds()+tolerance:
		return r.describe(" after a timeout")
	}
	return r.describe(" late")
}

func (r result) exact() string { return r.describe(fmt.Sprintf(" after %.1f s", r.Seconds)) }

func (r result) describe(when string) string {
	if r.Outcome == blocks {
		when = ""
	}
	return strings.TrimSuffix(r.Outcome+when+", "+r.Left, ", ")
}

// undecided reports whether the caller must expect that its write may have been applied, or not.
func (r result) undecided() bool {
	return r.Outcome == blocks || strings.Contains(r.Outcome, "request timed out")
}

// equal ignores that r is an earlier success, and whether an undecided write was applied, which is a matter of chance.
// An abandoned queue key always counts, because it blocks other clients.
func (r result) equal(other result) bool {
	sameEffect := r.Left == other.Left || r.undecided() && !strings.Contains(r.Left+other.Left, queueKey)
	sameTime := math.Abs(r.Seconds-other.Seconds) <= tolerance || r.Outcome == succeeds && r.Seconds < other.Seconds
	return r.Outcome == other.Outcome && sameTime && sameEffect
}

// The verdicts on a cell. The last two fail the run.
const (
	same         = "same"
	documented   = "documented"
	undocumented = "UNDOCUMENTED"
	unsafe       = "UNSAFE"
)

// cell is one call under one condition, in one variant.
type cell struct {
	Condition string            `json:"condition"`
	Variant   string            `json:"variant"`
	Call      string            `json:"call"`
	Results   map[string]result `json:"results"` // by server
	Verdict   string            `json:"verdict"`
}

func (c cell) String() string {
	text := fmt.Sprintf("%s.%s, %s: %s", c.Condition, c.Variant, c.Call, c.Verdict)
	for _, server := range servers {
		text += fmt.Sprintf("\n    %-9s %s", server, c.Results[server].exact())
	}
	return text
}

// judge compares Holdfast with etcd and with the previous release. Holdfast may differ from the previous release without
// a further reason, unless the call now ends much later or no longer succeeds with the same effect.
func (c cell) judge() string {
	if len(c.Results) < len(servers) {
		return "" // the flags selected one server, or a trial failed
	}
	ours, previous, etcd := c.Results[runner.Holdfast], c.Results[runner.Previous], c.Results[runner.Etcd]
	// A holder must hear from its renewal before the lease ends. No documented difference changes that.
	if strings.HasPrefix(c.Call, "Lease.LeaseKeepAlive once") && ours.Seconds >= shortTTL.Seconds() &&
		(etcd.Outcome != blocks || previous.Outcome != blocks) {
		return unsafe
	}
	var others []result
	if !ours.equal(etcd) {
		others = append(others, etcd)
	}
	if ours.Seconds > previous.Seconds+tolerance || previous.Outcome == succeeds && !ours.equal(previous) {
		others = append(others, previous)
	}
	verdict := same
	for _, other := range others {
		if !slices.ContainsFunc(differences, func(d difference) bool { return d.covers(c, other) }) {
			return undocumented
		}
		verdict = documented
	}
	return verdict
}
