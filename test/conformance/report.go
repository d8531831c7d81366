package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

//go:embed known_common.txt
var knownCommon string

//go:embed known_e2e.txt
var knownE2E string

//go:embed known_proxy.txt
var knownProxy string

// knownTexts are the known differences, by suite.
var knownTexts = map[string]string{"common": knownCommon, "e2e": knownE2E, "integration": ""}

// difference is a known difference between Holdfast and etcd, and the cases that fail because of
// it.
type difference struct {
	pattern *regexp.Regexp
	reason  string
	cases   int
}

// sometimes begins the reason of a difference whose cases may pass.
const sometimes = "sometimes: "

// hangs begins the reason of a difference whose tests never end. A timeout would leave their servers on the ports of
// later tests, so these tests are skipped.
const hangs = "hangs: "

// readKnown reads a file of known differences.
func readKnown(text string) (out []*difference, err error) {
	for number, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		pattern, reason, ok := strings.Cut(line, " # ")
		if !ok || strings.TrimSpace(reason) == "" {
			return nil, fmt.Errorf("known differences, line %d: a pattern, \" # \" and a reason are needed", number+1)
		}
		re, err := regexp.Compile("^(" + strings.TrimSpace(pattern) + ")$")
		if err != nil {
			return nil, fmt.Errorf("known differences, line %d: %w", number+1, err)
		}
		out = append(out, &difference{pattern: re, reason: strings.TrimSpace(reason)})
	}
	return out, nil
}

// result holds the outcomes, grouped by their meaning.
type result struct {
	cases                  []outcome
	passed, skipped        int
	unexplained, explained []outcome
	nowPassing             []outcome // known differences that passed
	known                  []*difference
}

// judge sorts outcomes by the known differences. With explain false, for etcd itself, there are
// none.
func judge(cases []outcome, known []*difference, explain bool) *result {
	r := &result{cases: cases, known: known}
	if !explain {
		known = nil
	}
	for _, c := range cases {
		d := explainedBy(c, known)
		switch {
		case c.verdict == skipped:
			r.skipped++
		case c.verdict == failed && d != nil:
			d.cases++
			r.explained = append(r.explained, c)
		case c.verdict == failed:
			r.unexplained = append(r.unexplained, c)
		default:
			r.passed++
			if d != nil && !strings.HasPrefix(d.reason, sometimes) {
				r.nowPassing = append(r.nowPassing, c)
			}
		}
	}
	return r
}

func explainedBy(c outcome, known []*difference) *difference {
	for _, d := range known {
		if d.pattern.MatchString(c.name) {
			return d
		}
	}
	return nil
}

func (r *result) print(w io.Writer, verbose bool, took time.Duration) {
	if verbose {
		for _, c := range r.cases {
			fmt.Fprintf(w, "%s %s\n", c.verdict, c.name)
		}
	}
	for _, c := range r.cases {
		if c.secondTry {
			fmt.Fprintf(w, "passed at the second try: %s\n", c.name)
		}
	}
	for _, c := range r.unexplained {
		fmt.Fprintf(w, "FAIL %s\n     %s\n", c.name, c.reason)
	}
	for _, d := range r.known {
		if d.cases > 0 {
			fmt.Fprintf(w, "known: %s (%d cases): %s\n", d.pattern, d.cases, d.reason)
		}
	}
	left := r.skippedByReason()
	for _, reason := range slices.Sorted(maps.Keys(left)) {
		fmt.Fprintf(w, "skipped by the suite itself: %s (%d cases: %s)\n", reason, left[reason].cases, strings.Join(left[reason].tests, ", "))
	}
	for _, c := range r.nowPassing {
		fmt.Fprintf(w, "passed, but is listed as a known difference: %s\n", c.name)
	}
	judged := r.passed + len(r.explained) + len(r.unexplained)
	fmt.Fprintf(w, "%d cases: %d passed, %d failed (%d of them known), %d skipped; %.1f %% of those that ran, in %s\n",
		len(r.cases), r.passed, len(r.explained)+len(r.unexplained), len(r.explained), r.skipped,
		100*float64(r.passed)/float64(max(judged, 1)), took.Round(time.Second))
}

// skippedCases are the cases that the suite skips for one reason.
type skippedCases struct {
	cases int
	tests []string // top-level ones
}

// skippedByReason returns the cases that the suite itself skips.
func (r *result) skippedByReason() map[string]*skippedCases {
	out := map[string]*skippedCases{}
	for _, c := range r.cases {
		if c.verdict != skipped {
			continue
		}
		reason := cmp.Or(c.reason, "no reason given")
		if out[reason] == nil {
			out[reason] = &skippedCases{}
		}
		out[reason].cases++
		if test, _, _ := strings.Cut(c.name, "/"); !slices.Contains(out[reason].tests, test) {
			out[reason].tests = append(out[reason].tests, test)
		}
	}
	return out
}

func (r *result) err() error {
	if len(r.unexplained)+len(r.nowPassing) > 0 {
		return fmt.Errorf("%d failures that are no known differences, %d known differences that passed", len(r.unexplained), len(r.nowPassing))
	}
	return nil
}
