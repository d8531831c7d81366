package lab

import (
	"context"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/course/internal/lab/cluster"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

// Service is the lab in which the student writes the client and the state machine of package service.
var Service = &Lab{
	Name: "service", Topic: "above the log", Level: 3, Title: "Exactly-once requests on a replicated log", Package: "myservice",
	Functions: []string{"NewClient", "Client.Begin", "Client.Receive", "Client.Refused", "Client.Timeout",
		"NewMachine", "Machine.Apply", "Machine.Snapshot", "Machine.Restore", "Machine.Query"},
	Stages:  stageNames(serviceChecks()),
	imports: []string{servicePackage}, link: serviceLink,
	unlinked: `package myservice lacks the function NewClient or NewMachine, or a function has another signature; declare both functions as "holdfast lab start" does`,
}

const (
	servicePackage = "course/service"
	serviceLink    = `package main

import (
	"` + checkout.ModulePath + `/course/internal/lab/cluster"
	"` + checkout.ModulePath + `/myservice"
)

func init() { service = cluster.Linked(myservice.NewClient, myservice.NewMachine) }
`
	// ownRaftLinkFile replaces linkFile for a Raft that runs beneath a service.
	ownRaftLinkFile = "course/internal/runner/link_of_raft.go"
)

func serviceChecks() (list []Check) {
	for _, s := range cluster.Stages {
		for _, c := range s.Checks {
			list = append(list, Check{Name: c.Name, About: c.About, Stage: s.Name})
		}
	}
	return list
}

// serviceMethods matches the names of package service that are written differently in other languages.
var serviceMethods = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile("`(Begin|Receive|Refused|Timeout|Send|Query|SetTimer|Now|Finish|FinishUnknown|Apply|Snapshot|Restore|Index|Time|ID|Members)`")
})

func serviceHandout(language string) string {
	text := embedded("handouts/lab-service.md")
	start := "Start from the empty methods in `" + Service.File() + "`. `course/service/service.go` has the interface.\n" +
		"The grader reads the Go files in `myservice`, which may import only that package and the standard library."
	limit := "20 s of CPU time"
	if language != "go" {
		start = "Write a program that follows `" + SpecificationFile + "`, and say in `protocol.json` how to build and run the program."
		limit = "10 minutes of CPU time"
		names := strings.NewReplacer("SetTimer", "set_timer", "FinishUnknown", "finish_unknown")
		text = serviceMethods().ReplaceAllStringFunc(text, func(name string) string { return strings.ToLower(names.Replace(name)) })
	}
	if language == "python" {
		start = "Start from the empty methods in `service.py`. `host.py` has the methods of a client's host, and talks to the grader."
	}
	var rows strings.Builder
	for _, s := range cluster.Stages {
		fmt.Fprintf(&rows, "| **%s** | |\n", s.Name)
		for _, c := range s.Checks {
			fmt.Fprintf(&rows, "| `%s` | %s |\n", c.Name, c.About)
		}
	}
	return strings.NewReplacer("{start}", start, "{time}", limit, "{checks}\n", rows.String()).Replace(text)
}

// serviceWorkspace returns the files of a workspace, and the name of the file to edit first.
func serviceWorkspace(sources fs.FS, language string) (files map[string][]byte, first string, err error) {
	files = map[string][]byte{HandoutFile: []byte(serviceHandout(language))}
	if files["LICENSE"], err = fs.ReadFile(sources, "LICENSE"); err != nil {
		return nil, "", err
	}
	first, run := external.ManifestFile, `"build": [], "run": ["./service"]`
	switch language {
	case "go":
		files[Service.File()] = []byte(embedded("handouts/empty-service.txt"))
		if files["go.mod"], err = bareModule(sources); err != nil {
			return nil, "", err
		}
		return files, Service.File(), addPackage(files, sources, servicePackage)
	case "python":
		first, run = "service.py", `"run": ["python3", "service.py"]`
		for _, name := range []string{first, "host.py"} {
			files[name] = []byte(embedded("skeletons/service-python/" + name))
		}
	}
	files[external.ManifestFile] = []byte(`{"lab": "service", ` + run + "}\n")
	files[SpecificationFile] = []byte(embedded("handouts/service-protocol.md"))
	return files, first, nil
}

// bareModule returns Holdfast's go.mod without its requirements.
func bareModule(sources fs.FS) ([]byte, error) {
	goMod, err := fs.ReadFile(sources, "go.mod")
	return fmt.Appendf(nil, "module %s\n\n%s\n", checkout.ModulePath, regexp.MustCompile(`(?m)^go \S+`).Find(goMod)), err
}

// StartService writes a workspace of the lab "service" for any language, and returns the file to edit first.
func StartService(sources fs.FS, language, dir string) (file string, err error) {
	files, file, err := serviceWorkspace(sources, language)
	if err != nil {
		return "", err
	}
	return file, writeWorkspace(dir, files)
}

// UseRaft makes a service run on the solution of the lab "raft" in dir.
func (w *Workspace) UseRaft(dir string) error {
	if w.Lab != Service {
		return fmt.Errorf("lab %s doesn't run on another Raft; omit --raft, which is for the lab service", w.Lab.Name)
	}
	own, err := Open(dir)
	switch {
	case err != nil:
		return fmt.Errorf("--raft: %w", err)
	case own.Lab != Raft:
		return fmt.Errorf("--raft: %s is a workspace of the lab %s; name a workspace of the lab raft", dir, own.Lab.Name)
	case own.External != w.External:
		return fmt.Errorf("--raft: only one of %s and %s is in Go; write both in Go or neither, or omit --raft", w.Dir, dir)
	}
	w.OwnRaft = own
	return nil
}

// addOwnRaft adds the files of the student's Raft to those of the service.
func (w *Workspace) addOwnRaft(files map[string][]byte) error {
	own, err := w.OwnRaft.packageFiles()
	for name, text := range own {
		if name == linkFile {
			name = ownRaftLinkFile
		}
		files[name] = text
	}
	return err
}

func (b *Build) judgeService(ctx context.Context, c Check) (Result, error) {
	job := cluster.Job{Check: c.Name, Seed: b.Seed, External: b.External, OwnRaft: b.OwnRaft != nil, Trace: c.whole, Film: c.filmed}
	o, output, err := b.performService(ctx, job)
	r := Result{Name: c.Name, Stage: c.Stage, Verdict: o.Verdict, Invariant: o.Rule, Reason: o.Reason, Detail: o.Detail,
		Events: o.Events, Stack: b.stack(o.Stack), Run: o.Run, Steps: o.Steps, Trace: o.Trace, At: o.At, film: o.Film}
	if c.whole {
		r.Output = lastLinesOf(output, 200)
	} else if o.Verdict != Passed {
		r.Output = lastLines(output)
	}
	return r, err
}

// TraceService returns the whole trace of a check's failure, or else of its first run.
func (b *Build) TraceService(ctx context.Context, c Check) (Result, error) {
	c.whole = true
	return b.attempt(runlimit.WithBudget(ctx, b.budget(1)), c)
}

// FilmService returns that run for the explorer. The film is nil if the run has nothing to show.
func (b *Build) FilmService(ctx context.Context, c Check) (Result, *sim.Film, error) {
	c.filmed = true
	r, err := b.attempt(runlimit.WithBudget(ctx, b.budget(1)), c)
	return r, r.film, err
}

// performService does a job in a runner, or in this process for a program in another language.
func (b *Build) performService(ctx context.Context, job cluster.Job) (o cluster.Outcome, output string, err error) {
	if b.program == nil {
		output, err = b.Runner.Service(ctx, job, &o)
		return o, output, err
	}
	limited, cancel := context.WithTimeout(ctx, programCheckTime)
	defer cancel()
	raft := cluster.Reference
	if b.raftProgram != nil {
		raft = b.raftProgram.Protocol(limited)
	}
	d := b.program.Dialog(limited)
	defer d.Close()
	o, err = job.Perform(cluster.Remote(d), raft)
	return o, d.Stderr(), err
}
