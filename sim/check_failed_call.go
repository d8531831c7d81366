package sim

import (
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/failcall"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/sim/internal/host"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// A trap must wait for a rare step, and an ignored error then does harm only after a second fault. Check S8 needs neither.
// It performs the work on a stopped member's disk itself, on copies, and fails one call each time (package failcall).

const checkReported = "S8 a failed call of the disk is reported"

// diskTask is some work on the disk of a stopped member.
type diskTask struct {
	name     string
	run      func(*nodeChecker, *failcall.Disk) (result any, err error)
	failures int // the number of calls that one trial fails, one at a time; a cheap task has more
	// spares, if set, selects the calls whose failure the task may survive with another result.
	spares func(failcall.Call) bool
}

var (
	startTask = diskTask{"a start", (*nodeChecker).tryStart, 6, isSnapshotDirSync}
	// anyDiskTasks treat a damaged disk like an intact disk.
	anyDiskTasks = []diskTask{
		{"a listing", (*nodeChecker).tryListing, 6, nil},
		{"a salvage", (*nodeChecker).trySalvage, 2, isSnapshotCall},
		{"a replacement of the data", (*nodeChecker).tryReplacement, 16, nil},
		{"the receipt of a snapshot", (*nodeChecker).tryReceipt, 8, nil},
	}
)

func isSnapshotDirSync(c failcall.Call) bool { return c.Kind == disk.OpSyncDir && c.Name == snapDir }
func isSnapshotCall(c failcall.Call) bool    { return strings.HasSuffix(c.Name, ".snap") }

// isLogRead selects the calls that no trial fails. The WAL treats an unreadable block as damage, and traps cover that path.
func isLogRead(c failcall.Call) bool { return c.Kind == disk.OpRead && wal.IsName(path.Base(c.Name)) }

// callSampler chooses the trials of a run. The k-th start of a member with data has a trial with probability earlyTrials/k.
type callSampler struct {
	draw   draw
	starts int
}

const (
	earlyTrials = 3
	// firstStartPercent of the starts on an empty disk have a trial.
	firstStartPercent = 5
)

// checkFailedCalls may try a task on the disk that a process is about to open (property S8).
func (ck *nodeChecker) checkFailedCalls() {
	n := ck.n
	s := &n.w.calls
	if !n.w.plan.bySite || !n.w.seeksLatentFaults() {
		return
	}
	if n.incarnation == 0 {
		if s.draw.Percent(firstStartPercent) {
			ck.tryTask(startTask)
		}
		return
	}
	s.starts++
	if s.draw.IntN(s.starts) >= earlyTrials || s.draw.Int64N(1+n.fs.Used()/cutBytes) != 0 {
		return
	}
	tasks := anyDiskTasks
	if !n.damage.ever && !n.w.plan.unsynced() && !ck.misled.any() { // after damage, a start reports that damage first
		tasks = append(slices.Clip(tasks), startTask, startTask)
	}
	ck.tryTask(pick(s.draw, tasks...))
}

// tryTask fails some calls of a task, unless the task refuses the disk. After one of the failures, it repeats the
// task, which must succeed, and fails some calls of that repetition too.
func (ck *nodeChecker) tryTask(task diskTask) {
	fs := ck.n.fs.Clone()
	fs.SetSpace(-1)
	operation := func(fs *failcall.Disk) (any, error) { return task.run(ck, fs) }
	first, err := failcall.New(fs, operation)
	if err != nil {
		return
	}
	left := ck.failCalls(task, first, task.failures)
	if left == nil {
		return
	}
	second, err := failcall.New(left, operation)
	if err != nil {
		ck.latent(checkReported, "on a copy of the disk, %s can't be repeated after a failed call: %v", task.name, err)
		return
	}
	ck.failCalls(task, second, task.failures/2)
}

// failCalls fails up to count calls of a trial, and returns the disk that the last failure has left, if any.
func (ck *nodeChecker) failCalls(task diskTask, trial *failcall.Trial, count int) (left *disk.Mem) {
	d := ck.n.w.calls.draw
	classes := task.classify(trial.Calls)
	for _, class := range d.Perm(len(classes))[:min(count, len(classes))] {
		var violation error
		left, violation = trial.Fail(pick(d, classes[class]...))
		if violation != nil {
			ck.latent(checkReported, "in %s on a copy of the disk, %v", task.name, violation)
		}
	}
	return left
}

// repetitionsMax is the number of equal calls that count as different steps. Further calls are probably in a loop.
const repetitionsMax = 10

// classify groups the indexes of the calls that may fail, so that a loop over many files counts as one step.
func (task diskTask) classify(calls []failcall.Call) (classes [][]int) {
	type step struct {
		call       failcall.Call
		repetition int
	}
	seen := map[failcall.Call]int{}
	var steps []step
	for i, c := range calls {
		if isLogRead(c) || task.spares != nil && task.spares(c) {
			continue
		}
		seen[c]++
		s := step{failcall.Call{Kind: c.Kind, Name: filePattern(c.Name)}, min(seen[c], repetitionsMax)}
		if !slices.Contains(steps, s) {
			steps = append(steps, s)
			classes = append(classes, nil)
		}
		class := slices.Index(steps, s)
		classes[class] = append(classes[class], i)
	}
	return classes
}

// tryStart opens the member with the smallest segments, as after a change of its settings. S5 applies to the files that
// the start shrinks.
func (ck *nodeChecker) tryStart(fs *failcall.Disk) (any, error) {
	var names nameRecord
	fs.OnOp(func(op disk.Op, err error) {
		names.note(op, err, ck.n.epoch)
		ck.checkTruncated(&names, op, err)
	})
	if _, err := recovery.Prepare(fs, dataDir, dataDir); err != nil {
		return nil, err
	}
	c := ck.configOfCopy(fs, ck.n.w.calls.draw)
	c.SegmentBytes = wal.SegmentBytesMin
	r, err := replica.Open(c)
	if err != nil {
		return nil, err
	}
	found := r.Recovered()
	return []any{found.HardState, found.First, found.Last}, errors.Join(r.DamagedSnapshots()...)
}

// tryListing lists the WAL's files and the extra files.
func (ck *nodeChecker) tryListing(fs *failcall.Disk) (any, error) {
	rows, err := wal.List(fs, dataDir)
	if err != nil {
		return nil, err
	}
	extra, err := recovery.ListExtraFiles(fs, dataDir)
	return []any{rows, extra}, err
}

func (ck *nodeChecker) trySalvage(fs *failcall.Disk) (any, error) {
	found, err := replica.Salvage(fs, dataDir, dataDir)
	if err != nil {
		return nil, err
	}
	return []any{found.Last, found.Revision}, nil
}

// tryReplacement sets the data aside, as `holdfast recover --set-aside` does, beside the directory of an earlier attempt.
func (ck *nodeChecker) tryReplacement(fs *failcall.Disk) (any, error) {
	if _, err := recovery.Prepare(fs, dataDir, dataDir); err != nil {
		return nil, err
	}
	if err := fs.MkdirAll(recovery.Prepared(dataDir)); err != nil {
		return nil, err
	}
	if _, err := recovery.Replace(fs, dataDir); err != nil {
		return nil, err
	}
	return recovery.ListExtraFiles(fs, dataDir)
}

// tryReceipt records a copied state, receives the member's newest snapshot again, and removes the older snapshots.
func (ck *nodeChecker) tryReceipt(fs *failcall.Disk) (any, error) {
	dir, err := snapshot.OpenDir(snapshot.Options{FS: fs, Path: snapDir, Cluster: clusterID, Benches: &ck.n.w.benches})
	if err != nil {
		return nil, err
	}
	sender, err := dir.OpenNewestToSend()
	if err != nil {
		return nil, err
	}
	file, err := host.ReadSnapshot(sender)
	if err != nil {
		return nil, err
	}
	if err := replica.MarkCopied(fs, dataDir, file.Last.Index); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(fs.Volatile(), isCopyMark) {
		return nil, errors.New("the record of the copy is not durable")
	}
	if _, err := file.Store(dir.Receive); err != nil {
		return nil, err
	}
	if err := dir.Retain(file.Last, file.Last); err != nil {
		return nil, err
	}
	return replica.Copied(fs, dataDir)
}
