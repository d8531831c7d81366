package lab

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

// pythonMistakes are ports of wrong solutions in Go, as edits of testdata/pythonraft. The name of each begins with the
// check that must catch the mistake.
var pythonMistakes = []variant{
	unsafe("one-vote: two votes in one term", " and self.vote in (0, candidate)", ""),
	unsafe("late-votes: a stale vote counts", ` or m["term"] != self.term or not`, " or not"),
	edit("tied-votes: a fixed timeout", "self.host.random *", "0 *"),
	unsafe("outdated-candidates: no election restriction", " and up_to_date", ""),
	unsafe("figure-8: an entry of an earlier term is committed by counting", " and self.term_at(index) == self.term:", ":"),
	unsafe("stale-tail: a follower commits up to the end of its log", `min(m["commit"], prev + len(entries))`, `min(m["commit"], self.last_index())`),
	unsafe("late-replies: a stale acknowledgement counts", `self.role == "leader" and m["term"] == self.term`, `self.role == "leader"`),
	unsafe("search-failover: a deposed leader's entries are accepted", `if m["term"] < self.term:`, "if False:"),
	unsafe("unsynced-vote: a vote is sent before its sync", "self.send_after_sync(candidate,", "self.send(candidate,"),
	unsafe("random-crashes: the recovered log counts as committed", "            self.restore()\n        self.reset", "            self.restore()\n        self.commit(self.last_index())\n        self.reset"),
	unsafe("empty-log: a snapshot loses the vote", `"vote": self.vote, "base"`, `"vote": 0, "base"`),
	unsafe("prefix-snapshot: a new snapshot discards later entries", `if not self.has_entry(m["index"], m["last_term"]):`, `if m["index"] > self.commit_index:`),
	unsafe("new-leader-read: a read before the first commit of the term", " or self.term_at(self.commit_index) != self.term", ""),
	unsafe("search-reads: no confirmation", " and self.reads[0][0] <= self.reached_by_quorum(self.confirmed)", ""),
}

// plainPrograms send all entries from nextIndex in each message, as Figure 2 says.
var plainPrograms = map[string]variant{
	"python": edit("plain", "MAX_ENTRIES = 64", "MAX_ENTRIES = 1 << 30", "        self.next_index[follower] = prev + len(entries) + 1\n", "",
		"self.continue_at(member, self.next_index[member])", "self.next_index[member] = self.match_index[member] + 1"),
	"javascript": edit("plain", "maxEntries = 64", "maxEntries = Infinity", "this.nextIndex.set(follower, prev + entries.length + 1);", "",
		"this.continueAt(member, this.nextIndex.get(member));", "this.nextIndex.set(member, this.matchIndex.get(member) + 1);"),
}

var runtimes = map[string]string{"python": "python3", "javascript": "node"}

// buildProgram starts a workspace, and builds its skeleton, or else the solution in testdata with the edits of v.
func buildProgram(t *testing.T, language string, v *variant) *Build {
	t.Helper()
	if _, err := exec.LookPath(runtimes[language]); err != nil {
		t.Skip(err)
	}
	dir := filepath.Join(t.TempDir(), "my lab")
	file, err := StartProgram(holdfast.Sources(), language, dir)
	if err != nil {
		t.Fatal(err)
	}
	if v != nil {
		write(t, filepath.Join(dir, file), []byte(programSolution(t, language, *v)))
	}
	w, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	b, err := w.Build(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

func programSolution(t *testing.T, language string, v variant) string {
	text, err := os.ReadFile(filepath.Join("testdata", language+"raft", languages[language].file))
	if err != nil {
		t.Fatal(err)
	}
	code := strings.ReplaceAll(string(text), "\r\n", "\n")
	for pair := range slices.Chunk(v.edits, 2) {
		if n := strings.Count(code, pair[0]); n != 1 {
			t.Errorf("solution %q: %q occurs %d times, want once", v.name, pair[0], n)
		}
		code = strings.Replace(code, pair[0], pair[1], 1)
	}
	return code
}

func TestProgramSolutions(t *testing.T) {
	if !*matrix {
		t.Skip("takes minutes; run make labs")
	}
	for language := range runtimes {
		t.Run("correct/"+language, func(t *testing.T) { requireStages(t, buildProgram(t, language, &variant{}), len(Raft.Stages)) })
		t.Run("plain/"+language, func(t *testing.T) { // the check with the most output
			requirePassed(t, buildProgram(t, language, new(plainPrograms[language])), func(c stage.Check) bool { return c.Name == "backlog-writes" })
		})
	}
	for _, v := range pythonMistakes {
		t.Run("wrong/"+v.name, func(t *testing.T) { requireCaught(t, buildProgram(t, "python", &v), v) })
	}
}

func TestPythonMistakesApply(t *testing.T) {
	for _, v := range pythonMistakes {
		programSolution(t, "python", v)
	}
}

func TestSkeletonsAreUnwritten(t *testing.T) {
	for language, want := range map[string]string{"python": "not written yet: __init__", "javascript": "not written yet: constructor"} {
		t.Run(language, func(t *testing.T) {
			r, err := buildProgram(t, language, nil).run(t.Context(), Raft.Checks()[0])
			if err != nil || r.Verdict != Unwritten || r.Reason != want {
				t.Errorf("got %+v, %v; want the verdict %s with %q", r, err, Unwritten, want)
			}
		})
	}
}

// TestSkeletonsAgree runs one design with both skeletons. Their runs and their searches must be the same.
func TestSkeletonsAgree(t *testing.T) {
	var hashes []uint64
	var states []int
	for language := range runtimes {
		p := buildProgram(t, language, &variant{}).Protocol(t.Context())
		r := harness.Run(p, harness.Options{Seed: 1, Nodes: 3, Set: map[string]string{"Host.SnapshotEntries": "5", "Load.ReadPercent": "50"}})
		if r.Failure != nil {
			t.Fatalf("%s: got %v, want a pass", language, r.Failure)
		}
		for _, counter := range []string{"writes acknowledged", "reads served", "snapshots installed", "snapshots restored"} {
			if r.Count[counter] == 0 {
				t.Errorf("%s: the run has no %s; choose a seed that has", language, counter)
			}
		}
		v, err := harness.Exhaust(t.Context(), p, harness.Space{Bounds: harness.Bounds{Messages: 1, Timeouts: 1}})
		if err != nil || !v.Complete || v.ByInputs {
			t.Fatalf("%s: got %v, %v; want a complete search with dumps", language, v, err)
		}
		hashes, states = append(hashes, r.Hash), append(states, v.States)
	}
	if hashes[0] != hashes[1] {
		t.Errorf("the runs have the hashes %x, want equal hashes", hashes)
	}
	if states[0] != states[1] {
		t.Errorf("the searches have %d states, want equal numbers", states)
	}
}

// TestHiddenStateHasNoDump requires a skeleton to refuse a dump that would omit state.
func TestHiddenStateHasNoDump(t *testing.T) {
	for _, c := range []struct {
		language string
		variant
	}{
		{"python", edit("a closure", "        self.round, self.confirmed,", "        self.f = lambda: records\n        self.round, self.confirmed,")},
		{"python", edit("an iterator", "        self.round, self.confirmed,", "        self.i = iter(records)\n        self.round, self.confirmed,")},
		{"javascript", edit("a private field", "  view() {", "  #n = 0;\n  view() {\nthis.#n;")},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := buildProgram(t, c.language, &c.variant).Protocol(t.Context())
			if v, err := harness.Exhaust(t.Context(), p, harness.Space{Bounds: harness.Bounds{Messages: 1}}); err != nil || !v.ByInputs {
				t.Errorf("got %v, %v; want a comparison by inputs", v, err)
			}
		})
	}
}

func TestProgramHandoutHasNoGo(t *testing.T) {
	text := programHandout("Begin here.")
	if found := regexp.MustCompile("Host\\.(Send|Write|Replace|Apply|Restore|ServeRead|Rand|Logf)|myraft|go vet|\\.go\\b|goroutine|panic|Go files|`consensus`").FindAllString(text, -1); found != nil {
		t.Errorf("the handout for other languages mentions %q; add a replacement to programHandout", found)
	}
	for _, want := range []string{"Begin here.", SpecificationFile, "Budgets are smaller"} {
		if !strings.Contains(text, want) {
			t.Errorf("the handout for other languages lacks %q", want)
		}
	}
}

func TestBinaryHasNoProgramSolution(t *testing.T) {
	for _, files := range []fs.FS{holdfast.Sources(), texts} {
		err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
			if text, _ := fs.ReadFile(files, name); strings.Contains(string(text), "on_request_vote") {
				t.Errorf("the binary embeds a solution as %s; keep solutions in testdata", name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
