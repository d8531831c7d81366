package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// verdict is the result of one case.
type verdict string

const (
	passed  verdict = "PASS"
	failed  verdict = "FAIL"
	skipped verdict = "SKIP"
)

// outcome is the result of a leaf case: one without subtests.
type outcome struct {
	name      string
	verdict   verdict
	reason    string // of a failure: its lines in the output; of a skipped case: the suite's reason
	secondTry bool   // it passed at the second try only
}

// runWithRetry runs a test again if it failed. The suite allows a few seconds for the start of three
// processes, which a busy machine may not meet; a real failure happens twice.
func (s *suite) runWithRetry(test string) []outcome {
	first := s.run(test)
	if !slices.ContainsFunc(first, isFailure) {
		return first
	}
	second := s.run(test)
	for i := range second {
		second[i].secondTry = second[i].verdict == passed && slices.ContainsFunc(first, func(o outcome) bool {
			return o.name == second[i].name && isFailure(o)
		})
	}
	return second
}

func isFailure(o outcome) bool { return o.verdict == failed }

// run runs one top-level test and returns its leaf cases.
func (s *suite) run(test string) []outcome {
	ctx, cancel := context.WithTimeout(context.Background(), s.timeout+30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.binary(), "-test.v", "-test.run", "^"+test+"$", "-test.timeout", s.timeout.String(),
		"-bin-dir", s.path("bin"), "-cert-dir", s.path("work", "fixtures"))
	cmd.Dir = s.workDir()
	cmd.Env = os.Environ()
	if s.minimal {
		cmd.Env = append(cmd.Env, "E2E_TEST_MINIMAL=true")
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	cases := leafCases(test, string(out), err == nil)
	for _, c := range cases {
		if c.verdict == failed {
			_ = os.WriteFile(s.logPath(test), out, 0o644) // the verdict doesn't depend on the log
			break
		}
	}
	return cases
}

func (s *suite) logPath(test string) string {
	return s.logs + "/" + test + ".log"
}

var (
	caseBegan = regexp.MustCompile(`(?m)^=== RUN\s+(\S+)`)
	caseEnded = regexp.MustCompile(`(?m)^\s*--- (PASS|FAIL|SKIP): (\S+)`)
)

// leafCases reads the verbose output of a test. A case that began and did not end counts as failed,
// or as skipped if the process succeeded.
func leafCases(test, out string, ok bool) (cases []outcome) {
	verdicts := map[string]verdict{}
	for _, m := range caseEnded.FindAllStringSubmatch(out, -1) {
		verdicts[m[2]] = verdict(m[1])
	}
	seen := map[string]bool{}
	var names []string
	for _, m := range caseBegan.FindAllStringSubmatch(out, -1) {
		if !seen[m[1]] {
			seen[m[1]] = true
			names = append(names, m[1])
		}
	}
	if len(names) == 0 {
		names = []string{test}
	}
	for _, name := range names {
		if hasCases(name, names) {
			continue
		}
		v, known := verdicts[name]
		if !known {
			v = failed
			if ok {
				v = skipped
			}
		}
		c := outcome{name: name, verdict: v}
		switch v {
		case failed:
			c.reason = failureReason(name, out)
		case skipped:
			c.reason = skipReason(name, out)
		}
		cases = append(cases, c)
	}
	return cases
}

func hasCases(name string, names []string) bool {
	for _, other := range names {
		if strings.HasPrefix(other, name+"/") {
			return true
		}
	}
	return false
}

// outputOf returns a case's own output.
func outputOf(name, out string) string {
	_, rest, _ := strings.Cut(out, "=== RUN   "+name+"\n")
	if end := caseBegan.FindStringIndex(rest); end != nil {
		rest = rest[:end[0]]
	}
	return rest
}

// logLine matches a line that a test logged, with its place in the source.
var logLine = regexp.MustCompile(`(?m)^\s+([a-z0-9_]+)\.go:[0-9]+: (.*)$`)

// skipReason returns the last line that a case logged before it was skipped. Lines of a logger
// don't count.
func skipReason(name, out string) string {
	reason := ""
	for _, n := range logLine.FindAllStringSubmatch(outputOf(name, out), -1) {
		if n[1] != "logger" {
			reason = strings.TrimSpace(n[2])
		}
	}
	return reason
}

// failureReason returns the first lines with an error that a failed case printed.
func failureReason(name, out string) string {
	var picked bytes.Buffer
	for line := range strings.Lines(outputOf(name, out)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "Error:") || strings.Contains(line, "_test.go:") || strings.HasPrefix(line, "panic:") {
			if picked.Len() > 0 {
				picked.WriteString(" | ")
			}
			picked.WriteString(line)
		}
		if picked.Len() > 300 {
			break
		}
	}
	return picked.String()
}
