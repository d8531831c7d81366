package proc

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
)

// BytesWritten returns the bytes that the member's process has passed to write calls, for files and sockets alike
// (wchar in proc_pid_io(5)). The kernel's count of bytes sent to storage is no alternative: it grows by a whole large
// folio for each small write. The error is [errors.ErrUnsupported] on systems other than Linux.
func (m *Member) BytesWritten() (int64, error) {
	if runtime.GOOS != "linux" {
		return 0, errors.ErrUnsupported
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", m.Pid()))
	if err != nil {
		return 0, fmt.Errorf("proc: bytes written by %s: %w", m.Name, err)
	}
	for line := range strings.Lines(string(text)) {
		if number, ok := strings.CutPrefix(line, "wchar:"); ok {
			return strconv.ParseInt(strings.TrimSpace(number), 10, 64)
		}
	}
	return 0, errors.New("proc: /proc io has no wchar")
}
