package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

const (
	resultsFile = "sim/mutants/results.ndjson"
	readmeFile  = "sim/mutants/README.md"
)

// settings are the command's flags.
type settings struct {
	seeds   int
	only    string
	json    bool
	compile bool // see only whether each still does
	limit   time.Duration
	results string
	again   bool
	readme  bool
	quick   bool
	sample  time.Duration
	bug     string
	reveal  bool
	faults  bool
	build   string
	target  string
}

func (s *settings) register(fs *flag.FlagSet) {
	fs.IntVar(&s.seeds, "seeds", 1000, "maximum number of seeds per mutant")
	fs.StringVar(&s.only, "only", "", "comma-separated IDs of the mutants to run")
	fs.BoolVar(&s.json, "json", false, "print one JSON object per line")
	fs.BoolVar(&s.compile, "compile", false, "only check that each mutant compiles")
	fs.DurationVar(&s.limit, "limit", 30*time.Minute, "time limit per mutant")
	fs.StringVar(&s.results, "results", resultsFile, "results file, relative to the module; mutants with a result for this code are skipped (\"\": none)")
	fs.BoolVar(&s.again, "again", false, "also run mutants that already have a result")
	fs.BoolVar(&s.readme, "readme", false, "only generate sim/mutants/README.md from the results, which must all come from one commit")
	fs.BoolVar(&s.quick, "quick", false, "run one quickly killed mutant for each check; results are read, not written")
	fs.DurationVar(&s.sample, "sample", 0, "run quickly killed mutants for about this long; results are read, not written")
	fs.StringVar(&s.bug, "bug", "", "the mutant for -reveal, -faults or -build (list: print all mutants)")
	fs.BoolVar(&s.reveal, "reveal", false, "with -bug: print the edit")
	fs.BoolVar(&s.faults, "faults", false, "with -bug: print the faults to which its simulation is restricted")
	fs.StringVar(&s.build, "build", "", "with -bug: build Holdfast with the mutant, into this file")
	fs.StringVar(&s.target, "package", "./cmd/holdfast", "with -build: the package to build")
}

func main() {
	var s settings
	s.register(flag.CommandLine)
	flag.Parse()
	err := s.run(os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		if errors.As(err, new(refusal)) {
			os.Exit(exitRefusal)
		}
		os.Exit(1)
	}
}

func (s *settings) run(w io.Writer) error {
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	name := s.results
	if name != "" && !filepath.IsAbs(name) {
		name = filepath.Join(root, name)
	}
	known, err := readResults(name)
	if err != nil {
		return err
	}
	switch {
	case s.build != "":
		return buildBug(root, s.bug, s.target, s.build)
	case s.faults:
		return (&lesson{out: w}).faults(s.bug)
	case s.bug != "":
		return (&lesson{known: known, out: w}).run(s.bug, s.reveal)
	case s.readme:
		text, err := readme(mutants, known)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(root, readmeFile), text, 0o644)
	}
	return s.measure(w, root, known)
}

// measure runs a sample or a campaign.
func (s *settings) measure(w io.Writer, root string, known *results) (err error) {
	h := hunter{root: root, seeds: s.seeds, limit: s.limit, compile: s.compile}
	if h.version, err = versionOf(root); err != nil {
		return err
	}
	sampled := s.quick || s.sample > 0
	if h.commit == "" && s.only == "" && !sampled && !s.compile {
		fmt.Fprintln(os.Stderr, "mutants: the tree is not a clean commit, so -readme will refuse these results; commit, then run again")
	}
	if h.dir, err = os.MkdirTemp("", "holdfast-mutants-"); err != nil {
		return err
	}
	defer os.RemoveAll(h.dir)
	if err := h.prepare(mutants); err != nil { // always all mutants, so that the build cache serves the next command
		return err
	}
	if sampled {
		return h.sample(w, known, s.sample)
	}
	return s.campaign(w, &h, known)
}

// campaign judges the chosen mutants, one at a time. A mutant that can't be
// judged doesn't keep the others from it.
func (s *settings) campaign(w io.Writer, h *hunter, known *results) error {
	list, err := choose(mutants, s.only)
	if err != nil {
		return err
	}
	if !s.json && !s.compile {
		heading(w)
	}
	var outcomes []outcome
	var errs []error
	for i := range list {
		o, err := s.judge(h, &list[i], known)
		if errors.Is(err, errTreeChanged) {
			return err
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if s.compile {
			continue
		}
		row(w, &o, s.json)
		outcomes = append(outcomes, o)
		if o.survived() {
			errs = append(errs, fmt.Errorf("mutant %s (%s) survived %d seeds", o.Mutant, o.Name, o.Seeds))
		}
	}
	if s.compile {
		return errors.Join(errs...)
	}
	if !s.json {
		summary(w, outcomes)
	}
	return errors.Join(append(errs, known.tidy(mutants))...)
}

// judge takes a result that is known, or finds it out and keeps it.
func (s *settings) judge(h *hunter, m *mutant, known *results) (outcome, error) {
	if o, ok := known.known(m, h.version, h.seeds); ok && !s.again && !h.compile {
		return o, known.add(o)
	}
	o, err := h.hunt(m, known.rows[m.id])
	if err != nil || h.compile {
		return o, err
	}
	if commitOf(h.root) != h.commit {
		return o, errTreeChanged
	}
	return o, known.add(o)
}

var errTreeChanged = errors.New("the tree changed during the campaign; run it again, in a checkout that nobody edits")
