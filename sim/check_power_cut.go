package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
)

// cutSampler chooses the disk operations at which checkPowerCut runs. A trial costs a whole recovery, so the sampler
// favors rare operations: the k-th operation of a place has a trial with probability 1/(cutRarity·k).
type cutSampler struct {
	draw   draw
	visits map[cutPlace]int
}

const (
	cutRarity = 2
	// cutBytes bounds the average size of a trial: a disk with n times this size has one trial in n+1.
	cutBytes = 2 << 20
	// startCutPercent of the ordinary starts end with a trial.
	startCutPercent = 20
	// changesAfterError is the number of changes to the disk that count as the reaction to a failed change.
	changesAfterError = 16
)

// cutPlace is a class of disk operations.
type cutPlace struct {
	kind disk.OpKind
	ext  string
	// The situation: whether the member has a WAL, has completed its start, and reacts to a failed change.
	created, running, afterError bool
}

func newCutSampler(seed uint64) cutSampler {
	return cutSampler{draw: newDraw(seed, "power cuts"), visits: map[cutPlace]int{}}
}

// due counts an operation that changes n's disk, and reports whether to try a power cut before that operation.
func (s *cutSampler) due(n *Node, op disk.Op) bool {
	if n.damage.present {
		return false
	}
	place := cutPlace{op.Kind, path.Ext(op.Name), n.incarnation != 0, n.up, n.checker.reacting > 0}
	s.visits[place]++
	return s.draw.IntN(cutRarity*s.visits[place]) == 0
}

// noteReaction counts down the changes after a failed change.
func (ck *nodeChecker) noteReaction(op disk.Op, err error) {
	switch {
	case !op.Kind.Changes():
	case err == nil || errors.Is(err, disk.ErrNotExist) || errors.Is(err, disk.ErrExist):
		ck.reacting = max(0, ck.reacting-1)
	default:
		ck.reacting = changesAfterError
	}
}

const checkPromises = "S7 a power cut would keep all promises"

// checkPowerCut cuts the power of a copy of the disk. The member must recover from that copy, without its peers, all
// that it has promised (property S7).
func (ck *nodeChecker) checkPowerCut(when string) {
	n := ck.n
	if !n.w.seeksLatentFaults() || n.damage.present {
		return
	}
	d := n.w.cuts.draw
	if d.Int64N(1+n.fs.Used()/cutBytes) != 0 {
		return
	}
	fs := n.fs.Crash(d.Rand, pick(d, disk.CrashOptions{DropAll: true}, disk.CrashOptions{TearAll: true}, disk.CrashOptions{}))
	fs.SetSpace(-1)
	err := readNotes(fs)
	if err == nil && ck.knowsDurableState() {
		err = ck.recoverCopy(fs, d)
	}
	if err != nil {
		ck.latent(checkPromises, "after a power cut %s: %v", when, err)
	}
}

// knowsDurableState reports whether the shadow describes the disk. The shadow doesn't while a start creates the WAL,
// forces a new cluster, or reacts to a failed read, nor if the member runs without syncs.
func (ck *nodeChecker) knowsDurableState() bool {
	n := ck.n
	if n.w.plan.unsynced() {
		return false
	}
	return n.incarnation != 0 && n.force != forceAsked && !ck.misled.any() && (n.up || !n.disk.misread)
}

// checkSegmentOrder checks that a running member syncs a segment before it writes to the next (property S7). The next
// segment's first batch declares the whole earlier log durable, even if the member runs without syncs.
func (ck *nodeChecker) checkSegmentOrder(op disk.Op, err error) {
	dirty := &ck.n.disk.dirtySegment
	switch {
	case !isLog(op) || err != nil:
	case op.Kind == disk.OpWrite:
		if *dirty != "" && *dirty != op.Name {
			ck.latent(checkPromises, "%s is written before %s is synced", op.Name, *dirty)
		}
		*dirty = op.Name
	case op.Kind == disk.OpSync && op.Name == *dirty:
		*dirty = ""
	}
}

// readNotes returns an error if a note in the data directory is unreadable.
func readNotes(fs *disk.Mem) error {
	names, _ := fs.List(dataDir) // the first start may not have created the directory yet
	for _, name := range names {
		if path.Ext(name) != ".json" {
			continue
		}
		if _, err := recovery.LoadNote(fs, path.Join(dataDir, name), new(any)); err != nil {
			return err
		}
	}
	return nil
}

// recoverCopy opens the member on a copy of its disk, and returns an error unless it finds a possible durable state.
func (ck *nodeChecker) recoverCopy(fs *disk.Mem, d draw) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("recovery panics: %v", p)
		}
	}()
	r, err := replica.Open(ck.configOfCopy(fs, d))
	if err != nil {
		return err
	}
	return ck.compareCopy(r)
}

// configOfCopy returns the settings with which a check opens the member on a copy of its disk.
func (ck *nodeChecker) configOfCopy(fs disk.FS, d draw) replica.Config {
	n := ck.n
	c := replica.DefaultConfig()
	c.FS = fs
	c.Dir = dataDir
	c.SnapshotBenches = &n.w.benches
	c.Member = n.id
	c.Cluster = clusterID
	c.Initial = n.initial
	c.Rand = d.Rand
	c.Lineages = true
	c.SegmentBytes = n.w.plan.Replica.SegmentBytes
	c.HistoryChunkBytes = n.w.plan.Replica.HistoryChunkBytes
	return c
}

func (ck *nodeChecker) compareCopy(r *replica.Replica) error {
	n := ck.n
	found := raftOf(r).Status()
	if damaged := r.DamagedSnapshots(); len(damaged) > 0 && !n.damage.ever {
		return damaged[0]
	}
	if found.Incarnation != n.incarnation {
		return errors.New("the member would start with a new WAL")
	}
	if n.up && r.Recovered().Boot <= n.rep.Recovered().Boot {
		return fmt.Errorf("the member would repeat boot %d", r.Recovered().Boot)
	}
	matches := func(o shadow) bool { return o.matches(raftOf(r), found) }
	if slices.ContainsFunc(ck.shadow.outcomes(n.w.plan.splitsWrites()), matches) {
		return nil
	}
	if _, installed := ck.afterInstallation(r, found); installed {
		return nil
	}
	return fmt.Errorf("the member would recover term %d vote %v log [%d, %d], but its durable state is %s", found.Term, found.Vote, found.First, found.Last, ck.shadow.text())
}
