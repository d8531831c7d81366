// Command figures measures the figures of the manual, and writes them into its pages.
//
//	go run ./bench/figures                  measure each figure that is older than the Go code
//	go run ./bench/figures -only wal,fsync  the same for these figures
//	go run ./bench/figures -again           also measure the figures that are current
//	go run ./bench/figures -list            list the figures with their commits
//
// The table in figures.go has each figure's command, and the functions that turn the command's output into Markdown. A page
// is saved as soon as its figure is complete. The pages are the only state: each block names the commit of its figure, so an
// interrupted run resumes.
package main

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// workDir has the output and the plots of each figure's last run. All paths are relative to the root of the checkout.
const workDir = "bin/figures"

func main() {
	only := flag.String("only", "", "names of figures, separated by commas (default: all)")
	again := flag.Bool("again", false, "also measure the figures that were measured with the current Go code")
	list := flag.Bool("list", false, "list the figures with their commits, and measure nothing")
	flag.Parse()
	if err := run(*only, *again, *list); err != nil {
		fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(1)
	}
}

func run(only string, again, list bool) error {
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; select figures with -only", flag.Arg(0))
	}
	chosen, err := choose(only)
	if err != nil {
		return err
	}
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	if err := os.Chdir(root); err != nil {
		return err
	}
	if list {
		return printList(os.Stdout, chosen)
	}
	return measureAll(os.Stderr, chosen, again)
}

// choose returns the named figures in the order given, or all figures if names is empty.
func choose(names string) (chosen []figure, err error) {
	if names == "" {
		return figures, nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(figures, func(f figure) bool { return f.name == strings.TrimSpace(name) })
		if i < 0 {
			return nil, fmt.Errorf("unknown figure %q; make figures-list prints the names", name)
		}
		chosen = append(chosen, figures[i])
	}
	return chosen, nil
}

func printList(w io.Writer, list []figure) error {
	t := page.Table{Left: 6, Head: []string{"figure", "page", "takes", "needs", "commit", "Go code"}}
	for _, f := range list {
		commits, err := f.commits()
		if err != nil {
			return err
		}
		state := "changed"
		if len(commits) == 0 {
			commits, state = []string{"not recorded"}, ""
		} else if current(commits) {
			state = "current"
		}
		t.Rows = append(t.Rows, []string{f.name, f.page, f.takes, f.needs, strings.Join(commits, ", "), state})
	}
	_, err := io.WriteString(w, t.Text())
	return err
}

// measureAll measures the figures in turn. It continues after a failure, and returns the errors of all figures that failed.
func measureAll(log io.Writer, list []figure, again bool) error {
	if os.Getenv(proc.BinaryVariable) != "" {
		return fmt.Errorf("%s selects another server, but figures must describe this checkout; unset it", proc.BinaryVariable)
	}
	commit, err := codeCommit()
	if err != nil {
		return err
	}
	var failures []error
	for i, f := range list {
		say := func(format string, args ...any) {
			fmt.Fprintf(log, "figure %d of %d, %s: %s\n", i+1, len(list), f.name, fmt.Sprintf(format, args...))
		}
		commits, err := f.commits()
		if err != nil {
			return err
		}
		if !again && len(f.blocks) > 0 && current(commits) {
			say("already measured with this Go code")
			continue
		}
		say("measuring; this takes about %s", f.takes)
		began := time.Now()
		if err := f.measure(log, commit); err != nil {
			say("FAILED: %v", err)
			failures = append(failures, fmt.Errorf("%s failed: %w; see the messages above and %s", f.name, err, f.outputFile()))
			continue
		}
		say("saved %s after %v", f.page, time.Since(began).Round(time.Second))
	}
	return errors.Join(failures...)
}

func (f figure) outputFile() string { return filepath.Join(workDir, f.name, "output") }

// measure runs the figure's command, and saves its plots and blocks. It changes no page or plot unless the command succeeds
// and its output is complete.
func (f figure) measure(log io.Writer, commit string) error {
	text, err := f.execute(log)
	if err != nil || len(f.blocks) == 0 {
		return err
	}
	if !current([]string{commit}) {
		return errors.New("the Go code changed during the run")
	}
	bodies, err := f.render(text)
	if err != nil {
		return err
	}
	plots := map[string][]byte{}
	for name, source := range f.plots {
		if plots[name], err = os.ReadFile(filepath.Join(workDir, f.name, source)); err != nil {
			return err
		}
	}
	updated, err := f.updatedPage(bodies, fmt.Sprintf("Measured at commit %s on %s.", commit, f.machine()))
	if err != nil {
		return err
	}
	for name, svg := range plots {
		if err := replaceFile(filepath.Join("docs/plots", name), svg); err != nil {
			return err
		}
	}
	return replaceFile(f.page, []byte(updated)) // last, because the stamp marks the figure as complete
}

// execute runs the figure's command with an empty directory in $OUT, and returns its standard output.
func (f figure) execute(log io.Writer) (string, error) {
	dir := filepath.Join(workDir, f.name)
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return "", err
	}
	var out bytes.Buffer
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", f.command)
	cmd.Env = append(os.Environ(), "OUT="+dir)
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	if !strings.Contains(f.command, "-o json") { // text output may include the command's progress
		cmd.Stdout = io.MultiWriter(&out, log)
	}
	err := cmd.Run()
	return out.String(), errors.Join(err, os.WriteFile(f.outputFile(), out.Bytes(), 0o644))
}

// machine describes this machine, with the file system if the figure depends on a disk.
func (f figure) machine() string {
	m := harness.Describe(f.disk, "")
	text := fmt.Sprintf("%s, %d cores, %s", cmp.Or(m.CPU, "an unknown CPU"), m.Cores, m.System)
	if f.disk != "" && m.FileSystem != "" {
		text += ", " + m.FileSystem
	}
	return text + ", " + runtime.Version()
}

// git runs a Git command that is restricted to the Go code. Pages don't count, so that a run can resume after it has
// written some.
func git(args ...string) (string, error) {
	out, err := exec.Command("git", append(args, "--", "*.go", "*go.mod")...).Output()
	return strings.TrimSpace(string(out)), err
}

// codeCommit returns the last commit that changed Go code, as make results does.
func codeCommit() (string, error) {
	commit, err := git("log", "-1", "--format=%h")
	if err != nil {
		return "", fmt.Errorf("git log: %w; figures must name a commit, so measure them in a Git clone", err)
	}
	if !current([]string{commit}) {
		return "", errors.New("the Go code has uncommitted changes, but figures must name a commit; commit them first")
	}
	return commit, nil
}

// current reports whether there are commits, and each has the same Go code as the working tree.
func current(commits []string) bool {
	for _, commit := range commits {
		if _, err := git("diff", "--quiet", commit); err != nil {
			return false
		}
	}
	untracked, err := git("ls-files", "--others", "--exclude-standard")
	return len(commits) > 0 && err == nil && untracked == ""
}
