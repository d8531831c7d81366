package harness

import (
	"cmp"
	"fmt"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// This file has the parts of the harness that only a program in another language needs (docs/lab/external.md).

const remoteNondeterminismAdvice = `Look for iteration over a hash table, a variable that nodes share, a real clock, a thread, or randomness that is not from the field "random".`

func isRemote(p consensus.Protocol) bool {
	_, ok := p.New().(remote.Node)
	return ok
}

// programFailed reports whether a program ended, hung or wrote invalid output. Such a failure says nothing about consensus.
func programFailed(f *sim.Failure) bool {
	return f != nil && (f.Check == CheckProgramExit || f.Check == CheckProgramOutput || f.Check == CheckHang)
}

// firstDifferentReply repeats a run until a call has two different replies, and describes that call. It returns "" if the
// protocol is not a program, or if the runs don't differ again.
func firstDifferentReply(p consensus.Protocol, o Options) string {
	transcript := func() (calls [][2]string) {
		o.transcript = func(input, reply string) { calls = append(calls, [2]string{input, reply}) }
		runOnce(p, o)
		return calls
	}
	first := transcript()
	for tries := 0; tries < 5 && len(first) > 0; tries++ {
		second := transcript()
		for i := range min(len(first), len(second)) {
			if a, b := first[i], second[i]; a != b {
				return fmt.Sprintf("\nlast input:    %s\none reply:     %s\nanother reply: %s", a[0], around(a[1], b[1]), around(b[1], a[1]))
			}
		}
	}
	return ""
}

// around abbreviates a long reply to the part in which that reply differs from another.
func around(reply, other string) string {
	const margin = 200
	at := 0
	for at < min(len(reply), len(other)) && reply[at] == other[at] {
		at++
	}
	if at > margin {
		reply = "…" + reply[at-margin:]
	}
	if short := fmt.Sprintf("%.*s", 2*margin, reply); len(short) < len(reply) {
		return short + "…"
	}
	return reply
}

// nondeterminismOf describes a protocol whose runs of o differ. at is the time of the first difference in the trace.
func nondeterminismOf(p consensus.Protocol, o Options) (text string, at int64) {
	const sentence = "Two runs of the same seed differed, so the protocol is not deterministic. "
	lines, at := firstDifference(p, o)
	if isRemote(p) {
		return sentence + remoteNondeterminismAdvice + cmp.Or(firstDifferentReply(p, o), lines), at
	}
	return sentence + nondeterminismAdvice + lines, at
}
