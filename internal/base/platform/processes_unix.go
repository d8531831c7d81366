//go:build unix

package platform

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// process is a row of the system's process table.
type process struct {
	id, parent, group int
	name              string
	zombie, stopped   bool
	beforeExec        bool // known only from /proc
}

// forkedWithoutExec is Linux's process flag PF_FORKNOEXEC.
const forkedWithoutExec = 0x40

// parseProcess reads "ID (NAME) STATE PARENT GROUP SESSION TTY FOREGROUND FLAGS ...", the format of /proc/ID/stat. NAME
// can contain any character.
func parseProcess(stat string) (p process, ok bool) {
	id, rest, _ := strings.Cut(stat, " (")
	end := strings.LastIndexByte(rest, ')')
	if end < 0 {
		return p, false
	}
	p, ok = parseColumns(id + rest[end+1:])
	p.name = rest[:end]
	if columns := strings.Fields(rest[end+1:]); len(columns) > 6 {
		flags, _ := strconv.ParseUint(columns[6], 10, 64)
		p.beforeExec = flags&forkedWithoutExec != 0
	}
	return p, ok
}

// parseColumns reads "ID STATE PARENT GROUP".
func parseColumns(line string) (p process, ok bool) {
	var state string
	_, err := fmt.Sscan(line, &p.id, &state, &p.parent, &p.group)
	p.zombie = strings.HasPrefix(state, "Z")
	p.stopped = strings.HasPrefix(state, "T")
	return p, err == nil && p.id > 0
}

// procFile returns "" if the process has ended, if access is denied, or if the system lacks Linux's /proc.
func procFile(id int, name string) string {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", id, name))
	return string(data)
}

// processesFromProc returns nil on a system without Linux's /proc.
func processesFromProc() (table []process) {
	paths, _ := filepath.Glob("/proc/[0-9]*")
	for _, path := range paths {
		data, _ := os.ReadFile(path + "/stat")
		if p, ok := parseProcess(string(data)); ok {
			table = append(table, p)
		}
	}
	return table
}

// addDescendants adds the descendants of the processes in a set of IDs to that set.
func addDescendants(set map[int]bool, table []process) {
	for before := 0; before != len(set); {
		before = len(set)
		for _, p := range table {
			if set[p.parent] {
				set[p.id] = true
			}
		}
	}
}

// processesFromPS returns the processes without their names, or nil if ps fails.
func processesFromPS() (table []process) {
	out, _ := exec.Command("/bin/ps", "-A", "-o", "pid=", "-o", "stat=", "-o", "ppid=", "-o", "pgid=").Output()
	for line := range strings.Lines(string(out)) {
		if p, ok := parseColumns(line); ok {
			table = append(table, p)
		}
	}
	return table
}
