//go:build !linux && !windows

package procusage

import (
	"fmt"
	"os/exec"
	"strconv"
	"time"
)

// usageOf asks ps: macOS has no /proc.
func usageOf(pid int) (Usage, error) {
	out, err := exec.Command("ps", "-o", "rss=", "-o", "time=", "-p", strconv.Itoa(pid)).Output()
	if err != nil {
		return Usage{}, fmt.Errorf("ps: %w", err)
	}
	return parsePS(string(out))
}

// Interval is a period at which repeated calls of Of cost little.
const Interval = 300 * time.Millisecond
