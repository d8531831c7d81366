package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// Build is the simulator, compiled with a student's file, or else a student's program in another language.
type Build struct {
	*Workspace
	Runner rebuild.Runner
	// Changed has the files that differ from the embedded sources.
	Changed map[string][]byte
	temp    string
	// program is nil for Go. Otherwise Runner is "".
	program *external.Program
	// raftProgram is the program of OwnRaft, or nil.
	raftProgram *external.Program
	// cause is the result of suspect.
	cause string
	// memory is locked for reading by a check with a share of the memory, and for writing by a check with all of it.
	memory sync.RWMutex
	// KeepCalls makes Replay return Result.Calls.
	KeepCalls bool
}

// CompileError has the compiler's messages about a student's file, with paths in the workspace, or the reason why a
// program in another language did not start.
type CompileError struct{ Messages string }

func (e *CompileError) Error() string { return "the code does not compile or start:\n" + e.Messages }

// limitsFile starts the watchdog before any initialization code of the student.
const limitsFile = "package %s\n\nimport _ \"" + checkout.ModulePath + "/sim/laboratory/runlimit\"\n"

// Build compiles the student's code with the embedded sources. It reads no other file of the workspace. A program in
// another language has its own build.
func (w *Workspace) Build(ctx context.Context, tree *rebuild.Tree) (*Build, error) {
	if w.External {
		return w.buildProgram(ctx)
	}
	if err := rebuild.NeedGo("a lab"); err != nil {
		return nil, err
	}
	changed, err := w.changedFiles(tree.Files)
	if err != nil {
		return nil, err
	}
	changed[w.Lab.Package+"/limits_of_lab.go"] = fmt.Appendf(nil, limitsFile, w.Lab.Package)
	b := &Build{Workspace: w, Changed: changed}
	if b.temp, err = os.MkdirTemp("", "holdfast-lab-"); err != nil {
		return nil, err
	}
	if b.Runner, err = tree.Build(ctx, changed, b.temp); err != nil {
		return nil, errors.Join(w.explain(err), b.Close())
	}
	if w.Lab == Raft {
		b.cause = w.suspect(changed)
	}
	return b, nil
}

func (w *Workspace) changedFiles(sources fs.FS) (map[string][]byte, error) {
	if w.Lab.Stages != nil {
		files, err := w.packageFiles()
		if err == nil && w.OwnRaft != nil {
			err = w.addOwnRaft(files)
		}
		return files, err
	}
	s, err := w.Lab.strip(sources)
	if err != nil {
		return nil, err
	}
	s.changed[w.Lab.File()], err = w.readCode(w.Lab.File())
	return s.changed, err
}

// readCode returns a file of the workspace as UTF-8.
func (w *Workspace) readCode(file string) ([]byte, error) {
	name := filepath.Join(w.Dir, file)
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	code, err := textfile.Decode(text)
	if err != nil {
		return nil, &CompileError{fmt.Sprintf("%s: %v", name, err)}
	}
	return []byte(code), nil
}

// Close removes the compiled simulator, or ends the processes of the student's program.
func (b *Build) Close() error {
	if b.program != nil {
		b.program.Close()
	}
	if b.raftProgram != nil {
		b.raftProgram.Close()
	}
	return os.RemoveAll(b.temp)
}

// explain tells the student's mistakes from failures of the go command, such as a module that can't be downloaded.
func (w *Workspace) explain(err error) error {
	var failed *rebuild.GoError
	if !errors.As(err, &failed) {
		return err
	}
	if strings.Contains(failed.Output, path.Base(linkFile)) {
		return &CompileError{w.Lab.unlinked}
	}
	if strings.Contains(failed.Output, path.Base(ownRaftLinkFile)) {
		return &CompileError{Raft.unlinked}
	}
	ofPackage := regexp.MustCompile(`(?m)^# ` + regexp.QuoteMeta(checkout.ModulePath) + `/(?s:.*)\.go:\d+`)
	if !ofPackage.MatchString(failed.Output) && !w.mentioned(failed.Output) && !strings.Contains(failed.Output, "import cycle") {
		return fmt.Errorf("%w\nThe first build downloads a few modules: check the network, GOPROXY and the version of Go", err)
	}
	var lines []string
	for line := range strings.SplitSeq(failed.Output, "\n") {
		if strings.HasPrefix(line, "# ") || strings.HasPrefix(line, "go: downloading") {
			continue
		}
		if place, rest := w.locate(line); place != "" {
			line = line[:len(line)-len(strings.TrimLeft(line, "\t"))] + place + rest
		}
		lines = append(lines, line)
	}
	if strings.Contains(failed.Output, ".succession undefined") {
		lines = append(lines, "The lab no longer asks for Holdfast's extensions of Raft. Delete the lines that use n.succession.")
	}
	return &CompileError{strings.Join(lines, "\n")}
}

var position = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:.*?[/\\\t])??(\w+)[/\\]([\w.-]+\.go:\d+)(.*)`) })

// locate translates the position that begins a line of a compiler message or stack trace into the workspace. place is
// empty unless the position is in the lab's package.
func (w *Workspace) locate(line string) (place, rest string) {
	m := position().FindStringSubmatch(line)
	if m != nil && w.OwnRaft != nil && m[1] == Raft.Package {
		return w.OwnRaft.locate(line)
	}
	if m == nil || m[1] != w.Lab.Package {
		return "", ""
	}
	return filepath.Join(w.Dir, m[1], m[2]), m[3]
}

// mentioned reports whether the output of the go command names a file of the student.
func (w *Workspace) mentioned(output string) bool {
	return strings.Contains(output, path.Base(w.Lab.File())) || w.Lab.Stages != nil && strings.Contains(filepath.ToSlash(output), w.Lab.Package+"/")
}
