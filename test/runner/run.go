package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Outcome is the result of a trial.
type Outcome interface {
	String() string
	Details() []string // lines for -v
}

// Job is a planned trial.
type Job struct {
	Name    string
	Server  string
	Perform func(*Trial) Outcome
	Outcome Outcome // set by Run, unless the trial was interrupted
}

// Run performs jobs concurrently, each in a temporary directory, and reports each outcome on standard error.
func (o Options) Run(ctx context.Context, jobs []*Job) error {
	if len(jobs) == 0 {
		return errors.New("the flags select no trial; change -run or -server")
	}
	dir, err := os.MkdirTemp("", "holdfast-trials-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	bin, err := o.findPrograms(ctx, jobs, dir)
	if err != nil {
		return err
	}
	var trials sync.WaitGroup
	var finished atomic.Int32
	slots, errs := make(chan struct{}, o.parallel), make([]error, len(jobs))
	for i, job := range jobs {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		trials.Go(func() {
			defer func() { <-slots }()
			t, began := NewTrial(ctx, job.Server, bin, filepath.Join(dir, fmt.Sprint(i))), time.Now()
			out := job.Perform(t)
			errs[i] = errors.Join(t.Close(o.logs, job.Name), os.RemoveAll(t.Dir))
			if ctx.Err() == nil {
				job.Outcome = out
				fmt.Fprintf(os.Stderr, "%3d of %d  %s, %s: %s (%.0f s)\n%s", finished.Add(1), len(jobs),
					job.Name, job.Server, out, time.Since(began).Seconds(), o.details(out))
			}
		})
	}
	trials.Wait()
	return errors.Join(append(errs, ctx.Err())...)
}

func (o Options) details(out Outcome) (text string) {
	for _, line := range out.Details() {
		if o.verbose && line != "" {
			text += "            " + line + "\n"
		}
	}
	return text
}

// Comparison is the result of one case on both servers.
type Comparison interface {
	// Judgment returns the reasons why the case fails the run, and whether Holdfast needed an exception.
	Judgment() (failures []string, excepted bool)
}

// Compare performs each selected case on each selected server, prints the comparisons, and returns their failures.
// Cases are indexes of Suite.Names. The outcome of a server that didn't run is zero.
func Compare[O Outcome](ctx context.Context, o Options, perform func(*Trial, int) O, compare func(i int, ours, theirs O) Comparison) error {
	cases := make([][]*Job, len(o.suite.Names))
	for i, name := range o.suite.Names {
		for _, server := range o.servers {
			if o.Selects(name, server) {
				cases[i] = append(cases[i], &Job{Name: name, Server: server, Perform: func(t *Trial) Outcome { return perform(t, i) }})
			}
		}
	}
	err := o.Run(ctx, slices.Concat(cases...))
	results, rows := []Comparison{}, [][]string{}
	for i, jobs := range cases {
		if jobs == nil || slices.ContainsFunc(jobs, func(j *Job) bool { return j.Outcome == nil }) {
			continue
		}
		outcomes := map[string]O{}
		for _, job := range jobs {
			outcomes[job.Server] = job.Outcome.(O)
		}
		name, result, status := o.suite.Names[i], compare(i, outcomes[Holdfast], outcomes[Etcd]), "ok"
		failures, excepted := result.Judgment()
		if excepted {
			status = "exception"
		}
		for _, failure := range failures {
			status, err = "FAIL", errors.Join(err, fmt.Errorf("%s: %s", name, failure))
		}
		results = append(results, result)
		rows = append(rows, []string{name, status, outcomes[Holdfast].String(), outcomes[Etcd].String()})
	}
	heading := []string{o.suite.Noun, "result", "Holdfast", "etcd"}
	return errors.Join(err, o.Print(results, func(w io.Writer) { WriteTable(w, heading, rows) }))
}
