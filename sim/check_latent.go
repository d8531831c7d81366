package sim

import (
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// Checks S4 to S8, and parts of S1 and M1, detect latent faults: a loss that a repair would hide, or a loss that only a power failure at the right
// moment would cause. The run continues after such a finding, and reports the finding only if no other check fails. A bug
// that does visible harm is therefore reported by that harm. These checks have their own random stream and perform no
// operation on a member's disk, so they don't change the run.

// latentFault is the first finding of these checks, and the events that preceded it.
type latentFault struct {
	Failure
	recent []string
}

// seeksLatentFaults reports whether the checks apply. Members that omit a lesson's rule promise less than the checks
// require.
func (w *World) seeksLatentFaults() bool { return w.latent == nil && !w.skipLatent }

// latent records a violation of a safety property, without ending the run.
func (ck *nodeChecker) latent(check, format string, args ...any) {
	w := ck.n.w
	if !w.seeksLatentFaults() {
		return
	}
	w.latent = &latentFault{
		Failure: Failure{Class: Unsafe, Check: check, At: w.now, Node: uint8(ck.n.id), Text: fmt.Sprintf(format, args...)},
		recent:  w.trace.recent.list(),
	}
}

// reportLatentFault fails a finished run that has a finding and no other failure.
func (w *World) reportLatentFault() {
	if w.failure == nil && w.latent != nil {
		w.failure = &w.latent.Failure
		w.observer.checkFailed(w.failure)
	}
}

// recentEvents returns the events before the run's failure.
func (w *World) recentEvents() []string {
	if w.latent != nil && w.failure == &w.latent.Failure {
		return w.latent.recent
	}
	return w.trace.recent.list()
}

// inspectBefore makes the checks that are due before a disk operation. The injector holds the disk's lock, so the checks
// run in the fault's Wait.
func (ck *nodeChecker) inspectBefore(op disk.Op, f *disk.Fault) {
	if !op.Kind.Changes() || ck.n.disk.hit || !ck.n.w.seeksLatentFaults() {
		return
	}
	renames := op.Kind == disk.OpRename && f.Err == nil
	cuts := ck.n.w.cuts.due(ck.n, op)
	if !renames && !cuts {
		return
	}
	wait := f.Wait
	f.Wait = func() error {
		if renames {
			ck.checkRenamed(op)
		}
		if cuts {
			ck.checkPowerCut(fmt.Sprint("before operation ", op))
		}
		if wait == nil {
			return nil
		}
		return wait()
	}
}

// noteOperation records a completed disk operation.
func (ck *nodeChecker) noteOperation(op disk.Op, err error) {
	ck.names.note(op, err, ck.n.epoch)
	ck.noteReaction(op, err)
	ck.noteCopyMark(op, err)
	ck.checkTruncated(&ck.names, op, err)
	if ck.n.up {
		ck.checkSegmentOrder(op, err)
	} else {
		ck.noteStartOperation(op)
	}
}

func (ck *nodeChecker) noteStartOperation(op disk.Op) {
	if op.Kind == disk.OpWrite {
		ck.names.noteStep(ck.n.epoch)
	}
	switch {
	case !ck.n.disk.misread:
	case op.NewName == readmissionNote:
		ck.misled.asked = true
	case strings.HasPrefix(op.NewName, setAsideDir):
		ck.misled.moved = true
	}
}

// misled records the lasting effects of a start that has taken failed reads for damage.
type misled struct {
	asked bool // the member has asked to rejoin, and hasn't rejoined yet; the request may still take effect
	moved bool // the member has set files aside, and hasn't completed a start since
}

func (m misled) any() bool { return m.asked || m.moved }

const checkExplained = "S4 only injected damage is repaired"

// checkRepairExplained checks that a member that asks its peers for a repair or a rejoin has a reason (property S4).
// Otherwise the member's own code has lost data, and the peers would hide that loss.
func (ck *nodeChecker) checkRepairExplained() {
	n := ck.n
	if n.w.plan.unsynced() {
		return // a power loss can cost acknowledged entries
	}
	// A machine that has never run the member has no data to lose.
	if !n.damage.present && !n.disk.misread && !ck.misled.any() && n.incarnation != 0 {
		ck.latent(checkExplained, "n%d needs a repair or a rejoin, but its disk has no injected damage and no read has failed; its durable state was %s", n.id, ck.shadow.text())
	}
}

// checkSnapshotsExplained checks that a start skips a snapshot only after injected damage (property S4). A repair leaves
// a damaged snapshot in place, so earlier damage counts too.
func (ck *nodeChecker) checkSnapshotsExplained() {
	n := ck.n
	if damaged := n.rep.DamagedSnapshots(); len(damaged) > 0 && !n.damage.ever && !n.disk.misread {
		ck.latent(checkExplained, "n%d skips a snapshot, but its disk has no injected damage and no read has failed: %v", n.id, damaged[0])
	}
}
