package diskfaults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// fate is the change to a member's disk while the member is down.
type fate int

const (
	runsOn    fate = iota // the member doesn't end
	kept                  // as it is
	older                 // exchanged for the copy that was taken of it
	emptied               // nothing is left
	damaged               // in one place of its log
	superLost             // the file that knows what was promised is gone
	// forced: an operator starts the member on the older copy with --force-new-cluster, beside a quorum. The member
	// refuses, and the operator starts it without the flag.
	forced
)

var fateNames = [...]string{
	"keeps running", "keeps its disk", "is rolled back to the copy", "is wiped", "is corrupted", "loses its superblock",
	"is started with --force-new-cluster on the older copy, then without",
}

// releases says which members run the last release at the beginning. All members run this build in the end.
type releases int

const (
	today  releases = iota
	oneOld          // one member; it is upgraded last
	allOld          // all members; they are upgraded while they are down
)

// draw holds the random choices of one round. It depends on nothing but the seed.
type draw struct {
	seed     uint64
	releases releases
	old      int // the released member, with oneOld
	// site: copies are taken of all disks taken at the same time, with no member running, and two or three of them are put back.
	// Then nobody can know what came later. Else disks are copied one after the other, while the other members run.
	site    bool
	large   bool  // there is more data than a log keeps, so that members send each other snapshots
	copies  []int // members whose disks are copied, in this order
	members [3]memberDraw
	ends    []int // in which order the members end, and the others take keys if they can
	starts  []int
	beside  []besideDraw
}

type memberDraw struct {
	fate   fate
	killed bool // else it is asked to end
	fault  int  // with damaged: of placeFaults
	part   int  // with damaged: in this sixteenth of the keys
	pause  time.Duration
}

// besideDraw is a process on a copied disk, at addresses of its own, in reach of the cluster.
type besideDraw struct {
	member int
	forced bool // with --force-new-cluster
	last   bool // it starts after the members; else before them
}

// placeFaults leave the file of the log where it is.
var placeFaults = logFaults[:len(logFaults)-1]

func newDraw(seed uint64) *draw {
	r := rand.New(rand.NewPCG(seed, 0))
	d := &draw{seed: seed, copies: r.Perm(3), ends: r.Perm(3), starts: r.Perm(3), old: r.IntN(3)}
	switch r.IntN(8) {
	case 0, 1:
		d.releases = oneOld
	case 2:
		d.releases = allOld
	}
	d.large = r.IntN(8) == 0
	d.site = d.releases == today && r.IntN(6) == 0
	for i := range d.members {
		d.members[i] = memberDraw{
			fate: d.fate(r, i), killed: r.IntN(2) == 0, fault: r.IntN(len(placeFaults)), part: 1 + r.IntN(14),
			pause: time.Duration(r.IntN(4)*r.IntN(1000)) * time.Millisecond,
		}
	}
	if d.count(emptied) == 3 {
		d.members[r.IntN(3)].fate = kept // else there is nothing to judge by
	}
	if d.site && d.count(older) == 0 {
		d.members[r.IntN(3)].fate = older
	}
	if i := slices.IndexFunc(d.members[:], func(m memberDraw) bool { return m.fate == older }); i >= 0 && d.releases == today &&
		d.count(runsOn)+d.count(kept) == 2 && r.IntN(2) == 0 {
		d.members[i].fate = forced
		d.starts = append(slices.DeleteFunc(d.starts, func(j int) bool { return j == i }), i)
	}
	d.copies = d.copies[:max(1, r.IntN(4))]
	for i, m := range d.members {
		if (m.fate == older || m.fate == forced || d.site) && !slices.Contains(d.copies, i) {
			d.copies = append(d.copies, i)
		}
	}
	if d.releases == today && r.IntN(2) == 0 {
		for _, i := range d.copies[:1+r.IntN(len(d.copies))] {
			d.beside = append(d.beside, besideDraw{i, r.IntN(3) == 0, r.IntN(2) == 0})
		}
	}
	// Two emptied members that reach nobody else for an election timeout begin a new cluster (docs/reference/recovery-rules.md), so a
	// member that has data starts first.
	if d.count(emptied) == 2 {
		slices.SortStableFunc(d.starts, func(a, b int) int { return d.isEmptied(a) - d.isEmptied(b) })
	}
	return d
}

func (d *draw) fate(r *rand.Rand, i int) fate {
	one := []fate{runsOn, kept, kept, kept, older, older, emptied, emptied, damaged, damaged, superLost}[r.IntN(11)]
	switch {
	case d.site:
		return []fate{older, older, older, emptied}[r.IntN(4)]
	case d.releases == oneOld && i == d.old && one != runsOn:
		return kept // the round tests this build's repairs, not those of the release
	case d.releases == allOld && one == runsOn:
		return kept
	}
	return one
}

func (d *draw) count(f fate) (n int) {
	for _, m := range d.members {
		if m.fate == f {
			n++
		}
	}
	return n
}

func (d *draw) isEmptied(i int) int {
	if d.members[i].fate == emptied {
		return 1
	}
	return 0
}

// sound reports whether a quorum has disks that no other disk proves to be old.
func (d *draw) sound() bool {
	return d.count(runsOn)+d.count(kept) >= 2 || d.site && d.count(older) >= 2
}

// String tells the round in words.
func (d *draw) String() string {
	var b strings.Builder
	switch d.releases {
	case oneOld:
		fmt.Fprintf(&b, "n%d runs release %s and is upgraded last; ", d.old+1, proc.Releases[0])
	case allOld:
		fmt.Fprintf(&b, "all members run release %s and are upgraded while down; ", proc.Releases[0])
	}
	if d.large {
		b.WriteString("snapshots and a short log; ")
	}
	b.WriteString("disk copies of " + names(d.copies))
	if d.site {
		b.WriteString(" taken at the same time")
	}
	for _, i := range d.ends {
		m := d.members[i]
		fmt.Fprintf(&b, "; n%d ", i+1)
		if m.fate != runsOn {
			if m.killed {
				b.WriteString("is killed, ")
			} else {
				b.WriteString("is stopped, ")
			}
		}
		b.WriteString(fateNames[m.fate])
		if m.fate == damaged {
			fmt.Fprintf(&b, " (%s, after %d/16 of the keys)", placeFaults[m.fault].Name, m.part)
		}
	}
	for _, c := range d.beside {
		fmt.Fprintf(&b, "; a duplicate of n%d starts from the copy", c.member+1)
		if c.last {
			b.WriteString(", last")
		}
		if c.forced {
			b.WriteString(", with --force-new-cluster")
		}
	}
	b.WriteString("; starts:")
	for _, i := range d.starts {
		if d.members[i].fate != runsOn {
			fmt.Fprintf(&b, " n%d, %v,", i+1, d.members[i].pause)
		}
	}
	return strings.TrimSuffix(strings.TrimSuffix(b.String(), ","), "; starts:")
}

func names(members []int) string {
	var all []string
	for _, i := range members {
		all = append(all, fmt.Sprintf("n%d", i+1))
	}
	return strings.Join(all, ", ")
}
