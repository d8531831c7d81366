package applications

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/test/clients"
)

// library is a client library with its program. Installation also checks the program's types.
type library struct {
	clients.Program
	uses    []string
	rival   string   // the library with the same queue of keys; "" if the library's lock polls
	command []string // nil for Go, whose program runs in this process
	dir     string   // of the installed program
}

var allUses = []string{configuration, reload, discovery, lock, election, tasks}

var libraries = []*library{{
	Program: clients.Program{Name: "go"}, uses: allUses, rival: "jetcd",
}, {
	Program: clients.Jetcd("jetcd", "Application.java"), uses: allUses, rival: "go",
	command: []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", ".:lib/*", "Application"},
}, {
	Program: clients.Program{
		Name: "python", Needs: []string{"python3"}, Files: []string{"python/requirements.txt", "python/application.py"},
		Install: [][]string{
			{"python3", "-m", "venv", "venv"},
			{"venv/bin/pip", "install", "--quiet", "--no-compile", "-r", "requirements.txt"},
			{"venv/bin/mypy", "--strict", "--ignore-missing-imports", "application.py"},
		},
	},
	uses: []string{configuration, lock}, command: []string{"venv/bin/python", "application.py"},
}, {
	Program: clients.Program{
		Name: "node", Needs: []string{"node", "npm"}, Files: []string{"node/package.json", "node/package-lock.json", "node/application.js"},
		Install: [][]string{{"npm", "ci", "--no-audit", "--no-fund", "--silent"}, {"npm", "run", "check"}},
	},
	uses: []string{configuration, lock}, command: []string{"node", "application.js"},
}}

// selectLibraries returns Go's library and the libraries of a comma-separated list.
func selectLibraries(list string) ([]*library, error) {
	selected := []*library{libraries[0]}
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(libraries, func(l *library) bool { return l.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown library %q; use go, jetcd, python or node", name)
		}
		if !slices.Contains(selected, libraries[i]) {
			selected = append(selected, libraries[i])
		}
	}
	return selected, nil
}

func install(ctx context.Context, selected []*library) error {
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	for _, l := range selected {
		if l.command == nil {
			continue
		}
		fmt.Fprintln(os.Stderr, "preparing", l.Name)
		if l.dir, err = l.Installed(ctx, filepath.Join(root, "test", "applications", "testdata")); err != nil {
			return fmt.Errorf("%w; install the missing part, or select other libraries with -libraries", err)
		}
	}
	return nil
}

// launch starts a library's program, and returns the function that sends a command. The program's arguments are the
// password and the directory of certificates; either may be empty. The program ends with the trial's context.
func (t *trial) launch(l *library) (tell func(command string)) {
	if l.command == nil {
		return newGoProgram(t.Context, t.password, t.tls, t.receive).obey
	}
	cmd := exec.CommandContext(t.Context, l.command[0], slices.Concat(l.command[1:], []string{t.password, t.certificates})...)
	cmd.Dir, cmd.Stderr = l.dir, t.log
	commands, err := cmd.StdinPipe()
	t.Must("start "+l.Name, err)
	reports, err := cmd.StdoutPipe()
	t.Must("start "+l.Name, err)
	t.Must("start "+l.Name, cmd.Start())
	t.background.Go(func() {
		for lines := bufio.NewScanner(reports); lines.Scan(); {
			t.receive(lines.Text())
		}
		err := cmd.Wait()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.broken = fmt.Errorf("the program for %s exited (%v); save its output with -logs", l.Name, err)
	})
	return func(command string) {
		_, err := fmt.Fprintln(commands, command)
		t.Must("send a command to "+l.Name, err)
	}
}
