package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// contextLines is the number of equal lines that are shown before a difference.
const contextLines = 3

// trapStack matches a line about a trap, which ends with a call stack. A rename changes that stack, but no hash.
var trapStack = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`( trap (?:at operation|springs:) .*) in .*`) })

// describeDifference plays a run again on both sides, and returns an error with the first line that differs.
func describeDifference(ctx context.Context, base, tree *side, r run) error {
	before, err := base.play(ctx, r.program, r.traceArgs)
	if err != nil {
		return err
	}
	after, err := tree.play(ctx, r.program, r.traceArgs)
	if err != nil {
		return err
	}
	return fmt.Errorf("%s (-) and %s (+) differ %s", base.name, tree.name, firstDifference(string(before), string(after)))
}

func firstDifference(before, after string) string {
	baseLines, treeLines := traceLines(before), traceLines(after)
	for i := range min(len(baseLines), len(treeLines)) {
		if baseLines[i] == treeLines[i] {
			continue
		}
		text := fmt.Sprintf("at line %d of the trace:\n", i+1)
		for _, line := range baseLines[max(0, i-contextLines):i] {
			text += "  " + line + "\n"
		}
		return text + "- " + baseLines[i] + "\n+ " + treeLines[i]
	}
	return "in their hashes, but not in a second run; the run isn't deterministic"
}

func traceLines(trace string) []string {
	trace = trapStack().ReplaceAllString(trace, "$1")
	return strings.Split(trace+"(end of the trace)", "\n")
}
