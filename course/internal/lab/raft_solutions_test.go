package lab

import (
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

var seedSets = flag.Uint("seed-sets", 3, "with -labs: the sets of seeds with which each solution of a lab with stages is graded")

var onlySolutions = flag.String("solutions", "", "with -labs: compile and grade only the solutions of the lab raft whose names match this `regexp`")

var raftRequirements = slices.Concat(generalRaftRequirements, electionStageRequirements, replicationStageRequirements,
	persistenceStageRequirements, snapshotStageRequirements, readStageRequirements)

func raftMistakes() (list []variant) {
	for _, r := range raftRequirements {
		list = append(list, r.wrong...)
	}
	return list
}

// The correct solutions: edits of the short Raft, and of testdata/otherraft. paperDesigns has more.
var (
	shortDesigns = []variant{
		edit("the short Raft"),
		edit("every message has all unacknowledged entries", "maxEntries = 64", "maxEntries = 1 << 20", "n.nextIndex[follower] = last + 1", ""),
		edit("small messages, and a leader that syncs before it sends", "maxEntries = 64", "maxEntries = 8", "n.host.Send(follower, appendEntries{", "n.sendAfterSync(follower, appendEntries{"),
		edit("early vote requests, and commands applied at the next tick", "n.sendAfterSync(peer,", "n.host.Send(peer,", ">= n.ElectionQuorum", ">= n.ElectionQuorum && n.votes[n.config.ID]",
			"max(n.commitIndex, index)", "max(n.commitIndex, index)\n}\nfunc (n *Node) apply() {", "n.timer--", "n.apply()\nn.timer--",
			ownTermApplied, "len(n.reads) > 0 { n.apply() }\nif "+ownTermApplied),
	}
	otherDesigns = []variant{
		edit("one message in flight, whole states on disk, reads by heartbeat"),
		edit("PreVote, CheckQuorum and forwarding", "preVote     = false", "preVote = true", "forward     = false", "forward = true"),
		edit("a blocking disk, and batches at each tick", "sendOnTick  = false", "sendOnTick = true", "blockOnDisk = false", "blockOnDisk = true"),
	}
)

// unfinished[i] has only the first i+1 stages, and stubs that don't panic.
var unfinished = func() []variant {
	noReads := []string{"n.round++", "if true { return false }"}
	noSnapshots := append([]string{takeSnapshot, ""}, noReads...)
	noDisk := append([]string{writeVote, "", writeEntries, ""}, noSnapshots...)
	noLog := append([]string{ownNoOp, "n.broadcastEntries()", "Command) bool {", "Command) bool {\nif true { return false }"}, noDisk...)
	return []variant{edit("one stage", noLog...), edit("two stages", noDisk...), edit("three stages", noSnapshots...), edit("four stages", noReads...)}
}()

// shortRaft returns the short Raft as one file of a student, with two spare fields.
func shortRaft(t *testing.T) string {
	code := fmt.Sprintf("package myraft\nimport (\n\"math/rand/v2\"\n\"slices\"\n%q\n)\nvar _ = rand.IntN\n", checkout.ModulePath+"/"+interfacePackage)
	header := regexp.MustCompile(`(?s)^.*?\nimport (\(.*?\)|"[^"]*")`)
	for _, name := range []string{"raft.go", "snapshot.go", "read.go"} {
		text, err := fs.ReadFile(holdfast.Sources(), interfacePackage+"/shortraft/"+name)
		if err != nil {
			t.Fatal(err)
		}
		code += header.ReplaceAllString(string(text), "")
	}
	return strings.Replace(code, "type Node struct {", "type Node struct {\ncount uint64\nflag bool", 1)
}

// raftSolutions returns the code of every solution, by name.
func raftSolutions(t *testing.T) map[string]string {
	read := func(dir string) string {
		code, err := os.ReadFile("testdata/" + dir + "/lab_raft.go")
		if err != nil {
			t.Fatal(err)
		}
		return string(code)
	}
	solutions := map[string]string{"empty": embedded("handouts/empty-raft.txt")}
	for original, variants := range map[string][]variant{
		shortRaft(t):      slices.Concat(shortDesigns, unfinished, raftMistakes()),
		read("otherraft"): slices.Concat(otherDesigns, preVoteMistakes),
		read("paperraft"): slices.Concat(paperDesigns, optionDesigns, []variant{plainDesign, allOptions}, paperMistakes, sizeMistakes, slices.Collect(maps.Values(accidents))),
	} {
		for _, v := range variants {
			code := strings.ReplaceAll(original, "\r\n", "\n")
			for pair := range slices.Chunk(v.edits, 2) {
				if n := strings.Count(code, pair[0]); n != 1 {
					t.Errorf("solution %q: %q occurs %d times", v.name, pair[0], n)
				}
				code = strings.Replace(code, pair[0], pair[1], 1)
			}
			solutions[v.name] = code
		}
	}
	return solutions
}

// buildRaftSolutions links all solutions into one runner, in which variantVariable selects the solution.
func buildRaftSolutions(t *testing.T, solutions map[string]string) rebuild.Runner {
	changed := map[string][]byte{linkFile: []byte(raftLink)}
	var imports, rows strings.Builder
	for _, name := range slices.Sorted(maps.Keys(solutions)) {
		dir := regexp.MustCompile(`\W+`).ReplaceAllString(name, "_")
		changed["solutions/"+dir+"/"+Raft.File()] = []byte(solutions[name])
		fmt.Fprintf(&imports, "import %s \"%s/solutions/%[1]s/myraft\"\n", dir, checkout.ModulePath)
		fmt.Fprintf(&rows, "%q: %s.Protocol,\n", name, dir)
	}
	changed[Raft.File()] = fmt.Appendf(nil, "package myraft\nimport \"os\"\nimport %q\n%svar Protocol = map[string]consensus.Protocol{\n%s}[os.Getenv(%q)]\n",
		checkout.ModulePath+"/"+interfacePackage, &imports, &rows, variantVariable)
	runner, err := (&rebuild.Tree{Files: holdfast.Sources()}).Build(t.Context(), changed, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return runner
}

func TestRaftSolutions(t *testing.T) {
	if !*matrix {
		t.Skip("takes minutes; run make labs")
	}
	solutions, selected := raftSolutions(t), regexp.MustCompile(*onlySolutions)
	maps.DeleteFunc(solutions, func(name, _ string) bool { return !selected.MatchString(name) })
	runner := buildRaftSolutions(t, solutions)
	run := func(kind, name string, sets uint, test func(*testing.T, *Build)) {
		if !selected.MatchString(name) {
			return
		}
		t.Run(kind+"/"+name, func(t *testing.T) {
			t.Setenv(variantVariable, name)
			for set := range uint32(sets) {
				test(t, &Build{Workspace: &Workspace{Lab: Raft, Seed: set * 7919}, Runner: runner, cause: suspectIn(solutions[name])})
			}
		})
	}
	for _, v := range slices.Concat(shortDesigns, otherDesigns, paperDesigns) {
		run("correct", v.name, *seedSets, func(t *testing.T, b *Build) { requireStages(t, b, len(stage.Stages)) })
	}
	for _, v := range optionDesigns {
		run("options", v.name, 1, func(t *testing.T, b *Build) { requirePassed(t, b, dependsOnOptions) })
	}
	for _, v := range []variant{plainDesign, allOptions} {
		run("correct", v.name, 1, func(t *testing.T, b *Build) { requireStages(t, b, len(stage.Stages)) })
	}
	for i, v := range append([]variant{edit("empty")}, unfinished...) {
		run("unfinished", v.name, 1, func(t *testing.T, b *Build) { requireStages(t, b, i) })
	}
	wrong := slices.Concat(raftMistakes(), paperMistakes, preVoteMistakes, sizeMistakes)
	for _, v := range wrong {
		sets := uint(1)
		if isRandom(v.name) {
			sets = *seedSets
		}
		run("wrong", v.name, sets, func(t *testing.T, b *Build) { requireCaught(t, b, v) })
	}
	for cause, v := range accidents {
		run("accident", v.name, 1, func(t *testing.T, b *Build) {
			name, _, _ := strings.Cut(v.name, ":")
			check, _ := Raft.Check(name)
			if r, err := b.run(t.Context(), check); err != nil || !strings.Contains(r.Reason, cause) {
				t.Errorf("%s: %q doesn't name %q (%v)", r.Verdict, r.Reason, cause, err)
			}
		})
	}
	t.Logf("%d wrong solutions", len(wrong))
}

func suspectIn(code string) string {
	return (&Workspace{Lab: Raft}).suspect(map[string][]byte{Raft.File(): []byte(code)})
}

// isRandom reports whether a check depends on the set of seeds.
func isRandom(check string) bool { return strings.HasPrefix(check, "random-") }

// requireStages requires full marks for the first stages, and no points for the others. Further sets of seeds repeat
// only the random runs.
func requireStages(t *testing.T, b *Build, solved int) {
	for i, name := range Raft.Stages {
		began := time.Now()
		checks := slices.DeleteFunc(inStage(name, Raft.Checks()), func(c Check) bool { return b.Seed != 0 && !isRandom(c.Name) })
		r, err := b.Grade(t.Context(), checks, func(r Result) {
			if i < solved && r.Verdict != Passed && r.Verdict != Skipped {
				t.Errorf("seeds %d: %s is %s: %s\n%s", b.Seed, r.Name, r.Verdict, r.Reason, r.Detail)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		if b.Seed != 0 {
			continue
		}
		if i < solved && r.Score != r.Stages[i].MaxScore || i >= solved && r.Score != 0 {
			t.Errorf("the stage %s scores %d", name, r.Score)
		}
		t.Logf("%s: %d points in %.1f s", name, r.Score, time.Since(began).Seconds())
	}
}

// requirePassed requires the selected checks to pass.
func requirePassed(t *testing.T, b *Build, selected func(stage.Check) bool) {
	for _, s := range stage.Stages {
		for _, c := range s.Checks() {
			if !selected(c) {
				continue
			}
			if r, err := b.run(t.Context(), Check{Name: c.Name, Stage: s.Name}); err != nil || r.Verdict != Passed {
				t.Errorf("%s is %s: %s\n%s (%v)", c.Name, r.Verdict, r.Reason, r.Detail, err)
			}
		}
	}
}

// requireCaught requires the mistake's check to fail, with a scenario that repeats the failure.
func requireCaught(t *testing.T, b *Build, v variant) {
	name, _, _ := strings.Cut(v.name, ":")
	check, _ := Raft.Check(name) // TestRaftRequirementsHaveWrongSolutions checks the name
	r, err := b.run(t.Context(), check)
	if err != nil || r.Verdict == Passed || r.Reason == "" || v.unsafe && (r.Verdict != Unsafe || r.Scenario == "") {
		t.Fatalf("seeds %d: %s: %s (%v)", b.Seed, r.Verdict, r.Detail, err)
	}
	if strings.HasPrefix(v.name, "first-conflict: backtracking") && len(r.Steps) == 0 { // a storm of messages
		t.Errorf("got %s (%s), want the exchange that repeats", r.Verdict, r.Reason)
	}
	if b.Seed == 0 {
		t.Logf("%s, in %d lines: %s", r.Verdict, strings.Count(r.Scenario, "\n"), r.Reason)
	}
	check.Run.Text = r.Scenario
	if r.Scenario != "" && r.Verdict != Limit {
		if again, err := b.Replay(t.Context(), check); err != nil || again.Detail != r.Detail || again.At != r.At {
			t.Errorf("the grader found %q, but its scenario gives %q (%v)", r.Detail, again.Detail, err)
		}
	}
}
