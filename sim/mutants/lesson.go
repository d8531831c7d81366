package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// lesson describes mutants for `holdfast sim --bug`.
type lesson struct {
	known *results
	out   io.Writer
}

// refusal is an error about the choice of a mutant. It has its own exit code.
type refusal struct{ error }

const exitRefusal = 64

func refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// run lists the mutants, or shows one.
func (l *lesson) run(name string, reveal bool) error {
	if name == "list" {
		l.list(reveal)
		return nil
	}
	m, err := bugNamed(name)
	switch {
	case err != nil:
		return err
	case !reveal:
		return refuse("-bug %s needs -reveal, -faults or -build; to simulate the bug, run `holdfast sim --bug %[1]s`", name)
	}
	l.reveal(m)
	return nil
}

// faults prints the faults to which a search for the mutant is restricted, if any.
func (l *lesson) faults(name string) error {
	m, err := bugNamed(name)
	if err != nil {
		return err
	}
	if !m.simulated() {
		return refuse("the simulator does not detect bug %s; `--reveal` shows the edit", m.id)
	}
	_, err = io.WriteString(l.out, m.faults)
	return err
}

// bugNamed finds a mistake that can be built in.
func bugNamed(name string) (*mutant, error) {
	for i := range mutants {
		m := &mutants[i]
		if m.id == name && len(m.edits) == 0 {
			return nil, refuse("bug %s (%s) needs a feature that Holdfast doesn't have: %s", m.id, m.name, m.waits)
		} else if m.id == name {
			return m, nil
		}
	}
	return nil, refuse("unknown bug %q; `--bug list` lists the bugs", name)
}

// list prints the mistakes, with their names only if they are to be revealed.
func (l *lesson) list(reveal bool) {
	fmt.Fprintf(l.out, "%-5s %-16s %-44s %s\n", "bug", "package", "detected by", "seeds")
	for i := range mutants {
		m := &mutants[i]
		if !m.simulated() {
			continue
		}
		o := l.known.rows[m.id]
		seeds := ""
		if o.Seeds > 0 {
			seeds = fmt.Sprint(o.Seeds)
		}
		fmt.Fprintf(l.out, "%-5s %-16s %-44.44s %5s", m.id, m.area(), o.KilledBy, seeds)
		if reveal {
			fmt.Fprintf(l.out, "  %s", m.name)
		}
		fmt.Fprintln(l.out)
	}
}

// reveal prints the mutant's edits.
func (l *lesson) reveal(m *mutant) {
	fmt.Fprintf(l.out, "bug %s: %s\n", m.id, m.name)
	for _, e := range m.edits {
		fmt.Fprintf(l.out, "\n%s\n", e.file)
		fmt.Fprint(l.out, prefixed("-", e.old), prefixed("+", e.new))
	}
	if m.harmless != "" {
		fmt.Fprintf(l.out, "\nequivalent: %s\n", m.harmless)
	}
}

func prefixed(sign, text string) string {
	if text == "" {
		return ""
	}
	return sign + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+sign) + "\n"
}

// build compiles a program with the mistake in it; dir gets the changed sources.
func (m *mutant) build(root, dir, program, binary string) error {
	overlay, err := m.overlay(root, dir)
	if errors.Is(err, fs.ErrNotExist) && !m.simulated() { // the embedded sources have only the simulator's packages
		return refuse("bug %s is in %s, which the simulator does not run; `--reveal` shows the edit", m.id, m.area())
	}
	if err != nil {
		return err
	}
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, program)
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("bug %s does not build: %w\n%s", m.id, err, out)
	}
	return nil
}

// buildBug is the command that only builds.
func buildBug(root, name, program, binary string) error {
	m, err := bugNamed(name)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "holdfast-bug-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if binary, err = filepath.Abs(binary); err != nil {
		return err
	}
	return m.build(root, dir, program, binary)
}
