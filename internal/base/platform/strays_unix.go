//go:build unix

package platform

import (
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// strays are the descendants of a job's command that have left its process group, as timeout does. A stray that has also
// left the session is a daemon. Strays stay descendants of this process, which adopts orphans. Only Linux can list them.
type strays struct {
	foreign    map[int]bool // the groups of earlier descendants, as in "holdfast lock ... > >(tee log)"
	terminated map[int]bool // the groups that got a stop signal
}

// newStrays is called before the command starts.
func newStrays() strays {
	s := strays{foreign: map[int]bool{}, terminated: map[int]bool{}}
	for _, p := range descendants() {
		s.foreign[p.group] = true
	}
	return s
}

// descendants returns this process and its descendants.
func descendants() []process {
	table := processesFromProc()
	found := map[int]bool{os.Getpid(): true}
	addDescendants(found, table)
	return slices.DeleteFunc(table, func(p process) bool { return !found[p.id] })
}

// processes lists the job. Another user's process is left out, because no signal could end the wait for that process.
func (j *Job) processes(daemons bool) []process {
	own, _ := unix.Getsid(0)
	table, earlier := descendants(), map[int]bool{}
	for _, p := range table {
		if j.foreign[p.group] && p.id != os.Getpid() {
			earlier[p.id] = true
		}
	}
	addDescendants(earlier, table) // an earlier child can create groups at any time
	return slices.DeleteFunc(table, func(p process) bool {
		session, _ := unix.Getsid(p.id)
		foreign := j.foreign[p.group] || earlier[p.id] || p.group <= 1 // a signal to -1 would reach all processes
		return p.zombie || foreign || session != own && !daemons || syscall.Kill(p.id, 0) != nil
	})
}

// SignalStrays sends SIGKILL, a stop signal or no signal (0) to the job's processes outside its group, and reports whether any
// such process remains. Daemons count only if daemons is set. The listing is slow, and can block.
//
// A second stop signal would interrupt a cleanup. So a group gets that signal once, and only when no parent is left to pass it on.
func (j *Job) SignalStrays(s syscall.Signal, daemons bool) (remain bool) {
	for _, p := range j.processes(daemons) {
		if p.group == j.group {
			continue
		}
		remain = true
		if s == syscall.SIGKILL || s != 0 && p.parent == os.Getpid() && !j.terminated[p.group] {
			j.terminated[p.group] = true
			_ = syscall.Kill(-p.group, s)
			_ = syscall.Kill(-p.group, syscall.SIGCONT) // the terminal may have stopped the group
		}
	}
	return remain
}
