// Package runlimit ends a process whose code hangs or allocates without end. Importing the package starts the watchdog
// if the parent has set Environment, so the watchdog also covers the initialization of each package that imports it.
//
// The limits count CPU time, and count elapsed time only against code that is blocked, so they don't depend on the
// machine's load. They catch mistakes. They are no sandbox.
package runlimit

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

const (
	reportVariable = "RUN_LIMIT_REPORT"
	cpuVariable    = "RUN_LIMIT_CPU"
	memoryVariable = "RUN_LIMIT_MEMORY"

	stackMax  = 64 << 20
	pollEvery = 20 * time.Millisecond
	// A simulation allocates all the time. A process has stalled if it uses this much CPU time without allocating, or if
	// it is blocked after this long without allocating.
	stalledMax = 5 * time.Second
)

// Environment returns the variables that limit a child. A child that exceeds a limit writes the reason on the first
// line of the report file, followed by the stacks of its goroutines, and exits.
func Environment(report string, cpu time.Duration, memory int64) []string {
	return []string{reportVariable + "=" + report, cpuVariable + "=" + cpu.String(), memoryVariable + "=" + strconv.FormatInt(memory, 10)}
}

func init() {
	cpu, err := time.ParseDuration(os.Getenv(cpuVariable))
	if err != nil {
		return
	}
	memory, _ := strconv.ParseInt(os.Getenv(memoryVariable), 10, 64) // Environment sets all variables
	debug.SetMaxStack(stackMax)
	debug.SetMemoryLimit(memory / 2) // garbage alone must not reach the limit
	go func() {
		reason := await(cpu, memory)
		_ = os.WriteFile(os.Getenv(reportVariable), fmt.Appendf(nil, "%s\n%s", reason, stacks()), 0o600) // without it, the parent reports an exit
		os.Exit(1)
	}()
}

// await returns when the process has exceeded a limit.
func await(cpu time.Duration, memory int64) (reason string) {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/gc/heap/allocs:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	var allocated uint64
	var waited, usedBefore time.Duration // the polls since the last allocation; the CPU time at that allocation
	for {
		time.Sleep(pollEvery)
		metrics.Read(samples)
		used := platform.CPUTime()
		waited += pollEvery
		if now := samples[1].Value.Uint64(); now != allocated {
			allocated, waited, usedBefore = now, 0, used
		}
		stalled := used-usedBefore >= stalledMax
		if waited >= stalledMax {
			waited, stalled = 0, stalled || blocked()
			metrics.Read(samples) // blocked has allocated, which is no progress of the run
			allocated = samples[1].Value.Uint64()
		}
		switch {
		case samples[0].Value.Uint64()-samples[2].Value.Uint64() > uint64(memory):
			return MemoryReason(memory)
		case stalled:
			return fmt.Sprintf("the run made no progress for %v", stalledMax)
		case used > cpu:
			return fmt.Sprintf("the run did not finish within %v of CPU time", cpu)
		}
	}
}

// blocked reports whether the other goroutines all wait for each other or for a timer. A goroutine that waits for a CPU, a
// system call or the garbage collector is only slow.
func blocked() bool {
	return !regexp.MustCompile(`(?m)^goroutine .*\[(runnable|syscall|GC assist)`).Match(stacks())
}

func stacks() []byte {
	text := make([]byte, 1<<16)
	return text[:runtime.Stack(text, true)]
}
