package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// workDir has the output of each check's last run. All paths are relative to the root of the checkout.
const workDir = "bin/long"

// session is one run of the command.
type session struct {
	all    []check
	only   string        // the names of the chosen checks, separated by commas; "" chooses all
	again  bool          // also run the checks that have passed with the current files
	budget time.Duration // no check starts after this time
	out    io.Writer

	env      []string
	table    table
	problems []error // of this run; any problem makes the command fail
}

func (s *session) run(ctx context.Context) error {
	chosen, err := s.choose()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(workDir, 0o755); err != nil {
		return err
	}
	lock, err := disk.OS{}.Lock(workDir + "/lock")
	if errors.Is(err, disk.ErrLocked) {
		return errors.New("another make test-long is running in this checkout; wait for its end")
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	if s.env, err = environment(); err != nil {
		return err
	}
	if s.table, err = readTable(); err != nil {
		return err
	}
	var plan []check
	if s.budget > 0 {
		if _, err := s.cleanCommit(); err != nil { // otherwise earlier passes would seem to cover the changes
			return err
		}
		plan = s.plan(chosen)
	}
	err = s.runAll(ctx, plan)
	s.summarize(chosen)
	return errors.Join(append(s.problems, err)...)
}

func (s *session) choose() ([]check, error) {
	if s.only == "" {
		return s.all, nil
	}
	names := strings.Split(s.only, ",")
	for _, name := range names {
		if !slices.ContainsFunc(s.all, func(c check) bool { return c.name == name }) {
			return nil, fmt.Errorf("unknown check %q; %s lists the names", name, tableFile)
		}
	}
	return slices.DeleteFunc(slices.Clone(s.all), func(c check) bool { return !slices.Contains(names, c.name) }), nil
}

// holds reports whether a check has passed with the current files, and has not failed since.
func (s *session) holds(c check) bool {
	r := s.table[c.name]
	return r.failedAt() == "" && s.current(r.commit)
}

// plan returns the checks to run, the oldest pass first. Checks that have already failed with the current files come
// last, so that a resumed run reaches the others.
func (s *session) plan(chosen []check) []check {
	var stale, failed []check
	for _, c := range chosen {
		switch {
		case s.holds(c) && !s.again:
		case !s.canRun(c):
		case s.current(s.table[c.name].failedAt()):
			failed = append(failed, c)
		default:
			stale = append(stale, c)
		}
	}
	slices.SortStableFunc(stale, func(a, b check) int { return cmp.Compare(s.table[a.name].date, s.table[b.name].date) })
	return append(stale, failed...)
}

// canRun reports whether this machine meets a check's needs. If not, the check's row says so, unless the row has a failure.
func (s *session) canRun(c check) bool {
	missing := s.missing(c)
	if len(missing) == 0 {
		return true
	}
	result := notRun + ": needs " + strings.Join(missing, ", ")
	s.say(c, "%s", result)
	if s.table[c.name].failedAt() == "" {
		s.table.setResult(c, result)
	}
	if s.only != "" {
		s.problems = append(s.problems, fmt.Errorf("%s was %s", c.name, result))
	}
	return false
}

func (s *session) runAll(ctx context.Context, plan []check) error {
	began := time.Now()
	if err := s.table.save(s.all); err != nil {
		return err
	}
	for _, c := range plan {
		if time.Since(began) >= s.budget {
			break
		}
		if err := s.runOne(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// runOne runs a check, and saves its result. After an error, the check's row is unchanged.
func (s *session) runOne(ctx context.Context, c check) error {
	if ctx.Err() != nil {
		return errInterrupted
	}
	head, err := s.cleanCommit()
	if err != nil {
		return err
	}
	commit := s.commitFor(c, head)
	seeds := c.seedsAt(commit)
	s.say(c, "running %s, with output in %s", strings.Join(append(seeds.variables(), c.script()), " "), c.logFile())
	began := time.Now()
	failure, err := s.execute(ctx, c, seeds)
	if err != nil {
		return err
	}
	took := time.Since(began).Round(time.Second)
	if failure != nil {
		s.say(c, "FAILED after %v: %v\n%s", took, failure, c.lastLines(20))
		s.problems = append(s.problems, fmt.Errorf("%s failed; see %s", c.name, c.logFile()))
	}
	if _, err := s.cleanCommit(); err != nil || !s.current(commit) {
		return fmt.Errorf("the files changed during %s, so its result was not saved; see git status, and use a checkout that nobody edits", c.name)
	}
	if failure != nil {
		s.table.setResult(c, failureResult(commit, seeds))
	} else {
		s.say(c, "passed after %v", took)
		s.table[c.name] = record{commit: commit, date: time.Now().UTC().Format(dateLayout), took: took.String(), seeds: seeds.String(), result: passed}
	}
	return s.table.save(s.all)
}

func (s *session) summarize(chosen []check) {
	count := 0
	for _, c := range chosen {
		if s.holds(c) {
			count++
		}
	}
	fmt.Fprintf(s.out, "\n%s\n%d of %d checks have passed with the files of HEAD.\n", s.table.text(chosen), count, len(chosen))
}

func (s *session) say(c check, format string, args ...any) {
	fmt.Fprintf(s.out, "%s: %s\n", c.name, fmt.Sprintf(format, args...))
}
