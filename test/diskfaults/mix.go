package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/wal"
)

const (
	// mixKeys are written at each step of a round.
	mixKeys = 12
	// remembered is how long members take to write down how far the others' logs go (raft/doc.go: a second).
	remembered = 1500 * time.Millisecond
)

// mixRound performs a seed's random choices, and checks the cluster's outcome by rules (mix_judge.go). Index i of the
// draw is machine i+1.
type mixRound struct {
	*draw
	*cluster
	allowed time.Duration // until all members are back
	disks   [3]diskState
	began   time.Time // when the last member was started
}

// diskState is the harness's record of the disk with which a member starts.
type diskState struct {
	identity wal.Identity              // before the fault
	copied   int                       // acknowledged keys when the copy was taken
	known    int                       // acknowledged keys when the disk was last in use
	held     int                       // keys that are certainly on it
	spoilt   struct{ first, last int } // with damaged: the keys in that record
}

func (r *mixRound) begin() {
	for i, n := range all {
		if r.releases == allOld || r.releases == oneOld && i == r.old {
			binary, err := proc.Released(r.Context, proc.Releases[0])
			r.Must("build the release", err)
			r.Member(n).SetBinary(binary)
		}
	}
	r.startReady(all...)
	if r.large {
		for _, n := range all {
			r.fillSnapshots(n, 1)
		}
	}
	r.writeKeys()
}

// writeKeys writes through the running members.
func (r *mixRound) writeKeys() {
	via := r.running()
	if len(via) == 0 {
		r.Must("put", errors.New("no member is running"))
	}
	r.Must(fmt.Sprint("put through the members ", via), r.retryWrite(patience, mixKeys, via...))
}

// copyDisks copies disks of members that are down, and lets the cluster take more keys after each copy.
func (r *mixRound) copyDisks() {
	if r.site {
		r.Must("stop", r.Pool.Stop(patience))
	}
	for _, i := range r.copies {
		if r.Member(i + 1).Running() {
			r.endOne(i)
		}
		r.disks[i].copied = r.written
		r.saveDisk(i + 1)
		if !r.site {
			r.restartAndWrite(i + 1)
		}
	}
	if r.site {
		r.restartAndWrite(all...)
	}
}

func (r *mixRound) restartAndWrite(ns ...int) {
	r.startReady(ns...)
	r.writeKeys()
	r.Await(all...) // so that the next copy has all keys
	r.Pause(remembered)
}

func (r *mixRound) endOne(i int) {
	if r.members[i].killed {
		r.kill(i + 1)
	} else {
		r.stop(i + 1)
	}
}

// endMembers ends them one after the other, and gives each the disk that was drawn.
func (r *mixRound) endMembers() {
	for i := range r.disks {
		r.disks[i].held = r.written
	}
	down := 0
	for _, i := range r.ends {
		if r.members[i].fate == runsOn {
			continue
		}
		r.endOne(i)
		r.disks[i].known = r.written
		if down++; down > 1 {
			continue
		}
		r.writeKeys()
		for other := range r.disks {
			if other != i {
				r.disks[other].held = r.written // the quorum needed both
			}
		}
	}
	for i, n := range all {
		if r.members[i].fate == runsOn {
			r.disks[i].known = r.written
		}
		r.disks[i].identity = r.identity(n)
		r.exchange(i)
	}
}

func (r *mixRound) identity(n int) wal.Identity {
	identity, err := wal.Identify(disk.ReadOnly{}, r.Member(n).WALDir())
	r.Must("identify a disk", err)
	return identity
}

// exchange applies the drawn fault to a disk.
func (r *mixRound) exchange(i int) {
	n, disk, drawn := i+1, &r.disks[i], r.members[i]
	switch drawn.fate {
	case older, forced:
		disk.known, disk.held = disk.copied, disk.copied
		r.loadDisk(n, n)
	case emptied:
		disk.known, disk.held = 0, 0
		r.Wipe(n)
	case damaged:
		at := r.locate(n, keyName(disk.held*drawn.part/16))
		var err error
		disk.spoilt.first, disk.spoilt.last, err = at.keys()
		r.Must("read a record", err)
		disk.held = max(disk.spoilt.first-1, 0) // the key before may count as damaged, too, if the leader has changed in between
		r.Must("damage a record", placeFaults[drawn.fault].harm(at))
	case superLost:
		disk.known = 0
		r.Must("remove the superblock", os.Remove(filepath.Join(r.Member(n).WALDir(), "super")))
	}
}

// startMembers starts the members in the order of the draw.
func (r *mixRound) startMembers() {
	r.startBeside(false)
	for turn, i := range r.starts {
		n, drawn := i+1, r.members[i]
		if drawn.fate == runsOn {
			continue
		}
		if r.releases == allOld {
			r.Member(n).SetBinary(r.Bin.Holdfast)
		}
		if drawn.fate == forced {
			r.force(n)
		}
		r.Start(n)
		if turn == 0 && r.count(emptied) == 2 {
			r.awaitPeerPort(n)
		}
		r.Pause(drawn.pause)
	}
	n := r.old + 1
	if r.releases == oneOld {
		r.Pause(idle)
		if r.Member(n).Running() {
			r.stop(n)
		}
		r.Member(n).SetBinary(r.Bin.Holdfast)
		r.Start(n)
	}
	r.began = time.Now()
	r.startBeside(true)
}

// startBeside starts those copies that come last, or the others.
func (r *mixRound) startBeside(last bool) {
	for _, c := range r.beside {
		n := c.member + 1
		if c.last == last {
			r.loadDisk(n+copyOffset, n)
			if c.forced {
				r.Set("force-new-cluster", "true", n+copyOffset)
			}
			r.Start(n + copyOffset)
			r.Ignore(n + copyOffset)
		}
	}
}

// force starts a member with --force-new-cluster while the others have a quorum. The member must refuse.
func (r *mixRound) force(n int) {
	r.writeKeys()
	for i, other := range all {
		if other != n {
			r.disks[i].known, r.disks[i].held = r.written, r.written
		}
	}
	ctx, cancel := context.WithTimeout(r.Context, recoveryTime)
	defer cancel()
	r.Set("force-new-cluster", "true", n)
	r.Start(n)
	r.Set("force-new-cluster", "", n)
	if r.Member(n).WaitReady(ctx) == nil || ctx.Err() != nil || !r.logged(n, "--force-new-cluster: ") {
		r.violated("n%d accepted --force-new-cluster although a quorum was running", n)
	}
}

func (r *mixRound) awaitPeerPort(n int) {
	r.Retry("dial the peer port", n, func(context.Context, *clientv3.Client) error {
		c, err := net.Dial("tcp", strings.TrimPrefix(r.PeerURL(n), "http://"))
		if err != nil {
			return err
		}
		return c.Close()
	})
}
