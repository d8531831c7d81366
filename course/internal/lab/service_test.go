package lab

import (
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

const (
	goService       = "testdata/sessions/lab_service.go"
	deadlineService = "testdata/deadlines/lab_service.go"
	pythonService   = "testdata/pythonservice/service.py"
)

func TestServiceEditsApply(t *testing.T) {
	for _, v := range slices.Concat(serviceDesigns, serviceMistakes, goAccidents) {
		editedSolution(t, goService, v)
	}
	for _, v := range pythonServiceMistakes {
		editedSolution(t, pythonService, v)
	}
}

func TestServiceWorkspaces(t *testing.T) {
	for language, method := range map[string]string{"go": "`FinishUnknown`", "python": "`finish_unknown`", "zig": "`finish_unknown`"} {
		dir := t.TempDir()
		if _, err := StartService(holdfast.Sources(), language, dir); err != nil {
			t.Fatal(err)
		}
		if w, err := Open(dir); err != nil || w.Lab != Service || w.External == (language == "go") {
			t.Errorf("%s: got %+v, %v", language, w, err)
		}
		if handout := serviceHandout(language); strings.Contains(handout, "{") || !strings.Contains(handout, method) {
			t.Errorf("%s: the handout has a placeholder, or lacks %s", language, method)
		}
	}
}

func TestBinaryHasNoServiceSolution(t *testing.T) {
	solution := regexp.MustCompile("sessionMillis|lifeMillis|SESSION_MS")
	for _, files := range []fs.FS{holdfast.Sources(), texts} {
		err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
			if text, _ := fs.ReadFile(files, name); solution.Match(text) {
				t.Errorf("the binary embeds a solution as %s; keep solutions in testdata", name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// goAccidents have the pattern of their report as their name.
var goAccidents = []variant{
	edit(`crashed Apply of n1's machine panicked: .*nil map.*lab_service.go:\d+ .*lab_service.go:\d+`, "Values: map[string]string{}, ", ""),
	edit(`exited .*endless recursion; the call was Machine.Apply`, "before := m.Values[r.Key]", "before := m.perform(r)"),
	edit(`exited .*the call was Client.Begin.*lab_service.go:\d+.*my message`, importsJSON, importsJSON+"\n\"log\"", "c.tries = 0", `log.Fatalf("my %s", "message")`),
	edit(`limit .*no progress.*the call was Client.Receive`, "c.member = from", "for from > 0 {\n}"),
}

// TestGoServices links all solutions into one runner, in which variantVariable selects the solution.
func TestGoServices(t *testing.T) {
	if !*matrix {
		t.Skip("takes minutes; run make labs")
	}
	deadlines := edit("deadlines")
	solutions := map[string][]byte{deadlines.name: editedSolution(t, deadlineService, deadlines)}
	for _, v := range slices.Concat(serviceDesigns, serviceMistakes, goAccidents) {
		solutions[v.name] = editedSolution(t, goService, v)
	}
	runner := linkServices(t, solutions)
	build := func(t *testing.T, v variant, seed uint32) *Build {
		t.Setenv(variantVariable, v.name)
		return &Build{Workspace: &Workspace{Lab: Service, Seed: seed}, Runner: runner}
	}
	for i, v := range append(slices.Clip(serviceDesigns), deadlines) {
		t.Run("correct/"+v.name, func(t *testing.T) { requireFullService(t, build(t, v, uint32(i))) })
	}
	for _, v := range serviceMistakes {
		t.Run("wrong/"+v.name, func(t *testing.T) {
			for seed := range uint32(*seedSets) {
				requireServiceFailure(t, build(t, v, seed), v)
			}
		})
	}
	for i, v := range goAccidents {
		t.Run(fmt.Sprint("accident/", i), func(t *testing.T) { requireReport(t, build(t, v, 0), Service.Checks()[0], v.name) })
	}
}

func linkServices(t *testing.T, solutions map[string][]byte) rebuild.Runner {
	changed, imports, rows := map[string][]byte{}, "", ""
	for i, name := range slices.Sorted(maps.Keys(solutions)) {
		files := map[string][]byte{Service.File(): solutions[name]}
		Service.traceExits(files)
		for file, code := range files {
			changed[fmt.Sprintf("solutions/s%d/%s", i, file)] = code
		}
		imports += fmt.Sprintf("import s%d \"%s/solutions/s%[1]d/myservice\"\n", i, checkout.ModulePath)
		rows += fmt.Sprintf("%q: cluster.Linked(s%d.NewClient, s%[2]d.NewMachine),\n", name, i)
	}
	changed[linkFile] = fmt.Appendf(nil, "package main\nimport \"os\"\nimport %q\n%sfunc init() {\nservice = map[string]cluster.Solution{\n%s}[os.Getenv(%q)]\n}\n",
		checkout.ModulePath+"/course/internal/lab/cluster", imports, rows, variantVariable)
	runner, err := (&rebuild.Tree{Files: holdfast.Sources()}).Build(t.Context(), changed, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return runner
}

func requireFullService(t *testing.T, b *Build) {
	if r := grade(t, b, Service.Checks()); r.Score != FullMarks {
		f := r.StageFailure()
		t.Errorf("score %d: %s: %s\n%s\n%s", r.Score, f.Name, f.Reason, f.Detail, strings.Join(f.Steps, "\n"))
	}
}

func requireServiceFailure(t *testing.T, b *Build, v variant) {
	name, _, _ := strings.Cut(v.name, ":")
	check, err := Service.Check(name)
	if err != nil {
		t.Fatal(err)
	}
	r := grade(t, b, []Check{check}).Checks[0]
	if r.Verdict == Passed || v.unsafe && r.Verdict != Unsafe || len(r.Trace) == 0 {
		t.Errorf("seed %d: %s: %s", b.Seed, r.Verdict, r.Reason)
	} else if b.Seed == 0 {
		t.Logf("%s: %s", r.Run, r.Reason)
	}
}

func requireReport(t *testing.T, b *Build, c Check, pattern string) {
	r := grade(t, b, []Check{c}).Checks[0]
	text := fmt.Sprintln(r.Verdict, r.Reason, r.Detail, r.Stack, r.Output)
	if !regexp.MustCompile("(?s)^" + pattern).MatchString(text) {
		t.Errorf("the report doesn't match %s:\n%s", pattern, text)
	}
}

// startPythonService writes the skeleton if v is nil.
func startPythonService(t *testing.T, v *variant) *Workspace {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	w := &Workspace{Lab: Service, Dir: t.TempDir(), External: true}
	file, err := StartService(holdfast.Sources(), "python", w.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if v != nil {
		write(t, filepath.Join(w.Dir, file), editedSolution(t, pythonService, *v))
	}
	return w
}

func buildWorkspace(t *testing.T, w *Workspace) *Build {
	b, err := w.Build(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

func TestPythonServices(t *testing.T) {
	if !*matrix {
		t.Skip("takes a minute; run make labs")
	}
	t.Run("correct", func(t *testing.T) { requireFullService(t, buildWorkspace(t, startPythonService(t, &variant{}))) })
	for _, v := range pythonServiceMistakes {
		t.Run("wrong/"+v.name, func(t *testing.T) { requireServiceFailure(t, buildWorkspace(t, startPythonService(t, &v)), v) })
	}
}

func TestPythonServiceAccidents(t *testing.T) {
	if r := grade(t, buildWorkspace(t, startPythonService(t, nil)), Service.Checks()); r.Score != 0 || r.StageFailure().Verdict != Unwritten {
		t.Errorf("the skeleton scores %d: %+v", r.Score, r.StageFailure())
	}
	const line = `s["active"] = entry.time`
	for _, v := range []variant{
		edit("passed", line, line+"; self.apply = 0"),
		edit(`crashed Apply of n1's machine failed: ZeroDivisionError.*service.py", line \d+, in apply.*my note`, line, "print('my', 'note'); 1 / 0"),
		edit(`crashed Apply of n1's machine failed: SystemExit.*line \d+, in apply`, line, "raise SystemExit"),
		edit(`crashed Apply of n1's machine failed: TypeError: the result is of type dict`, line, "return s"),
		edit(`crashed Begin of client c1 failed: TypeError: the request is of type dict.*in begin.*in transmit`, "json.dumps(self.pending)", "self.pending"),
		edit(`crashed Begin of client c1 sent a request to member 0`, "self.member = 1", "self.member = 0"),
	} {
		requireReport(t, buildWorkspace(t, startPythonService(t, &v)), Service.Checks()[0], v.name)
	}
}

func TestServiceOnOwnRaftInPython(t *testing.T) {
	for _, v := range []variant{
		edit("passed"),
		edit(`crashed Propose of n\d's Raft failed: .*ZeroDivisionError`, "def propose(self, command):\n", "def propose(self, command):\n        1 / (command == '')\n"),
	} {
		w := startPythonService(t, &variant{})
		if err := w.UseRaft(buildProgram(t, "python", &v).Dir); err != nil {
			t.Fatal(err)
		}
		check, _ := Service.Check("large-snapshots")
		requireReport(t, buildWorkspace(t, w), check, v.name)
	}
}

func TestPythonRaftAccidents(t *testing.T) {
	const tick = "def tick(self):\n"
	const nested = tick + `        print("line\n" * 30)
        def outer(): middle()
        def middle(): inner()
        def inner(): [deep() for _ in "x"]
        def deep(): 1 / 0
        outer()
`
	for _, v := range []variant{
		edit(`crashed .*the call "tick".*in tick.*in outer.*in middle.*in inner.*ZeroDivisionError`, tick, nested),
		edit(`crashed .*the call "tick".*line \d+, in tick`, tick, tick+"        raise SystemExit\n"),
		edit(`crashed .*Node.view or in its result`, "def view(self):\n", "def view(self):\n        return None\n"),
	} {
		requireReport(t, buildProgram(t, "python", &v), Raft.Checks()[0], v.name)
	}
}
