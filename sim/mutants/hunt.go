package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

// patience is how long one seed may take before it counts as endless: a run
// that passes takes a fraction of a second.
const patience = 2 * time.Minute

// hunter builds mutants and runs the simulator or the tests on them.
type hunter struct {
	version
	root  string        // of the module
	seeds int           // to try at most
	limit time.Duration // for one mutant
	// compile only the packages that the mutant touches, and judge nothing.
	compile bool

	dir    string // holds the builds
	shared *build
	shares map[string]bool // the mutants in the shared build
	passed map[string]bool // the command lines that passed without a mutant
}

// prepare writes the shared build's sources.
func (h *hunter) prepare(list []mutant) error {
	files, ids, err := share(h.root, list)
	if err != nil {
		return err
	}
	h.shares, h.passed = ids, map[string]bool{}
	h.shared, err = newBuild(h.root, h.dir, files)
	return err
}

// hunt judges one mutant; last is its previous result, if any. An error means that the
// mutant could not be judged.
func (h *hunter) hunt(m *mutant, last outcome) (o outcome, err error) {
	o = outcome{Mutant: m.id, Name: m.name, Harmless: m.harmless, Waits: m.waits, Faults: m.faults, Change: m.print(), Code: h.code, Commit: h.commit}
	files, err := m.apply(h.root)
	if err != nil || o.unjudged() {
		return o, err
	}
	b := h.shared
	if !h.shares[m.id] || h.compile {
		if b, err = newBuild(h.root, h.dir, files); err != nil {
			return o, err
		}
		defer os.RemoveAll(b.dir)
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), h.limit)
	defer cancel()
	switch {
	case h.compile:
		err = b.compile("build", m.packages()...)
	case m.tests != "":
		err = h.runTests(ctx, b, m, &o)
	default:
		err = h.simulate(ctx, b, m, last, &o)
	}
	o.Seconds = time.Since(began).Seconds()
	if err != nil {
		return o, fmt.Errorf("mutant %s (%s): %w", m.id, m.name, err)
	}
	return o, nil
}

// control repeats a run that failed, without the mutant. A failure that the original has too
// is no kill.
func (h *hunter) control(pkg string, args ...string) error {
	line := pkg + " " + strings.Join(args, " ")
	if h.passed[line] {
		return nil
	}
	if out, err := h.shared.run(context.Background(), "", pkg, args...); err != nil {
		return fmt.Errorf("%s fails without the mutant too; fix that first: %w\n%s", line, err, out)
	}
	h.passed[line] = true
	return nil
}

// simulate runs seeds 1, 2, … until one fails. If the mutant needed many seeds before, the
// seed that killed it goes first: a seed keeps its settings and faults when the code changes.
func (h *hunter) simulate(ctx context.Context, b *build, m *mutant, last outcome, o *outcome) (err error) {
	if last.KilledBy != "" && last.Faults == m.faults && sampleNeeded < last.Seeds && last.Seeds <= h.seeds {
		err = runSeeds(ctx, b, m, last.Seeds, last.Seeds, o)
	}
	if err == nil && o.KilledBy == "" {
		err = runSeeds(ctx, b, m, 1, h.seeds, o)
	}
	if err != nil || o.KilledBy == "" {
		return err
	}
	return h.control(seedsPackage, m.seedsArguments(o.Seeds, o.Seeds)...)
}

func (m *mutant) seedsArguments(first, last int) []string {
	args := []string{fmt.Sprint(first), fmt.Sprint(last), patience.String()}
	if m.faults != "" {
		args = append(args, m.faults)
	}
	return args
}

// runSeeds leaves the last seed that it ran in o.Seeds.
func runSeeds(ctx context.Context, b *build, m *mutant, first, last int, o *outcome) error {
	o.Seeds = first - 1
	out, err := b.run(ctx, m.id, seedsPackage, m.seedsArguments(first, last)...)
	if unreadable := readVerdicts(out, o); unreadable != nil {
		return unreadable
	}
	var exit *exec.ExitError
	switch {
	case o.KilledBy != "" || err == nil:
		return nil
	case ctx.Err() != nil:
		return nil // slow, but nothing was noticed: it survived so many seeds
	case errors.As(err, &exit):
		o.Seeds++
		o.KilledBy, o.Verdict = "the end of the process: "+firstLine(exit.Stderr), "crashed"
		return nil
	}
	return err
}

func firstLine(b []byte) string {
	line, _, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	return line
}

// readVerdicts counts the seeds that passed and finds the one that failed. A
// last line that was cut off is a run that was ended.
func readVerdicts(out []byte, o *outcome) error {
	lines := bufio.NewScanner(bytes.NewReader(out))
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var row struct{ Verdict, Check string }
		if err := json.Unmarshal(lines.Bytes(), &row); err != nil {
			return nil
		}
		o.Seeds++
		if row.Verdict != "passed" {
			o.KilledBy, o.Verdict = row.Check, row.Verdict
			return nil
		}
	}
	return lines.Err()
}

var failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)

// runTests runs a package's own tests on the mutant. A timeout is an error, not a kill.
func (h *hunter) runTests(ctx context.Context, b *build, m *mutant, o *outcome) error {
	o.Verdict = "test"
	pattern := m.run
	out, err := b.run(ctx, m.id, m.tests, "-test.v", "-test.failfast", "-test.run", pattern)
	var exit *exec.ExitError
	switch found := failedTest.FindSubmatch(out); {
	case err == nil && !bytes.Contains(out, []byte("--- PASS")):
		return fmt.Errorf("no test of %s matches %q; correct the mutant's row", m.tests, pattern)
	case err == nil:
		return nil
	case found != nil:
		o.KilledBy, pattern = string(found[1]), cmp.Or(pattern, "^"+string(found[1])+"$")
	case errors.As(err, &exit) && bytes.Contains(exit.Stderr, []byte("panic:")):
		o.KilledBy = "a panic"
	default:
		return fmt.Errorf("tests of %s: %w\n%s", m.tests, cmp.Or(ctx.Err(), err), out)
	}
	o.KilledBy += " of " + m.tests
	return h.control(m.tests, "-test.timeout", h.limit.String(), "-test.run", pattern)
}
