package lab

import (
	"fmt"
	"io/fs"
	"os"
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

const goStore, pythonStore = "testdata/logstore/lab_store.go", "testdata/pythonstore/store.py"

func editedSolution(t *testing.T, file string, v variant) []byte {
	text, err := os.ReadFile(file)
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
	return []byte(code)
}

func TestStoreEditsApply(t *testing.T) {
	for _, v := range slices.Concat(storeDesigns, storeMistakes) {
		editedSolution(t, goStore, v)
	}
	for _, v := range pythonStoreMistakes {
		editedSolution(t, pythonStore, v)
	}
}

func TestStoreWorkspaces(t *testing.T) {
	for _, language := range []string{"go", "python", "zig"} {
		dir := t.TempDir()
		if _, err := StartStore(holdfast.Sources(), language, dir); err != nil {
			t.Fatal(err)
		}
		if w, err := Open(dir); err != nil || w.Lab != Store || w.External == (language == "go") {
			t.Errorf("%s: got %+v, %v", language, w, err)
		}
		handout := storeHandout(language)
		links := regexp.MustCompile(`Holdfast's answer: .*\((.*)\)\.\n\n## `).FindAllStringSubmatch(handout, -1)
		if len(links) != len(Store.Stages) || strings.Contains(handout, "{") {
			t.Errorf("%s: the handout has a placeholder, or only %d stages end with a link", language, len(links))
		}
		for _, link := range links {
			if _, err := os.Stat(filepath.Join(dir, link[1])); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestMisnamedStoreOrOtherSolution(t *testing.T) {
	for name, l := range map[string]*Lab{"lab_store (1).go": Store, "solution.go": Raft, "lab_" + Labs[1].Name + ".go.txt": Labs[1]} {
		dir := t.TempDir()
		if err := create(filepath.Join(dir, l.Package, name), nil); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(dir); err == nil || !strings.Contains(err.Error(), l.File()) {
			t.Errorf("%s: got %v, want an error that names %s", name, err, l.File())
		}
	}
}

func TestBinaryHasNoStoreSolution(t *testing.T) {
	for _, files := range []fs.FS{holdfast.Sources(), texts} {
		err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
			if text, _ := fs.ReadFile(files, name); strings.Contains(string(text), logIsLong) || strings.Contains(string(text), "def write_root") {
				t.Errorf("the binary embeds a solution as %s; keep solutions in testdata", name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestGoStores links all solutions into one runner, in which variantVariable selects the solution.
func TestGoStores(t *testing.T) {
	if !*matrix {
		t.Skip("takes minutes; run make labs")
	}
	changed, imports, rows := map[string][]byte{linkFile: []byte(storeLink)}, "", ""
	for i, v := range slices.Concat(storeDesigns, storeMistakes) {
		changed[fmt.Sprintf("solutions/s%d/%s", i, Store.File())] = editedSolution(t, goStore, v)
		imports += fmt.Sprintf("import s%d \"%s/solutions/s%[1]d/mystore\"\n", i, checkout.ModulePath)
		rows += fmt.Sprintf("%q: s%d.Open,\n", v.name, i)
	}
	changed[Store.File()] = fmt.Appendf(nil, "package mystore\nimport \"os\"\nimport %q\n%svar Open = map[string]engine.Open{\n%s}[os.Getenv(%q)]\n",
		checkout.ModulePath+"/"+enginePackage, imports, rows, variantVariable)
	runner, err := (&rebuild.Tree{Files: holdfast.Sources()}).Build(t.Context(), changed, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	build := func(t *testing.T, v variant, seed uint32) *Build {
		t.Setenv(variantVariable, v.name)
		return &Build{Workspace: &Workspace{Lab: Store, Seed: seed}, Runner: runner}
	}
	for i, v := range storeDesigns {
		t.Run("correct/"+v.name, func(t *testing.T) { requireFullStore(t, build(t, v, uint32(i+1))) })
	}
	for _, v := range storeMistakes {
		t.Run("wrong/"+v.name, func(t *testing.T) {
			for seed := range uint32(*seedSets) {
				requireStoreFailure(t, build(t, v, seed), v)
			}
		})
	}
	if r := grade(t, build(t, globalStore, 0), Store.Checks()); r.Score != 0 {
		t.Errorf("a global variable scores %d", r.Score)
	}
}

func requireFullStore(t *testing.T, b *Build) {
	if r := grade(t, b, Store.Checks()); r.Score != FullMarks {
		t.Errorf("score %d: %+v", r.Score, r.StageFailure())
	}
}

func requireStoreFailure(t *testing.T, b *Build, v variant) {
	name, _, _ := strings.Cut(v.name, ":")
	check, err := Store.Check(name)
	if err != nil {
		t.Fatal(err)
	}
	r := grade(t, b, []Check{check}).Checks[0]
	if r.Verdict == Passed || v.unsafe && r.Verdict != Unsafe || r.Sequence == nil && r.Plot == nil {
		t.Errorf("seed %d: %s: %s", b.Seed, r.Verdict, r.Reason)
	} else if b.Seed == 0 {
		t.Logf("%d events: %s", r.Events, r.Reason)
	}
}

// buildPythonStore builds the skeleton if code is nil.
func buildPythonStore(t *testing.T, code []byte) *Build {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	w := &Workspace{Lab: Store, Dir: t.TempDir(), External: true}
	file, err := StartStore(holdfast.Sources(), "python", w.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if code != nil {
		write(t, filepath.Join(w.Dir, file), code)
	}
	b, err := w.Build(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return b
}

func TestPythonStores(t *testing.T) {
	if !*matrix {
		t.Skip("takes minutes; run make labs")
	}
	t.Run("correct", func(t *testing.T) {
		requireFullStore(t, buildPythonStore(t, editedSolution(t, pythonStore, variant{})))
	})
	for _, v := range pythonStoreMistakes {
		t.Run("wrong/"+v.name, func(t *testing.T) { requireStoreFailure(t, buildPythonStore(t, editedSolution(t, pythonStore, v)), v) })
	}
}

func TestPythonStoreAccidents(t *testing.T) {
	if r := grade(t, buildPythonStore(t, nil), Store.Checks()); r.Score != 0 || r.StageFailure().Verdict != Unwritten {
		t.Errorf("the skeleton scores %d: %+v", r.Score, r.StageFailure())
	}
	const line = "self.last += len(writes)"
	for _, c := range []struct{ code, verdict, want string }{
		{line, Passed, ""},
		{line + "; Store.__del__ = lambda old: old.root.close()", Passed, ""},
		{line + "; import host; assert host._bytes(host._operate('read', file=self.root._number, offset=1, size=9999)['data']) == self.root.read(1, 9999)", Passed, ""},
		{"print('my', 'note'); 1 / 0", crashed, `ZeroDivisionError(?s:.*)store.py", line \d+, in commit(?s:.*)my note`},
		{line + "; self.revision = 0", crashed, `crashed in the call "revision": TypeError(?s:.*)store\.revision\(\)`},
		{"self.disk.open('absent')", Unsafe, `Commit failed.*FileNotFoundError(?s:.*)store.py", line \d+, in commit`},
		{line + "; self.get = lambda key: self.get_at(key, self.last) if key != b'empty' else 1 / 0", crashed, `the call "get"(?s:.*)in <lambda>(?s:.*)Get\("empty"\) `},
		{"raise SystemExit", crashed, `ended .* the call "commit"\.`},
		{"while True: writes.append(b'x' * 10000 + bytes(1))", Limit, "128 MiB"},
	} {
		b := buildPythonStore(t, editedSolution(t, pythonStore, edit(c.code, line, c.code)))
		b.MemoryMiB = MemoryMiBMin
		r := grade(t, b, Store.Checks()[:1]).Checks[0]
		if text := fmt.Sprint(r.Reason, r.Detail, r.Output, r.Sequence); r.Verdict != c.verdict || !regexp.MustCompile(c.want).MatchString(text) {
			t.Errorf("%s: %s: %s", c.code, r.Verdict, text)
		}
	}
}
