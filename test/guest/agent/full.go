//go:build linux

package agent

import (
	"fmt"
	"os"
	"syscall"
)

// A small volume must hold dataMiB of data that is overwritten and compacted, without a setting.
const (
	smallMiB = 256
	dataMiB  = 10
)

func (t *trial) plainDrive(sizeMiB int64, fileSystems ...string) drive {
	d := t.newDrive(sizeMiB*mib, fileSystems...)
	t.format(d, dataDisk)
	return d
}

func smallVolume(t *trial)  { t.outlast(t.plainDrive(smallMiB, "ext4"), 3*smallMiB/2) }
func smallVolumes(t *trial) { t.outlast(t.plainDrive(smallMiB, "ext4", "ext4", "ext4"), smallMiB) }

// outlast writes more than the file systems hold. No put may be refused, and a restart must find all data.
func (t *trial) outlast(d drive, totalMiB int) {
	members := t.membersOn(d, "")
	l := new(load)
	t.start(members...)
	peak := t.churn(l, members[0], d, totalMiB)
	t.restart(l, members...)
	t.result.Note = fmt.Sprintf("%d MiB written, at most %d of %d MiB in use", totalMiB, peak, smallMiB)
}

// churn overwrites the data, and returns the most space that a volume had in use after a round.
func (t *trial) churn(l *load, m *member, d drive, totalMiB int) (peakMiB int64) {
	for written := 0; written < totalMiB; written += dataMiB {
		t.progress("writing, %d of %d MiB", written, totalMiB)
		err := l.overwrite(m, dataMiB)
		t.require(err == nil, "after %d MiB of puts, with %d MiB in use: %v", written, d[0].usedMiB(), err)
		for _, v := range d {
			peakMiB = max(peakMiB, v.usedMiB())
		}
	}
	return peakMiB
}

// restart kills and starts the members, and verifies their data.
func (t *trial) restart(l *load, members ...*member) {
	for _, m := range members {
		t.must(m.running())
		t.stop(m.process, syscall.SIGKILL)
	}
	t.start(members...)
	t.verify(l.acks, members...)
}

// exhaust overwrites the data until a request fails, and returns that error.
func (t *trial) exhaust(l *load, m *member) error {
	for written := 0; ; written += dataMiB {
		t.require(written < 2*smallMiB, "%d MiB of puts haven't filled the volume", written)
		t.progress("filling the volume, %d MiB", written)
		if err := l.overwrite(m, dataMiB); err != nil {
			return err
		}
	}
}

// filledByOthers lets another file take all free space, and then removes that file. The member must refuse puts and
// resume by itself. Btrfs needs space even to overwrite a file, so the member may exit there.
func filledByOthers(t *trial, fs string) {
	d := t.plainDrive(2*smallMiB, fs)
	m := t.membersOn(d, "")[0]
	l := new(load)
	t.start(m)
	t.must(l.add(m, 5))
	ballast := t.fill(d[0])
	err := t.exhaust(l, m)
	if fs == "btrfs" && !outOfSpace(err) {
		code := t.wait(m.process)
		t.require(code == exitIOError, "the exit code on a full disk is %d, not %d: %s", code, exitIOError, m.said())
		t.must(os.Remove(ballast))
		syscall.Sync() // Btrfs frees the space with its next commit
		t.start(m)
		t.result.Note = "exited with code 74, and started again"
	} else {
		t.require(outOfSpace(err), "a put must be refused for lack of space, but: %v", err)
		t.must(m.compareWith(l.acks))
		t.must(os.Remove(ballast))
		t.result.Note = "refused puts, and resumed"
	}
	t.await("puts to resume", func() error { return m.explain(l.put(m, "")) })
	t.must(l.overwrite(m, dataMiB))
	t.restart(l, m)
}
