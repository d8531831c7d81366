package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const (
	seedsPackage  = "./sim/mutants/seeds"
	serverPackage = "./cmd/holdfast"
	e2ePackage    = "./test/e2e"
)

// build is a set of changed files and the programs that were compiled with them.
type build struct {
	root, dir string
	overlay   string
	programs  map[string]program
}

type program struct {
	binary string
	err    error
}

// newBuild writes the files to a new directory under parent.
func newBuild(root, parent string, files map[string]string) (*build, error) {
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(root, dir, files)
	return &build{root: root, dir: dir, overlay: overlay, programs: map[string]program{}}, err
}

// compile runs a go subcommand with the changed files.
func (b *build) compile(subcommand string, args ...string) error {
	c := exec.Command("go", append([]string{subcommand, "-overlay", b.overlay, "-buildvcs=false", "-ldflags=-s -w"}, args...)...)
	c.Dir = b.root
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("the build does not compile: %v\n%s", err, out)
	}
	return nil
}

// program compiles a package's command or its tests, once. The error wraps no
// exec.ExitError, which would count as a kill.
func (b *build) program(pkg string, tests bool) program {
	key := fmt.Sprint(pkg, tests)
	p, ok := b.programs[key]
	if ok {
		return p
	}
	p.binary = filepath.Join(b.dir, fmt.Sprintf("program-%d", len(b.programs)))
	if tests {
		p.err = b.compile("test", "-c", "-vet=off", "-o", p.binary, pkg)
	} else {
		p.err = b.compile("build", "-o", p.binary, pkg)
	}
	b.programs[key] = p
	return p
}

// server writes a script that starts the server with one mutant active: the end-to-end tests
// pass none of their environment on.
func (b *build) server(id string) (string, error) {
	p := b.program(serverPackage, false)
	if p.err != nil {
		return "", p.err
	}
	name := filepath.Join(b.dir, "holdfast")
	return name, os.WriteFile(name, fmt.Appendf(nil, "#!/bin/sh\nexport %s=%s\nexec %q \"$@\"\n", mutantVariable, id, p.binary), 0o700)
}

// run runs a package's program with one mutant active, or with none if id is empty, and
// returns its standard output.
func (b *build) run(ctx context.Context, id, pkg string, args ...string) ([]byte, error) {
	p := b.program(pkg, pkg != seedsPackage)
	if p.err != nil {
		return nil, p.err
	}
	c := exec.CommandContext(ctx, p.binary, args...)
	c.Dir = filepath.Join(b.root, pkg)
	c.Env = append(c.Environ(), mutantVariable+"="+id, "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms")
	if pkg == e2ePackage {
		server, err := b.server(id)
		if err != nil {
			return nil, err
		}
		c.Env = append(c.Env, "HOLDFAST_BIN="+server)
	}
	return c.Output()
}
