package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
)

// This file has the lab "raft" in other languages than Go.

// SpecificationFile is the name of the specification of the JSON lines in a workspace.
const SpecificationFile = "SPECIFICATION.md"

// language describes a workspace. A language has a skeleton if skeletons/ has a directory with its name.
type language struct{ file, manifest string }

var languages = map[string]language{
	"python":     {"raft.py", `{"run": ["python3", "raft.py"]}`},
	"javascript": {"raft.mjs", `{"run": ["node", "raft.mjs"]}`},
	"java":       {external.ManifestFile, `{"build": ["javac", "-d", "classes", "Raft.java"], "run": ["java", "-cp", "classes", "Raft"]}`},
	"rust":       {external.ManifestFile, `{"build": ["rustc", "--edition", "2021", "-O", "raft.rs"], "run": ["./raft"]}`},
	"c":          {external.ManifestFile, `{"build": ["cc", "-O2", "-o", "raft", "raft.c"], "run": ["./raft"]}`},
}

// StartProgram writes a workspace of the lab "raft" for any language, and returns the file to edit first.
func StartProgram(sources fs.FS, name, dir string) (file string, err error) {
	files, start := map[string][]byte{}, "Implement Raft as a program in the language of your choice, and say in `protocol.json` how to build and run the program. "+
		"The build may be any command, such as Cargo or Maven with a JSON library."
	l, known := languages[name]
	if !known {
		l = language{external.ManifestFile, `{"build": [], "run": ["./raft"]}`}
	}
	if l.file != external.ManifestFile {
		start = fmt.Sprintf("Implement Raft, starting from the empty methods in `%s`. The file `host%s` exchanges the JSON lines for you.", l.file, strings.TrimPrefix(l.file, "raft"))
		entries, _ := fs.ReadDir(texts, "skeletons/"+name) // the directory is embedded
		for _, e := range entries {
			files[e.Name()] = []byte(embedded("skeletons/" + name + "/" + e.Name()))
		}
	}
	files[external.ManifestFile] = []byte(l.manifest + "\n")
	if files[SpecificationFile], err = fs.ReadFile(sources, "docs/lab/external.md"); err != nil {
		return "", err
	}
	if files["scenarios/README.md"], err = fs.ReadFile(sources, "sim/scenarios/README.md"); err != nil {
		return "", err
	}
	files[HandoutFile] = []byte(programHandout(start))
	addStageScenarios(files)
	return l.file, writeWorkspace(dir, files)
}

const programReplay = `holdfast lab trace . NAME --calls calls.jsonl
python3 raft.py --replay calls.jsonl --break 57        # enters pdb before call 57
node inspect raft.mjs --replay calls.jsonl --break 57
gdb -ex 'run < calls.jsonl' ./raft                     # any program can read the file on stdin
` + "```"

// programHandout translates the handout from the terms of package consensus into those of the specification.
func programHandout(start string) string {
	text := raftHandout()
	for pattern, replacement := range map[string]string{
		"Implement Raft in the directory .*?\\.go`\\.":                start,
		"Read the interface first: .*?consensus`\\.":                  "Read the interface first: `" + SpecificationFile + "`.",
		"holdfast lab trace \\. NAME --calls .*?outside functions\\.": programReplay,
		"go vet .*?\n":                                   "",
		"In Holdfast's repository, `sim/":                "To try random runs or a search of your own, see `holdfast sim --help` for `--protocol DIR`. `",
		"The grader reads the Go files .*?consensus`\\.": "The grader builds and runs your program as `protocol.json` says. " + stage.ExternalBudgets,
	} {
		text = regexp.MustCompile("(?s)"+strings.ReplaceAll(pattern, " ", `\s`)).ReplaceAllLiteralString(text, replacement)
	}
	return strings.NewReplacer(
		"`Host.Send` takes a value of any type of yours, copies the value, and returns.", "The effect `send` takes any JSON object with a `type`.",
		"`Host.Write` returns a number at once", "The effect `write` has a number", "`Host.Rand`", "the call's `random`",
		"`Host.Apply`", "`apply`", "`Host.Replace`", "`replace`", "`Host.Restore`", "`restore`", "calls `Host.ServeRead`", "serves the read with `serve_read`",
		"Host.Logf", "stderr", "`View`", "The view", "`Config`", "`config`", "`Start`", "`start`", "`Tick`", "`tick`", "`Synced`", "`synced`",
		"`Campaign`", "`campaign`", "`Snapshot`", "`snapshot`", "`Read`", "`read`", "goroutine", "thread", "order of a map", "order of a hash table",
		"without a panic", "without a crash", "the code panicked, misused the host", "the program ended, wrote invalid output, misused the host",
		"; the process ended, for example with a stack overflow", "", "`crashed`, `exited`", "`crashed`",
	).Replace(text)
}

func (w *Workspace) buildProgram(ctx context.Context) (*Build, error) {
	program, err := w.openProgram(ctx)
	if err != nil {
		return nil, err
	}
	b := &Build{Workspace: w, program: program}
	if w.OwnRaft == nil {
		return b, nil
	}
	if b.raftProgram, err = w.OwnRaft.openProgram(ctx); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

func (w *Workspace) openProgram(ctx context.Context) (*external.Program, error) {
	program, err := external.Open(ctx, w.Dir)
	if invalid := new(external.InvalidError); errors.As(err, &invalid) {
		return nil, &CompileError{invalid.Text}
	}
	return program, err
}

// Protocol returns the student's program, if the workspace is External.
func (b *Build) Protocol(ctx context.Context) consensus.Protocol {
	return stage.Graded(b.program.Protocol(ctx))
}

// programCheckTime is real time. It only ends a program that sleeps in every call, and so never uses up its CPU time.
const programCheckTime = 3 * time.Hour

// perform does a job in a runner, or in this process for a program in another language. It returns the runner's output.
func (b *Build) perform(ctx context.Context, job stage.Job, o *stage.Outcome) (output string, err error) {
	if b.program == nil {
		return b.Runner.Stage(ctx, job, o)
	}
	tooSlow := fmt.Errorf("the check did not finish within %v", programCheckTime)
	limited, cancel := context.WithTimeoutCause(ctx, programCheckTime, tooSlow)
	defer cancel()
	*o, err = job.Perform(b.Protocol(limited))
	if limited.Err() != nil {
		*o = stage.Outcome{Feedback: stage.Feedback{Verdict: Limit, Reason: tooSlow.Error()}}
		return "", ctx.Err()
	}
	return "", err
}
