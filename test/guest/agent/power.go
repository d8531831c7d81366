//go:build linux

package agent

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// control shows that a cut loses unsynced writes, and that the oracle notices.
func control(t *trial, fs string) {
	var m *member
	r := t.record([]string{fs}, func(r recorder) {
		m = t.membersOn(r.drive, "--unsafe-no-fsync")[0]
		l := &load{mark: r.mark}
		t.start(m)
		t.must(l.add(m, 5))
		unix.Sync()
		t.must(l.add(m, 20))
	})
	t.cutPower(r, t.last(r), func(c cut) {
		t.start(m)
		err := m.compareWith(t.acksAt(r, c))
		var lost lostError
		t.require(errors.As(err, &lost), "a member without syncs must lose writes, but the result is: %v", err)
		t.result.Note = fmt.Sprintf("lost %d of %d writes, as it must", lost.lost, lost.of)
	})
}

// firstStart cuts the power while a sole member creates its data directory, and during its first writes.
func firstStart(t *trial, fs string) {
	var members []*member
	r := t.record([]string{fs}, func(r recorder) {
		members = t.membersOn(r.drive, "")
		t.start(members...)
		t.must((&load{mark: r.mark}).add(members[0], 5))
	})
	n := 8
	if t.server == Etcd { // only a comparison
		n = 3
	}
	t.restartAfter(r, members, t.during(r, "first start", n, "begin", ackPrefix), t.last(r))
}

// frequentSnapshots makes a member take snapshots, and discard its WAL, after little data.
const frequentSnapshots = "--snapshot-catchup-entries=10 --snapshot-count=40"

func (t *trial) snapshotFlags() string {
	if t.server == Etcd {
		return frequentSnapshots
	}
	return frequentSnapshots + fmt.Sprint(" --snapshot-wal-bytes=", 8*mib)
}

// turnoverMiB is enough WAL for a member to discard a segment, although it always keeps 64 MiB.
const turnoverMiB = 90

func (t *trial) write(l *load, m *member, totalMiB int) {
	for written := range totalMiB {
		if written%20 == 0 {
			t.progress("writing, %d of %d MiB", written, totalMiB)
		}
		t.must(l.overwrite(m, 1))
	}
}

// underLoad cuts the power of a sole member that takes snapshots and recycles WAL segments.
func underLoad(t *trial, fs string) {
	var members []*member
	r := t.record([]string{fs}, func(r recorder) {
		members = t.membersOn(r.drive, t.snapshotFlags())
		t.start(members...)
		totalMiB := 10 // etcd recycles no segments, and its snapshots depend on the number of entries
		if t.server == Holdfast {
			t.markRenames(r, members[0])
			totalMiB = turnoverMiB + 30
		}
		t.write(&load{mark: r.mark}, members[0], totalMiB)
	})
	cuts := t.during(r, "writes", 3, ackPrefix, "end")
	if t.server == Holdfast {
		cuts = slices.Concat(cuts,
			t.near(r, "snapshot", 3, r.drive[0], renamed(members[0], ".tmp")),
			t.near(r, "retiring a segment", 2, r.drive[0], renamed(members[0], ".wal")),
			t.near(r, "recycling a segment", 3, r.drive[0], renamed(members[0], ".spare")))
	}
	t.restartAfter(r, members, cuts, t.last(r))
}

// cluster cuts the power of three members at once, each on another file system: during their first start, under load,
// and while each member in turn installs a snapshot.
func cluster(t *trial) {
	var members []*member
	r := t.record(fileSystems, func(r recorder) {
		members = t.membersOn(r.drive, t.snapshotFlags())
		l := &load{mark: r.mark}
		t.start(members...)
		t.must(l.add(members[0], 20))
		for i, follower := range members {
			other := members[(i+1)%len(members)]
			t.markRenames(r, follower)
			t.stop(follower.process, syscall.SIGTERM)
			t.write(l, other, turnoverMiB)
			t.start(follower)
			t.must(l.add(follower, 10))
		}
	})
	cuts := slices.Concat(t.during(r, "first start", 4, "begin", ackPrefix), t.during(r, "writes", 1, ackPrefix, "end"))
	for i, v := range r.drive {
		cuts = append(cuts, t.near(r, "snapshot install on "+v.fs, 2, v, renamed(members[i], ".part"))...)
	}
	t.restartAfter(r, members, cuts, t.last(r))
}

// damage matches the log lines of a member that has found corruption, which a power cut must never cause.
var damage = regexp.MustCompile(`damaged|corruption`)

// restartAfter requires that the members start after each cut, and have every write that was acknowledged before the cut.
func (t *trial) restartAfter(r recording, members []*member, cuts ...[]cut) {
	t.cutPower(r, slices.Concat(cuts...), func(c cut) {
		t.start(members...)
		t.verify(t.acksAt(r, c), members...)
		// In a cluster, a repair or a rejoin would hide a loss.
		for _, m := range members {
			_, err := os.Stat(m.dir + "/member/set-aside")
			t.require(errors.Is(err, os.ErrNotExist), "%s has set its data aside: %s", m.name, m.said())
			t.require(!damage.MatchString(m.warnings()), "%s has found damage: %s", m.name, m.said())
		}
	})
	t.result.Note = fmt.Sprint(len(r.Marks(ackPrefix, r.Len())), " acknowledged writes")
}
