package lab

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

var matrix = flag.Bool("labs", false, "grade every solution of every lab (make labs)")

// variant is a solution that differs from the production code. edits are pairs of old and new text. The old text must
// occur once in the lab's functions, and the new text may call discard in place of a function. A name that begins with a
// number names the same mistake in sim/mutants.
type variant struct {
	name   string
	edits  []string
	unsafe bool // the solution must score 0
}

func edit(name string, edits ...string) variant   { return variant{name, edits, false} }
func unsafe(name string, edits ...string) variant { return variant{name, edits, true} }

// requirement links sentences of a handout, identified by quotations, to the solutions that violate them.
type requirement struct {
	quotes []string
	wrong  []variant
}

func need(quote string, first variant, more ...variant) requirement {
	return requirement{[]string{quote}, append([]variant{first}, more...)}
}

// given lists sentences that require nothing, such as definitions and what the caller does.
func given(quotes ...string) requirement { return requirement{quotes: quotes} }

var requirements = map[string][]requirement{
	"quorum": quorumRequirements, "vote": voteRequirements, "campaign": campaignRequirements, "commit": commitRequirements,
	"append": appendRequirements, "backtrack": backtrackRequirements, "reads": readsRequirements,
	"revisions": revisionsRequirements, "compaction": compactionRequirements, "recovery": recoveryRequirements,
}

func wrongSolutions(l *Lab) (list []variant) {
	for _, r := range requirements[l.Name] {
		list = append(list, r.wrong...)
	}
	return list
}

// right has a correct solution of each lab that differs from the production code wherever the handout allows. No such
// solution calls an extension of Raft.
var right = map[string]variant{
	"quorum": edit("counting instead of sorting", "slices.Sort(v)\n\treturn v[len(v)-(len(v)/2+1)]",
		"best := Index(0)\nfor _, i := range v {\nhave := 0\nfor _, k := range v { if k >= i { have++ } }\nif 2*have > len(v) { best = max(best, i) }\n}\nreturn best",
		"in == noVoters && out == noVoters", "false"),
	"vote": edit("the log is compared first", "case why != ReasonNone:", "case !n.log.upToDate(m.LogEnd):\nwhy = ReasonLogBehind\ncase why != ReasonNone:",
		"n.vote = m.From\n\tn.resetElectionTimer()", "defer n.resetElectionTimer()\nn.vote = m.From"),
	"campaign": edit("other timeouts and another order", "+ n.cfg.Rand.IntN(n.cfg.ElectionTicks)", "*2 - 1 - n.cfg.Rand.IntN(n.cfg.ElectionTicks)", "spread > 0", "false",
		"range n.config().Members", "range slices.Backward(n.config().Members)",
		"n.extTimerReset()", "", "n.extTermChanged()", ""),
	"commit": edit("the budget is released by entry", "if from <= i {", "for k := from; k <= i; k++ {", "slice(from, i)", "slice(k, k)",
		"p != nil", "true", "n.log.term(i) != n.term", "i < n.leaderState.noop", "n.matchOf", "n.acknowledgedBy"),
	"append": edit("no guard, and a binary search", "from <= n.log.commit", "false",
		"k := n.log.firstConflict(es)", "k := sort.Search(len(es), func(k int) bool { return n.log.firstConflict(es[k:k+1]) == 0 })"),
	"backtrack": edit("fewer conditions, and early flags", " || prev > n.log.last()", "", "p.snapshot == 0 || ", "",
		"p.acknowledge(m.Match)", "n.leaderState.dirty = true\np.acknowledge(m.Match)"),
	// A leader has a record of every other member of its configuration, so quorum never asks about a member without one.
	"reads": edit("the queue is copied and reused", "remote: l.reads.waiting", "remote: slices.Clone(l.reads.waiting)", "= ReadID{}, nil", "= ReadID{}, l.reads.waiting[:0]",
		"range f.remote", "range slices.Backward(f.remote)", "p != nil && p.ackedRound", "p == nil || p.ackedRound"),
	"revisions": edit("a linear search, and the handout's two lookups", "s.tree.update(req.Key, func(it *item) item {", "func(it *item) {",
		"return s.addVersion(it, &r, &prev)\n\t})", "s.write(it, &r, &prev)\n}(s.tree.get(req.Key))", "if it.main <= rev {",
		"for i := it.count() - 1; i >= 0; i-- { if v := it.nth(i); v.main <= rev { return v, true } }\nif false {"),
	"compaction": edit("a linear search, and the other error first", "if rev <= s.compacted {", "if rev > s.rev { return ErrFutureRevision }\nif rev <= s.compacted {",
		"if i == 0 {", "for i = 0; i < it.count() && it.nth(i).main <= rev; i++ {}\nif i == 0 {"),
	// The synced position never falls within a segment, so the last header has the latest. A damaged batch at or after
	// the base ends the log, and the caller then captures the same base.
	"recovery": edit("other words, and a copy of the payload", "im.data[start:stop:stop]", "slices.Clone(im.data[start:stop])", "r.captureBase(Pos{seg.seq, at})", "",
		`"payload CRC mismatch"`, `"bad"`, "err.Error()", `"bad"`, `"the file is truncated before a durable position"`, `"short"`,
		"later(p, sb.h.synced)", "sb.h.synced", "r.captureBase(here)", "if sb.intact { r.captureBase(here) }"),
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
				body = strings.ReplaceAll(body, "discard(", "func(...any) {}(")
				guards[i] += fmt.Sprintf("if %s == %q %s else ", selected, l.Name+"/"+v.name, body)
			}
		}
	}
	text := fmt.Sprintf("package %s\nimport (\n\"fmt\"\n\"hash/crc32\"\n\"math/rand/v2\"\n\"os\"\n\"slices\"\n\"sort\"\n\"time\"\n)\nvar %s = os.Getenv(%q)\n", l.Package, selected, variantVariable)
	for i, f := range s.functions {
		text += fmt.Sprintf("%s{ if %s == %q { panic(%q) } else %s%s }\n", f.head, selected, l.Name+"/empty", unwritten+f.name, guards[i], f.body)
	}
	code, err := withoutUnusedImports(l.File(), text)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func allVariants(l *Lab) []variant { return append(wrongSolutions(l), right[l.Name]) }

var (
	blockStart = regexp.MustCompile(`\n+(- |\d\. )|\n\n`)
	// tableHeadOrExample matches a table's first two rows, and a row that begins with a number.
	tableHeadOrExample = regexp.MustCompile(`(?m)^\|.*\n\|---.*$|^\| \d.*$`)
)

func singleSpaced(text string) string { return strings.Join(strings.Fields(text), " ") }

// taskSentences returns the sentences and table rows of a handout's section "Your task".
func taskSentences(handout string) (sentences []string) {
	_, task, _ := strings.Cut(handout, "## Your task")
	task, _, _ = strings.Cut(task, "\n## ")
	task = strings.ReplaceAll(tableHeadOrExample.ReplaceAllString(task, ""), "\n|", "\n\n|")
	for _, block := range blockStart.Split(task, -1) {
		sentences = append(sentences, strings.Split(singleSpaced(block), ". ")...)
	}
	return slices.DeleteFunc(sentences, func(s string) bool { return s == "" })
}

// TestRequirementsHaveWrongSolutions requires a quotation from each sentence of each task. TestSolutions grades the solutions.
func TestRequirementsHaveWrongSolutions(t *testing.T) {
	for _, l := range Labs {
		handout := embedded("handouts/lab-" + l.Name + ".md")
		uncovered := taskSentences(handout)
		if len(uncovered) == 0 {
			t.Errorf("the handout of lab %s has no task", l.Name)
		}
		for _, r := range requirements[l.Name] {
			for _, quote := range r.quotes {
				if n := strings.Count(singleSpaced(handout), quote); n != 1 {
					t.Errorf("the handout of lab %s has %q %d times; quote words that occur once", l.Name, quote, n)
				}
				uncovered = slices.DeleteFunc(uncovered, func(s string) bool { return strings.Contains(s, quote) })
			}
		}
		for _, sentence := range uncovered {
			t.Errorf("lab %s has no wrong solution for %q; add one with need, or list the sentence with given", l.Name, sentence)
		}
	}
}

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
	for _, v := range []variant{{name: "production"}, right[l.Name]} {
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
	for _, v := range wrongSolutions(l) {
		each(v.name, func(t *testing.T) { requireFailure(t, b, v) })
	}
}

// requireFailure runs the checks, the cheapest first, until the solution has failed as it must.
func requireFailure(t *testing.T, b *Build, v variant) {
	checks := b.Lab.Checks()
	slices.SortStableFunc(checks, func(a, b Check) int { return min(len(b.Run.Unit), 1) - min(len(a.Run.Unit), 1) })
	for _, c := range checks {
		r := grade(t, b, []Check{c}).Checks[0]
		if r.Verdict == Passed {
			continue
		}
		t.Logf("%s: %s: %s", c.Name, r.Verdict, r.Reason)
		if strings.ContainsAny(r.Reason, "{}%") {
			t.Error("the feedback is not a plain sentence")
		}
		if !v.unsafe || r.Verdict == Unsafe {
			return
		}
	}
	if v.unsafe {
		t.Fatal("no check finds the solution unsafe")
	}
	t.Error("the wrong solution scores full marks")
}

func grade(t *testing.T, b *Build, checks []Check) *Report {
	t.Helper()
	r, err := b.Grade(t.Context(), checks, func(Result) {})
	if err != nil {
		t.Fatal(err)
	}
	return r
}
