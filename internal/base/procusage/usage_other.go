//go:build !linux && !windows

package procusage

import (
	"fmt"
	"os/exec"
	"strconv"
)

// usageOf asks ps: macOS has no /proc.
func usageOf(pid int) (Usage, error) {
	out, err := exec.Command("ps", "-o", "rss=", "-o", "time=", "-p", strconv.Itoa(pid)).Output()
	if err != nil {
		return Usage{}, fmt.Errorf("ps: %w", err)
	}
	return parsePS(string(out))
}
