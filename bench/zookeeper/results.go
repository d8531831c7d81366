package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/versus"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// testCase is a kind of request, and how many clients wait for its answers.
type testCase struct {
	operation string
	clients   int
}

var cases = func() (list []testCase) {
	for _, operation := range []string{"create", "set", "get, possibly stale", "get, linearizable"} {
		for _, clients := range []int{1, 100, 1000} {
			list = append(list, testCase{operation, clients})
		}
	}
	return list
}()

// result is one round of a case on one server.
type result struct {
	testCase
	server              string
	perSecond, p99, cpu float64 // the last two in nanoseconds
}

type results []result

func (r *results) measure(ctx context.Context, s *server, c testCase, slice time.Duration) error {
	sender := s.senders[c.operation]
	if sender == nil {
		return nil // ZooKeeper has no such request
	}
	before, err := s.cpu()
	if err != nil {
		return err
	}
	run := load.Run{Sender: sender, Clients: c.clients, For: slice, Patience: 10 * time.Second}
	o, err := run.Do(ctx)
	if err != nil {
		return err
	}
	after, err := s.cpu()
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if o.Failed > 0 {
		return fmt.Errorf("%d of %d requests failed: %v", o.Failed, o.Sent, o.Errors)
	}
	one := result{c, s.name, o.PerSecond(), float64(o.Latency.ValueAtPercentile(99)), float64(after-before) / float64(o.Answered())}
	fmt.Fprintf(os.Stderr, "%-10s %-19s %4d clients %8.0f/s  p99 %s\n", one.server, one.operation, one.clients, one.perSecond, harness.Short(time.Duration(one.p99)))
	*r = append(*r, one)
	return nil
}

// of returns the median of a figure over the rounds, and whether there is one.
func (r results) of(server string, c testCase, figure func(result) float64) (float64, bool) {
	var list []float64
	for _, one := range r {
		if one.server == server && one.testCase == c {
			list = append(list, figure(one))
		}
	}
	return versus.Median(list), len(list) > 0
}

// table returns the results in Markdown.
func (r results) table(dir string) string {
	names := []string{"ZooKeeper", "etcd", "Holdfast"}
	t := page.Table{Left: 1, Head: append([]string{"request", "clients"}, names...)}
	for _, c := range cases {
		row := []string{c.operation, strconv.Itoa(c.clients)}
		for _, name := range names {
			var cell []string
			for _, figure := range figures {
				if value, ok := r.of(name, c, figure.of); ok {
					cell = append(cell, figure.write(value))
				}
			}
			row = append(row, cmp.Or(strings.Join(cell, " · "), "–"))
		}
		t.Rows = append(t.Rows, row)
	}
	return fmt.Sprintf("%s.\n\nRequests per second · p99 latency · server CPU per request; medians of %d rounds.\n\n%s",
		harness.Describe(dir, "").Summary(), r.rounds(), t.Markdown())
}

// rounds are as many as the first case has for a server.
func (r results) rounds() (n int) {
	for _, one := range r {
		if one.testCase == r[0].testCase && one.server == r[0].server {
			n++
		}
	}
	return n
}

var figures = []struct {
	of    func(result) float64
	write func(float64) string
}{
	{func(r result) float64 { return r.perSecond }, func(v float64) string { return fmt.Sprintf("%.0f", v) }},
	{func(r result) float64 { return r.p99 }, func(v float64) string { return harness.Short(time.Duration(v)) }},
	{func(r result) float64 { return r.cpu }, func(v float64) string { return harness.Short(time.Duration(v)) }},
}
