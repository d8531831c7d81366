//go:build linux

package agent

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfast-db/holdfast/test/guest/writelog"
)

// recorder is a drive whose writes are being logged.
type recorder struct {
	drive
	log *device
}

// recording is the log of a workload. A workload runs once, and its log then yields any number of power cuts.
type recording struct {
	drive
	*writelog.Log
}

// record runs a workload on new volumes, between the marks "begin" and "end".
func (t *trial) record(fileSystems []string, workload func(recorder)) recording {
	d := t.newDrive(roomy, fileSystems...)
	t.must(t.attempt(func() {
		r := recorder{d, t.newDevice("log", d.bytes(), "log-writes", dataDisk+" "+logDisk)}
		t.format(d, r.log.path)
		t.must(r.mark("begin"))
		workload(r)
		t.must(r.mark("end"))
	}))
	source := t.openDirect(logDisk)
	t.cleanup(func() { source.Close() })
	log, err := writelog.Read(source)
	t.must(err)
	return recording{d, log}
}

// mark adds a text without spaces to the log. It is safe for concurrent use.
func (r recorder) mark(text string) error { return r.log.message("mark " + text) }

// renamed returns the mark for the renaming of a member's file that had an extension.
func renamed(m *member, extension string) string { return "renamed:" + m.name + extension }

// markRenames marks the renames in a member's directories, so that cuts can be placed near them.
func (t *trial) markRenames(r recorder, m *member) {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	t.must(err)
	events := os.NewFile(uintptr(fd), "inotify")
	t.cleanup(func() { events.Close() })
	for _, dir := range []string{m.dir + "/member/wal", m.dir + "/member/snap"} {
		_, err := unix.InotifyAddWatch(fd, dir, unix.IN_MOVED_FROM)
		t.must(err)
	}
	go func() {
		buffer := make([]byte, 4096)
		for {
			n, err := events.Read(buffer)
			if err != nil {
				return
			}
			for rest := buffer[:n]; len(rest) > 0; {
				end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(rest[12:])
				name := bytes.TrimRight(rest[unix.SizeofInotifyEvent:end], "\x00")
				_ = r.mark(renamed(m, filepath.Ext(string(name)))) // a part fails if it finds no mark
				rest = rest[end:]
			}
		}
	}()
}

// cut is a power cut at an index of the log.
type cut struct {
	subject string
	index   int
	torn    bool // the drive stores a random part of its cache, instead of none
}

// find returns the indexes after the marks with a prefix. There is at least one.
func (t *trial) find(r recording, prefix string) (indexes []int) {
	for _, m := range r.Marks(prefix, r.Len()) {
		indexes = append(indexes, m.After)
	}
	t.require(len(indexes) > 0, "the workload never reached %q", prefix)
	return indexes
}

// during returns up to n cuts between the first marks with two prefixes.
func (t *trial) during(r recording, subject string, n int, from, to string) []cut {
	return spread(t.random, subject, n, between(r.Points(0, r.bytes()), t.find(r, from)[0], t.find(r, to)[0]))
}

// near returns up to n cuts among the changes to a volume that surround the marks with a prefix.
func (t *trial) near(r recording, subject string, n int, v *volume, prefix string) []cut {
	return spread(t.random, subject, n, around(r.Points(v.start, v.start+v.bytes), t.find(r, prefix)))
}

// last returns the cut at the end of the workload.
func (t *trial) last(r recording) []cut {
	return []cut{{subject: "after the last write", index: t.find(r, "end")[0]}}
}

func between(points []int, from, to int) []int {
	return slices.DeleteFunc(points, func(p int) bool { return p < from || p >= to })
}

// around returns the two points before each index, and the five points from that index on. A rename becomes durable
// after its mark, and the steps that rely on the rename follow.
func around(points, indexes []int) (near []int) {
	for _, index := range indexes {
		i, _ := slices.BinarySearch(points, index)
		near = append(near, points[max(i-2, 0):min(i+5, len(points))]...)
	}
	slices.Sort(near)
	return slices.Compact(near)
}

// spread divides the points into n equal ranges, and draws a cut from each range. About half of the cuts are torn.
func spread(random *rand.Rand, subject string, n int, points []int) (cuts []cut) {
	n = min(n, len(points))
	for i := range n {
		choices := points[i*len(points)/n : (i+1)*len(points)/n]
		cuts = append(cuts, cut{subject, choices[random.IntN(len(choices))], random.IntN(2) == 0})
	}
	return cuts
}

// cutPower mounts the volumes as each cut leaves them, and calls verify. The errors of verify are findings.
func (t *trial) cutPower(r recording, cuts []cut, verify func(cut)) {
	slices.SortStableFunc(cuts, func(a, b cut) int { return a.index - b.index })
	t.zero(r.drive)
	disk := t.openDirect(dataDisk)
	defer disk.Close()
	replayed := 0
	for i, c := range cuts {
		t.progress("cut %d of %d, %s", i+1, len(cuts), c.subject)
		t.must(r.Replay(disk, replayed, c.index))
		replayed = c.index
		t.must(t.attempt(func() {
			t.mountCut(r, c)
			t.judge(fmt.Sprintf("%s (entry %d, torn: %v)", c.subject, c.index, c.torn), func() { verify(c) })
		}))
		t.result.Cuts++
	}
}

// mountCut mounts a copy-on-write snapshot of dataDisk, so that recovery leaves that disk unchanged for the next cut.
func (t *trial) mountCut(r recording, c cut) {
	snapshot := t.newDevice("cut", r.bytes(), "snapshot", dataDisk+" "+scratchDisk+" N 256")
	if c.torn {
		disk := t.openDirect(snapshot.path)
		defer disk.Close()
		torn, err := r.Tear(disk, c.index, t.random)
		t.must(err)
		if torn {
			t.result.Torn++
		}
	}
	for i, v := range r.drive {
		t.attach(v, i, snapshot.path)
		t.mount(v)
	}
}
