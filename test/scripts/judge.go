package scripts

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/holdfast-db/holdfast/test/runner"
)

// judge returns the problems of a case, given its observations by server.
func judge(c testCase, seen map[string]observation) (problems []string) {
	for _, server := range slices.Sorted(maps.Keys(seen)) {
		if err := seen[server].err; err != nil {
			return []string{fmt.Sprintf("%s couldn't run the case: %v", server, err)}
		}
	}
	// An example that fails with every binary would agree, and check nothing.
	ours := seen[runner.Holdfast]
	exit := ours.lines[0]
	worked := exit == "exit 0" || exit == "exit signal: terminated"
	if !worked && c.context == plain && c.state == healthy && !c.has(fails) {
		problems = append(problems, fmt.Sprintf("the example doesn't work: %s: %.300q", exit, ours.stderr))
	}
	return append(problems, unlisted(listedFor(c.name()), seen[runner.Previous].lines, ours.lines)...)
}

func listedFor(name string) (listed []difference) {
	for _, d := range differences {
		if compiled(d.cases).MatchString(name) {
			listed = append(listed, d)
		}
	}
	return listed
}

// unlisted returns the lines that only the release has (-) and that only the current build has (+), apart from the
// listed differences.
func unlisted(listed []difference, was, now []string) []string {
	lost, gained := without(was, now), without(now, was)
	if len(lost)+len(gained) == 0 && !slices.Equal(was, now) {
		return []string{"has the same lines in another order"}
	}
	for _, d := range listed {
		lost = erase(lost, compiled(d.was))
		gained = erase(gained, compiled(d.now))
	}
	return slices.Concat(labeled("-", without(lost, gained)), labeled("+", without(gained, lost)))
}

// erase removes the matches of a pattern, and omits the lines of which nothing remains.
func erase(lines []string, pattern *regexp.Regexp) (rest []string) {
	for _, line := range lines {
		if remainder := pattern.ReplaceAllString(line, ""); remainder != "" {
			rest = append(rest, remainder)
		}
	}
	return rest
}
