package lab

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/rebuild"
)

var matrix = flag.Bool("labs", false, "grade every solution of every lab (make labs)")

// variant is a solution that differs from the production code. edits are pairs of old and new text. The old text must
// occur once in the lab's functions. A name that begins with a number names the same mistake in sim/mutants.
type variant struct {
	name  string
	edits []string
}

func edit(name string, edits ...string) variant { return variant{name, edits} }

var wrong = map[string][]variant{
	"quorum": {
		edit("8a half is a quorum", "len(v)-(len(v)/2+1)", "len(v)-(len(v)+1)/2"),
		edit("8b half rounded down is a quorum", "len(v)-(len(v)/2+1)", "len(v)-max(len(v)/2, 1)"),
		edit("28 the new majority decides alone", "return min(in, out)", "return in"),
		edit("30a learners count", "return m.Voter }", "return m.Voter || m.Learner() }"),
		edit("all must agree", "len(v)-(len(v)/2+1)", "0"),
	},
	"vote": {
		edit("3a the response doesn't wait for the disk", "n.sendInTerm(", "n.send("),
		edit("4 only lengths are compared", "other.Term > end.Term || other.Term == end.Term && ", ""),
		edit("5 an equal log is refused", "other.Index >= end.Index", "other.Index > end.Index"),
		edit("only terms are compared", "other.Term == end.Term && other.Index >= end.Index", "other.Term == end.Term"),
		edit("a longer log always wins", "other.Term == end.Term && other.Index", "other.Index"),
		edit("logs are not compared", "!n.log.upToDate(m.LogEnd)", "false"),
		edit("two votes in a term", "n.vote != 0 && n.vote != m.From || ", ""),
		edit("the vote is not recorded", "n.vote = m.From\n", "\n"),
		edit("a repeated request is refused", "n.vote != 0 && n.vote != m.From ||", "n.vote != 0 ||"),
		edit("a grant doesn't reset the timer", "n.resetElectionTimer()", ""),
		edit("a refusal resets the timer", "n.refuseVote(m, why)", "n.resetElectionTimer()\nn.refuseVote(m, why)"),
		edit("the vote is recorded before the checks", "why := n.ignoresElections(m)", "why := n.ignoresElections(m)\nif n.vote == 0 { n.vote = m.From }"),
		edit("a refusal is not sent", "n.refuseVote(m, why)", ""),
		edit("ignoresElections is not called", "n.ignoresElections(m)", "ReasonNone"),
	},
	"revisions": {
		edit("53 a transaction without writes creates a revision", "s.rev = s.writing()", "s.rev++"),
		edit("54 each write gets a revision", "return s.rev + 1", "return s.rev + s.changes"),
		edit("the version doesn't rise", "prev.version+1", "prev.version"),
		edit("the create revision is lost", "prev.create, prev.version+1", "s.rev+1, prev.version+1"),
		edit("a read misses the version at its revision", "old[i].main > rev", "old[i].main >= rev"),
		edit("a read in the past sees the newest version", "it.main <= rev", "true"),
		edit("IgnoreValue is ignored", "req.IgnoreValue", "false"),
		edit("IgnoreLease is ignored", "req.IgnoreLease", "false"),
		edit("the lease is not moved", "moveLease(leases, r.key, prev.lease, r.lease)", ""),
		edit("the previous value is not returned", "req.PrevKV && ", "false && "),
	},
	"campaign": {
		edit("19 timeouts are not random", " + n.cfg.Rand.IntN(n.cfg.ElectionTicks)", ""),
		edit("a timeout can be twice the minimum", "IntN(n.cfg.ElectionTicks)", "IntN(n.cfg.ElectionTicks+1)"),
		edit("learners are asked for votes", "m.votes() && ", ""),
		edit("every election is a transfer", "why == ReasonTimeoutNow", "true"),
		edit("requests don't wait for the disk", "n.sendInTerm(", "n.send("),
		edit("the own vote is never counted", "n.ballot.record(n.cfg.ID, true)", ""),
		edit("pre-votes elect a leader", "n.role == PreCandidate", "false"),
		edit("a transfer is not marked", "why == ReasonTimeoutNow", "false"),
		edit("one vote wins", "n.ballot.won(n.config())", "len(n.ballot.granted) > 0"),
		edit("the own vote counts before it is on disk", "d := n.writer.durable; n.role == Candidate && d.Term == n.term && d.Vote == n.cfg.ID", "n.role == Candidate"),
		edit("the own vote of an earlier term counts", " && d.Term == n.term", ""),
		edit("the timer keeps running", "n.electionElapsed = 0", ""),
		edit("a lost election is not abandoned", "n.ballot.lost(n.config())", "false"),
		edit("pre-votes count as votes", "n.leaveRole()", ""),
		edit("the own vote is counted in every role", "n.role == Candidate && ", ""),
	},
	"commit": {
		edit("6 entries of earlier terms are counted", "n.log.term(i) != n.term", "false"),
		edit("9a the leader counts its memory", "n.writer.persisted", "n.log.last()"),
		edit("sent entries count", "p.match", "p.next - 1"),
		edit("the leader commits alone", "n.config().quorumIndex(n.matchOf)", "n.matchOf(n.cfg.ID)"),
		edit("the budget is not released", "if from <= i {", "if false {"),
	},
	"append": {
		edit("10a the acknowledgement doesn't wait for the disk", "n.sendDurable(m)", "n.send(m)"),
		edit("the acknowledgement waits only for the term", "n.sendDurable(m)", "n.sendInTerm(m)"),
		edit("11 matching entries are truncated", "n.log.firstConflict(es)", "0"),
		edit("the previous term is not compared", "!n.log.terms.contains(m.Prev)", "m.Prev.Index > n.log.last()"),
		edit("conflicts are not found", "!l.terms.contains(es[k].ID())", "es[k].Index > l.last()"),
		edit("the commit index is not bounded", "min(m.Commit, last)", "m.Commit"),
		edit("configurations are ignored", "e.Type == EntryConfig", "false"),
		edit("the commit index is bounded by the end of the log", "min(m.Commit, last)", "min(m.Commit, n.log.last())"),
		edit("the whole log is acknowledged", "n.acknowledge(m.From, last)", "n.acknowledge(m.From, n.log.last())"),
		edit("only heartbeats advance the commit index", "n.advanceCommit(min(m.Commit, last))", ""),
		edit("the conflicting entry is kept", "n.truncate(from)", "n.truncate(from + 1)"),
		edit("a stale request gets no response", "n.acknowledge(m.From, n.log.commit)", ""),
		edit("committed entries are looked up", "case m.Prev.Index < n.log.commit:", "case false:"),
	},
	"compaction": {
		edit("56 the newest version at the revision is dropped", "return i - 1", "return i"),
		edit("57 a tombstone at the revision is dropped", "v.main < rev", "v.main <= rev"),
		edit("old tombstones are kept", "v.tombstone() && v.main < rev", "v.tombstone() && false"),
		edit("nothing is discarded", "if i == 0 {", "if true {"),
		edit("a compaction can be repeated", "rev <= s.compacted", "rev < s.compacted"),
		edit("the compacted revision is not recorded", "s.compacted, s.reclaimed = rev, reclaimed", "s.reclaimed = reclaimed"),
		edit("a future revision is accepted", "rev > s.rev", "false"),
		edit("the current revision is refused", "rev > s.rev", "rev >= s.rev"),
		edit("a repeated compaction succeeds without effect", "return ErrCompacted", "return nil"),
		edit("readers keep the old view", "s.view = nil", ""),
		edit("the hash is not updated", "s.state.compact(rev)", ""),
		edit("the physical work is not queued", "s.compactor.queue = append(", "_ = append("),
		edit("the queued work has no previous revision", "prev: s.compacted", "prev: rev"),
		edit("the total size is queued", "reclaimed - s.reclaimed", "reclaimed"),
	},
	"backtrack": {
		edit("15b a compacted conflict is probed forever", "min(agree.Index, below)", "min(agree.Index, m.Hint.Index)"),
		edit("one entry per round trip", "min(agree.Index, below) + 1", "max(prev, min(agree.Index, below))"),
		edit("the pipeline never starts", "case Probe:\n\t\tp.startPipeline()", "case Probe:"),
		edit("stale rejections count", "if stale {", "if stale && false {"),
		edit("acknowledgements don't commit", "n.advanceLeaderCommit()", ""),
		edit("18b a transfer doesn't wait for the log", " && p.match == n.log.last()", ""),
		edit("an acknowledgement covers the whole log", "p.acknowledge(m.Match)", "p.acknowledge(n.log.last())"),
	},
	"reads": {
		edit("21 no quorum round", " || !n.config().quorum(n.confirmedRound)", ""),
		edit("21b every request is confirmed at once", "n.config().quorum(asks)", "asks(m.From)"),
		edit("22 a round starts before the first commit", "== 0 && n.log.commit >= l.noop &&", "== 0 &&"),
		edit("22b a request is confirmed before the first commit", "if n.log.commit >= l.noop && ", "if "),
		edit("a read joins the round in progress", "l.reads.waiting = append(l.reads.waiting, remoteRead{m.From, m.Read})",
			"to := &l.reads.waiting\nif l.reads.current.number != 0 { to = &l.reads.current.remote }\n*to = append(*to, remoteRead{m.From, m.Read})"),
		edit("a round also serves the leader's later read", "*f = readRound{}",
			"if (n.reads.next != ReadID{}) { n.out.Reads = append(n.out.Reads, ReadReady{ID: n.reads.next, Index: f.index, Term: n.term}) }\n*f, n.reads.next = readRound{}, ReadID{}"),
		edit("24a a response to an old round counts", "p.ackedRound >= n.leaderState.reads.current.number", "p.ackedRound > 0"),
		edit("101c a heartbeat counts as its response", "p.ackedRound >= ", "p.sentRound >= "),
	},
	"recovery": {
		edit("38 all damage ends the log", "!here.Before(r.proven) && !r.provesGapDurable(sb)", "true", "if at < end {", "if false {"),
		edit("a torn tail is corruption", "!here.Before(r.proven) && !r.provesGapDurable(sb)", "false"),
		edit("headers prove nothing", "later(p, sb.h.synced)", "later(p, Pos{})"),
		edit("a batch proves itself", "later(p, sb.h.synced)", "later(p, sb.h.end())"),
		edit("the payload's CRC is not checked", "crc32.Checksum(sb.payload, castagnoli) != h.payloadCRC", "false"),
		edit("a file may end before a durable position", "if at < end {", "if false {"),
	},
}

// right has correct solutions that behave differently from the production code.
var right = map[string][]variant{
	"vote":     {edit("the paper's rule alone", " || n.leader != 0 && n.vote != m.From", "")},
	"campaign": {edit("other timeouts", "+ n.cfg.Rand.IntN(n.cfg.ElectionTicks)", "*2 - 1 - n.cfg.Rand.IntN(n.cfg.ElectionTicks)")},
	"reads":    {edit("no shortcut", "if n.log.commit >= l.noop && ", "if false && ")},
}

// variantVariable selects a variant at run time, so that all variants share one build. Without it the production code runs.
const variantVariable = "LAB_VARIANT"

// solution returns a student's file with the production code, the placeholders as the variant "empty", and the variants.
func solution(t *testing.T, l *Lab, variants []variant) []byte {
	t.Helper()
	s, err := l.strip(holdfast.Sources())
	if err != nil {
		t.Fatal(err)
	}
	var bodies []string
	for _, f := range s.functions {
		bodies = append(bodies, f.body)
	}
	const separator = "\x00"
	selected := "variantOf" + l.Name
	guards := make([]string, len(bodies))
	for _, v := range variants {
		all := strings.Join(bodies, separator)
		for pair := range slices.Chunk(v.edits, 2) {
			if n := strings.Count(all, pair[0]); n != 1 {
				t.Fatalf("lab %s, variant %q: %q occurs %d times", l.Name, v.name, pair[0], n)
			}
			all = strings.Replace(all, pair[0], pair[1], 1)
		}
		for i, body := range strings.Split(all, separator) {
			if body != bodies[i] {
				guards[i] += fmt.Sprintf("if %s == %q %s else ", selected, l.Name+"/"+v.name, body)
			}
		}
	}
	text := fmt.Sprintf("package %s\nimport (\n\"fmt\"\n\"hash/crc32\"\n\"os\"\n\"slices\"\n\"sort\"\n\"time\"\n)\nvar %s = os.Getenv(%q)\n", l.Package, selected, variantVariable)
	for i, f := range s.functions {
		text += fmt.Sprintf("%s{ if %s == %q { panic(%q) } else %s%s }\n", f.head, selected, l.Name+"/empty", unwritten+f.name, guards[i], f.body)
	}
	code, err := withoutUnusedImports(l.File(), text)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func allVariants(l *Lab) []variant { return slices.Concat(wrong[l.Name], right[l.Name]) }

// TestSolutions grades every variant of every lab, in one build.
func TestSolutions(t *testing.T) {
	if !*matrix {
		t.Skip("takes minutes; run make labs")
	}
	all, changed := &Lab{}, map[string][]byte{}
	for _, pkg := range []string{"raft", "wal", "mvcc"} {
		all.Package, all.Functions = pkg, nil
		for _, l := range Labs {
			if l.Package == pkg {
				all.Functions = append(all.Functions, l.Functions...)
				changed[l.File()] = solution(t, l, allVariants(l))
			}
		}
		s, err := all.strip(holdfast.Sources())
		if err != nil {
			t.Fatal(err)
		}
		maps.Copy(changed, s.changed)
	}
	runner, err := (&rebuild.Tree{Files: holdfast.Sources()}).Build(t.Context(), changed, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range Labs {
		t.Run(l.Name, func(t *testing.T) { gradeVariants(t, &Build{Workspace: &Workspace{Lab: l}, Runner: runner}) })
	}
}

func gradeVariants(t *testing.T, b *Build) {
	l := b.Lab
	each := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			t.Setenv(variantVariable, l.Name+"/"+name)
			test(t)
		})
	}
	for _, v := range append([]variant{{name: "production"}}, right[l.Name]...) {
		each(v.name, func(t *testing.T) {
			if r := grade(t, b, l.Checks()); r.Score != FullMarks {
				t.Errorf("score %d: %+v", r.Score, r.Checks)
			}
		})
	}
	each("empty", func(t *testing.T) {
		if r := grade(t, b, l.Checks()); r.Score != 0 {
			t.Errorf("score %d: %+v", r.Score, r.Checks)
		}
	})
	for _, v := range wrong[l.Name] {
		each(v.name, func(t *testing.T) {
			checks := l.Checks()
			slices.SortStableFunc(checks, func(a, b Check) int { return len(b.Run.Unit) - len(a.Run.Unit) }) // the cheapest first
			for _, c := range checks {
				if r := grade(t, b, []Check{c}).Checks[0]; r.Verdict != Passed {
					t.Logf("fails %s: %s: %.100s", c.Name, r.Invariant, r.Reason)
					return
				}
			}
			t.Error("the wrong solution scores full marks")
		})
	}
}

func grade(t *testing.T, b *Build, checks []Check) *Report {
	t.Helper()
	r, err := b.Grade(t.Context(), checks, func(Result) {})
	if err != nil {
		t.Fatal(err)
	}
	return r
}
