// Package fold summarizes the lines of a trace that repeat. Two lines repeat each other if they differ only in their
// numbers, because terms, rounds and timers keep changing in a cluster that makes no progress. A number that alternates
// between a few values is no such counter, and tells different messages apart.
package fold

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

var (
	number = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\b\d+\b`) }) // not the digit of a member's name, such as n2
	timing = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\d.]+ +| after [\d.]+[µm]?s| \[call \d+]$`) })
)

// alternativesMax is the most values between which a number alternates.
const alternativesMax = 4

// shapes returns a text for each line, which is equal for lines that repeat each other.
func shapes(lines []string) []string {
	keys, numbers, similar := make([]string, len(lines)), make([][]string, len(lines)), map[string][]int{}
	for i, line := range lines {
		line = timing().ReplaceAllString(line, "")
		keys[i], numbers[i] = strconv.Quote(number().ReplaceAllString(line, "0")), number().FindAllString(line, -1)
		similar[keys[i]] = append(similar[keys[i]], i)
	}
	for _, key := range slices.Sorted(maps.Keys(similar)) {
		for column := range numbers[similar[key][0]] {
			values, distinct := []string{}, map[string]bool{}
			for _, i := range similar[key] {
				values, distinct[numbers[i][column]] = append(values, numbers[i][column]), true
			}
			if len(distinct) <= alternativesMax && len(slices.Compact(values)) > len(distinct) {
				for _, i := range similar[key] {
					keys[i] += " " + numbers[i][column]
				}
			}
		}
	}
	return keys
}

// Group is a set of lines that repeat each other.
type Group struct {
	First, Count int // the index of the first line; the number of lines
	// Text is the first line without its time. A number that differs in the last line appears as FIRST…LAST.
	Text string
}

// Groups returns the groups in the order of their first lines.
func Groups(lines []string) (groups []Group) {
	byShape := map[string]int{}
	for i, key := range shapes(lines) {
		if _, ok := byShape[key]; !ok {
			byShape[key], groups = len(groups), append(groups, Group{First: i})
		}
		g := &groups[byShape[key]]
		g.Count, g.Text = g.Count+1, lines[i]
	}
	for i, g := range groups {
		last := number().FindAllString(timing().ReplaceAllString(g.Text, ""), -1)
		groups[i].Text = number().ReplaceAllStringFunc(timing().ReplaceAllString(lines[g.First], ""), func(n string) string {
			if n != last[0] {
				n += "…" + last[0]
			}
			last = last[1:]
			return n
		})
	}
	return groups
}

// shownLines is the number of repeated lines that remain as they are, so that a reader sees their order.
const shownLines = 20

// Trace folds the lines after the last action, which are the time in which a stuck run should have made progress.
func Trace(trace []string) []string {
	from := len(trace)
	for from > 0 && !strings.Contains(trace[from-1], " action: ") {
		from--
	}
	folded, rest := slices.Clone(trace[:from]), trace[from:]
	from = 0
	for _, g := range append(Groups(rest), Group{First: len(rest)}) {
		folded, from = append(folded, stretch(rest[from:g.First])...), g.First
	}
	return folded
}

// stretch folds lines of which only the first line is new, unless that saves little.
func stretch(lines []string) []string {
	shown := min(shownLines, len(lines))
	groups := Groups(lines[shown:])
	if len(lines)-shown <= 3*len(groups) {
		return lines
	}
	folded := append(slices.Clone(lines[:shown]), fmt.Sprintf("The next %d lines repeat earlier lines:", len(lines)-shown))
	for _, g := range groups {
		folded = append(folded, fmt.Sprintf("%6d × %s", g.Count, g.Text))
	}
	return folded
}
