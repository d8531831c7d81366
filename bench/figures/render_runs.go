package main

import (
	"fmt"
	"strconv"
)

// The renderers of this file state that a run passed, so each checks the verdict in the output as well as the exit code.

// grouped formats a count with thousands separators.
func grouped(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}

func differentialResult(o *output) string {
	o.match(`^--- PASS: TestRandomStepsAgree `)
	requests := int(o.number(o.match(`^(\d+) requests$`)[0]))
	runs := o.matches(`^=== RUN +TestRandomStepsAgree/\w+/(\d+)$`)
	return fmt.Sprintf("No response differed in %s requests, with the seeds `%s..%s`.", grouped(requests), runs[0][0], runs[len(runs)-1][0])
}

func conformanceResult(o *output) string {
	m := o.match(`(\d+) cases: (\d+) passed, (\d+) failed \((\d+) of them known\), (\d+) skipped`)
	cases, passed, failed, known, skipped := m[0], m[1], m[2], m[3], m[4]
	o.require(failed == known, "%s cases failed, but only %s are known differences", failed, known)
	return fmt.Sprintf("Of %s cases, %s passed, %s failed and %s were skipped.", cases, passed, failed, skipped)
}

func tortureResult(o *output) string {
	r := decode[struct {
		Verdict string
		Sum     struct {
			Operations struct{ Acknowledged int }
			Elections  int
		}
	}](o)[0]
	o.require(r.Verdict == "passed" && r.Sum.Operations.Acknowledged > 0, "the verdict is %q after %d operations", r.Verdict, r.Sum.Operations.Acknowledged)
	return fmt.Sprintf("%s operations were acknowledged across %s elections. No acknowledged write was lost, and all histories were\nlinearizable.",
		grouped(r.Sum.Operations.Acknowledged), grouped(r.Sum.Elections))
}

func simResult(o *output) string {
	runs := decode[struct {
		Seed    uint64
		Verdict string
		Fork    string  `json:"unavoidable_fork"`
		Seconds float64 `json:"simulated_seconds"`
	}](o)
	seconds, forks := 0.0, 0
	first, last := runs[0].Seed, runs[0].Seed
	for _, r := range runs {
		o.require(r.Verdict == "passed", "the verdict of seed %d is %q", r.Seed, r.Verdict)
		first, last = min(first, r.Seed), max(last, r.Seed)
		seconds += r.Seconds
		if r.Fork != "" {
			forks++
		}
	}
	return fmt.Sprintf("All %s seeds of `%d..%d` passed, in %.1f simulated hours. %d of them stopped at an unavoidable fork.",
		grouped(len(runs)), first, last, seconds/3600, forks)
}

// operatorCampaign is the output of `holdfast sim operators -o json`.
type operatorCampaign struct {
	Sequences int
	Limits    struct{ Refounded, Forked, Truncated int }
	Failures  []any
}

// passedCampaigns returns exactly n campaigns.
func passedCampaigns(o *output, n int) []operatorCampaign {
	list := decode[operatorCampaign](o)
	for _, c := range list {
		o.require(c.Sequences > 0 && len(c.Failures) == 0, "%d of %d sequences failed", len(c.Failures), c.Sequences)
	}
	if !o.require(len(list) == n, "%d campaigns instead of %d", len(list), n) {
		return make([]operatorCampaign, n)
	}
	return list
}

func networksResult(o *output) string {
	c := passedCampaigns(o, 2)
	return fmt.Sprintf("All %s sequences of three members and all %s of five passed.", grouped(c[0].Sequences), grouped(c[1].Sequences))
}

func operatorsResult(o *output) string {
	c := passedCampaigns(o, 1)[0]
	return fmt.Sprintf("All %s sequences passed: %s `refounded`, %s `forked` and %s `truncated`.", grouped(c.Sequences),
		grouped(c.Limits.Refounded), grouped(c.Limits.Forked), grouped(c.Limits.Truncated))
}

func coverageTable(o *output) string { return o.match(`(?s)^(\| package .* that they see\.)$`)[0] }
