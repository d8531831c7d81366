package rebuild

import (
	"os"
	"regexp"
	"strings"
	"sync"
)

// CrashEnvironment returns the variable that makes a child's Go runtime print goroutine labels. Package harness labels
// each run with its seed.
func CrashEnvironment() string { return "GODEBUG=" + os.Getenv("GODEBUG") + ",tracebacklabels=1" }

// Crash summarizes the Go runtime's report of a fatal error. A field is empty if the report lacks that information.
type Crash struct {
	Seed string // of the protocol's run that crashed
	// Recursion is the position that occurs most often in a stack that overflowed.
	Recursion string
}

var (
	goroutineStack = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^goroutine \d+ .*(\n.+)*`) })
	seedLabel      = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^.*\bseed"?: "?(\d+)`) })
	framePosition  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^\t(.+\.go:\d+)`) })
)

// ParseCrash reads the first goroutine of a report, which is the goroutine that crashed.
func ParseCrash(report string) (c Crash) {
	stack := goroutineStack().FindString(report)
	if m := seedLabel().FindStringSubmatch(stack); m != nil {
		c.Seed = m[1]
	}
	if before, _, _ := strings.Cut(report, stack); strings.Contains(before, "runtime.newstack(") {
		count := map[string]int{}
		for _, m := range framePosition().FindAllStringSubmatch(stack, -1) {
			if count[m[1]]++; count[m[1]] > count[c.Recursion] {
				c.Recursion = m[1]
			}
		}
	}
	return c
}

// CrashSuffix turns the name of the simulator's error file into the name of its copy of the runtime's crash report.
const CrashSuffix = ".crash"
