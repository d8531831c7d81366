package lab

import (
	"context"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/lab/store"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

// Store is the lab in which the student writes a whole implementation of package engine.
var Store = &Lab{
	Name: "store", Topic: "all of storage", Level: 5, Title: "A storage engine that survives power cuts", Package: "mystore",
	Functions: []string{"Open", "Store.Commit", "Store.Revision", "Store.Get", "Store.GetAt", "Store.Compact"},
	Stages:    stageNames(storeChecks()),
	imports:   []string{enginePackage, "vfs"}, link: storeLink,
	unlinked: `package mystore has no function Open of type engine.Open; declare the function as "holdfast lab start" does`,
}

const (
	enginePackage = "course/engine"
	storeLink     = "package main\n\nimport \"" + checkout.ModulePath + "/mystore\"\n\nfunc init() { openStore = mystore.Open }\n"
)

func storeChecks() (list []Check) {
	for _, s := range store.Stages {
		for _, c := range s.Checks {
			list = append(list, Check{Name: c.Name, About: c.About, Stage: s.Name})
		}
	}
	return list
}

// answersDir has the files of Holdfast that the handout links to. The go command ignores a directory with this name.
const answersDir = "_holdfast/"

func storeHandout(language string) string {
	terms := []string{"{time}", "10 minutes of CPU time"}
	switch language {
	case "go":
		terms = []string{"{time}", "20 s of CPU time", "{start}", "Start from the empty methods in `mystore/lab_store.go`. `course/engine/engine.go` has the interface, and `vfs/vfs.go` the disk's methods.\n" +
			"The grader reads the Go files in `mystore`, which may import only those two packages and the standard library. Your own tests can use `vfs.Mem`."}
	case "python":
		terms = append(terms, "{start}", "Start from the empty methods in `store.py`. `host.py` has the disk's methods, and talks to the grader. To return an error, raise `StoreError`\n"+
			"or let an `OSError` pass; any other exception is a crash. Prefer `zlib.crc32`, `struct` and `bytes.find` to loops over single bytes.",
			"`Open`", "`__init__`", "`Commit`", "`commit`", "`Revision`", "`revision`", "`Get`", "`get`", "`GetAt`", "`get_at`", "`Compact`", "`compact`", "`Err", "`")
	default:
		terms = append(terms, "{start}", "Write a program that follows `"+SpecificationFile+"`, and say in `protocol.json` how to build and run the program.",
			"`ErrCompacted`", "`compacted`", "`ErrFuture`", "`future`")
	}
	var rows strings.Builder
	for _, s := range store.Stages {
		fmt.Fprintf(&rows, "| **%s** | |\n", s.Name)
		for _, c := range s.Checks {
			fmt.Fprintf(&rows, "| `%s` | %s |\n", c.Name, c.About)
		}
	}
	text := strings.Replace(embedded("handouts/lab-store.md"), "{checks}\n", rows.String(), 1)
	return strings.NewReplacer(append(terms, "../../../../", answersDir)...).Replace(text)
}

// storeWorkspace returns the files of a workspace, and the name of the file to edit first.
func storeWorkspace(sources fs.FS, language string) (files map[string][]byte, first string, err error) {
	handout := storeHandout(language)
	files = map[string][]byte{HandoutFile: []byte(handout)}
	copied := append(regexp.MustCompile(answersDir+`[^)]+`).FindAllString(handout, -1), "LICENSE")
	if language == "go" {
		copied = append(copied, "go.mod", "go.sum")
	}
	for _, name := range copied {
		if files[name], err = fs.ReadFile(sources, strings.TrimPrefix(name, answersDir)); err != nil {
			return nil, "", err
		}
	}
	first, run := external.ManifestFile, `"build": [], "run": ["./store"]`
	switch language {
	case "go":
		files[Store.File()] = []byte(embedded("handouts/empty-store.txt"))
		return files, Store.File(), addPackage(files, sources, enginePackage)
	case "python":
		first, run = "store.py", `"run": ["python3", "store.py"]`
		for _, name := range []string{first, "host.py"} {
			files[name] = []byte(embedded("skeletons/store-python/" + name))
		}
	}
	files[external.ManifestFile] = []byte(`{"lab": "store", ` + run + "}\n")
	files[SpecificationFile] = []byte(embedded("handouts/store-protocol.md"))
	return files, first, nil
}

// StartStore writes a workspace of the lab "store" for any language, and returns the file to edit first.
func StartStore(sources fs.FS, language, dir string) (file string, err error) {
	files, file, err := storeWorkspace(sources, language)
	if err != nil {
		return "", err
	}
	return file, writeWorkspace(dir, files)
}

// judgeStore runs a check. A second process shrinks a failure, so that a limit during shrinking can't change the verdict.
func (b *Build) judgeStore(ctx context.Context, c Check) (Result, error) {
	job := store.Job{Check: c.Name, Seed: b.Seed, Whole: c.whole}
	o, output, err := b.performStore(ctx, job)
	job.Shrink = true
	if err == nil && o.Shrinkable() {
		if short, printed, err := b.performStore(ctx, job); err == nil && short.Rule == o.Rule {
			o, output = short, printed
		}
	}
	r := Result{Name: c.Name, Stage: c.Stage, Verdict: o.Verdict, Invariant: o.Rule, Reason: o.Reason, Detail: o.Detail,
		Events: o.Events, Stack: b.stack(o.Stack), Sequence: o.Sequence, Plot: o.Plot}
	if c.whole {
		r.Output = lastLinesOf(output, 200)
	} else if o.Verdict != Passed {
		r.Output = lastLines(output)
	}
	return r, err
}

// TraceStore runs a check of the lab "store". If whole is set, the result has a longer sequence and more output.
func (b *Build) TraceStore(ctx context.Context, c Check, whole bool) (Result, error) {
	c.whole = whole
	return b.attempt(runlimit.WithBudget(ctx, b.budget(1)), c)
}

// performStore does a job in a runner, or in this process for a program in another language.
func (b *Build) performStore(ctx context.Context, job store.Job) (o store.Outcome, output string, err error) {
	if b.program == nil {
		output, err = b.Runner.Store(ctx, job, &o)
		return o, output, err
	}
	limited, cancel := context.WithTimeout(ctx, programCheckTime)
	defer cancel()
	d := b.program.Dialog(limited)
	defer d.Close()
	o, err = job.Perform(store.Remote(func(call string, fields map[string]any, r *store.Reply) error {
		return d.Exchange(call, fields, r, &r.Seq)
	}))
	if d.ExceededLimit() && !o.Shrinkable() {
		o.Verdict = Limit
	}
	return o, d.Stderr(), err
}
