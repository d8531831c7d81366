//go:build linux

package agent

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// exitIOError is the exit code of a member whose disk has failed.
const exitIOError = 74

// ioErrors fails a sole member's writes, and restarts the member without a reboot. The page cache may then have data
// that the drive lacks, and a member that builds on such data loses its later writes in the next power cut.
func ioErrors(t *trial, fs string) {
	const rounds = 2
	var members []*member
	remounts := 0
	r := t.record([]string{fs}, func(r recorder) {
		members = t.membersOn(r.drive, "")
		l := &load{mark: r.mark}
		t.start(members...)
		t.must(l.add(members[0], 5))
		for range rounds {
			t.failWrites(l, members[0], r.drive[0])
			if t.remountIfStopped(r.drive[0]) {
				remounts++
			}
			t.start(members...)
			t.must(members[0].compareWith(l.acks))
			t.must(l.add(members[0], 5))
			t.must(r.mark("restarted"))
		}
	})
	var cuts []cut
	for _, index := range t.find(r, "restarted") {
		cuts = append(cuts, cut{subject: "after a restart", index: index})
	}
	t.restartAfter(r, members, cuts)
	t.result.Note = fmt.Sprintf("%d restarts, %d of them after a remount", rounds, remounts)
}

// failWrites fails the volume's writes until the member has exited.
func (t *trial) failWrites(l *load, m *member, v *volume) {
	unix.Sync() // a pending journal commit would fail too, and the remount would then empty the page cache
	t.must(v.failWrites())
	t.require(l.put(m, largePrefix+"0") != nil, "a put was acknowledged while every write failed")
	if t.server == Holdfast {
		code := t.wait(m.process)
		t.require(code == exitIOError, "the exit code after a failed write is %d, not %d: %s", code, exitIOError, m.said())
	}
	t.stop(m.process, syscall.SIGKILL)
	t.must(v.heal())
}

// remountIfStopped remounts a file system that refuses writes, as each does after a failed write to its own journal.
func (t *trial) remountIfStopped(v *volume) bool {
	if os.WriteFile(v.dir+"/probe", nil, 0o600) == nil {
		return false
	}
	t.must(unix.Unmount(v.dir, 0))
	t.must(mount(v.device.path, v.dir, v.fs, 0))
	return true
}
