package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

func (m *Machine) ask() {
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		m.Kernel = unix.ByteSliceToString(name.Release[:])
	}
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		m.CPU = cpuName(string(info))
	}
	if table, err := os.ReadFile("/proc/self/mountinfo"); err == nil {
		if at, ok := findMount(string(table), m.Dir); ok {
			m.FileSystem, m.Device, m.MountOptions = at.fileSystem, at.source, at.options
			m.WriteCache = writeCache(at)
		}
	}
}

func cpuName(info string) string {
	for line := range strings.Lines(info) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// mount is a line of /proc/self/mountinfo.
type mount struct{ device, point, fileSystem, source, options string }

// findMount returns the mount that contains dir: the mount with the longest path and, among mounts at the same path,
// the last.
func findMount(table, dir string) (found mount, ok bool) {
	for line := range strings.Lines(table) {
		m, err := parseMount(line)
		if err != nil || len(m.point) < len(found.point) {
			continue
		}
		if below, err := filepath.Rel(m.point, dir); err == nil && below != ".." && !strings.HasPrefix(below, "../") {
			found, ok = m, true
		}
	}
	return found, ok
}

// parseMount reads "36 35 98:0 /root /point options optional… - type source options" (man 5 proc_pid_mountinfo).
func parseMount(line string) (mount, error) {
	before, after, _ := strings.Cut(line, " - ")
	left, right := strings.Fields(before), strings.Fields(after)
	if len(left) < 6 || len(right) < 3 {
		return mount{}, fmt.Errorf("not a mount: %q", line)
	}
	options := strings.Split(left[5], ",")
	for option := range strings.SplitSeq(right[2], ",") {
		if option != "rw" && option != "ro" {
			options = append(options, option)
		}
	}
	return mount{left[2], unescape(left[4]), right[0], unescape(right[1]), strings.Join(options, ",")}, nil
}

// unescape decodes mountinfo's escapes for a space, tab, newline or backslash: a backslash and three octal digits.
func unescape(text string) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+4 <= len(text) {
			if c, err := strconv.ParseUint(text[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(c))
				i += 3
				continue
			}
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// writeCache returns the mode of the drive's cache, as the kernel reports it. A partition uses the queue of its disk. A
// file system over several devices, such as btrfs, has a device number of its own, so the mount's source identifies the
// drive.
func writeCache(m mount) string {
	device := m.device
	var source unix.Stat_t
	if strings.HasPrefix(device, "0:") && unix.Stat(m.source, &source) == nil && source.Mode&unix.S_IFMT == unix.S_IFBLK {
		device = fmt.Sprintf("%d:%d", unix.Major(source.Rdev), unix.Minor(source.Rdev))
	}
	for _, queue := range []string{"queue", "../queue"} {
		if text, err := os.ReadFile("/sys/dev/block/" + device + "/" + queue + "/write_cache"); err == nil {
			return strings.TrimSpace(string(text))
		}
	}
	return ""
}
