package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// These checks concern a member from the verdict that its state is wrong until its exit (property M1).

const checkWithholds = "M1 an outvoted member withholds its state"

// checkCondemned follows each step of the core. After the verdict, the member must order no snapshot transfer.
func (ck *nodeChecker) checkCondemned(orders []replica.SnapshotOrder) {
	n := ck.n
	if ck.condemned && len(orders) > 0 {
		n.w.unsafe(checkWithholds, uint8(n.id), "the outvoted member sends snapshot %v to n%v", orders[0].Last, orders[0].To)
	}
	isVerdict := func(ev replica.Event) bool { _, is := ev.(replica.DivergedEvent); return is }
	if ck.divergedAt > 0 && slices.ContainsFunc(n.actors[replica.ToCore].events, isVerdict) {
		ck.condemned = true
		ck.checkRefuses()
	}
}

// checkRefuses offers each kind of request to a diverged member, which must refuse it at once. The simulator's clients
// avoid a corrupt member. The requests bypass the actors' queues, so that a refusal doesn't change the run.
func (ck *nodeChecker) checkRefuses() {
	n := ck.n
	var err error
	request := func(kind replica.RequestKind) *replica.Request {
		err = errors.New("no response")
		return &replica.Request{Kind: kind, Done: func(r replica.Reply) { err = r.Err }}
	}
	wantRefusal := func(what string) {
		if !errors.Is(err, replica.ErrDiverged) {
			n.w.unsafe(checkWithholds, uint8(n.id), "the outvoted member doesn't refuse %s (error: %v)", what, err)
		}
	}
	for _, kind := range []replica.RequestKind{replica.Write, replica.Read, replica.KeepAlive, replica.TimeToLive} {
		n.rep.Core.Step(replica.SubmitEvent{Requests: []*replica.Request{request(kind)}}, &replica.Output{})
		wantRefusal(fmt.Sprintf("a request of kind %v", kind))
	}
	n.rep.Apply.Step(replica.ReadLocalEvent{Request: request(replica.Read)}, &replica.Output{})
	wantRefusal("a serializable read")
	_, err = n.rep.NewestSnapshot()
	wantRefusal("a peer's request for its snapshot")
}

// checkWithheld checks that a request that was in progress at the verdict gets no result from the wrong state.
func (ck *nodeChecker) checkWithheld(o *op, rep replica.Reply) {
	if ck.condemned && (rep.View != nil || rep.Result != nil) {
		ck.n.w.unsafe(checkWithholds, uint8(ck.n.id), "the outvoted member responds to %s", o.text())
	}
}

// checkWatchWithheld is called for each batch of watch responses, also on a stream that its client has left.
func (ck *nodeChecker) checkWatchWithheld() {
	if ck.condemned {
		ck.n.w.unsafe(checkWithholds, uint8(ck.n.id), "the outvoted member sends a watch response")
	}
}

// checkFenced checks that a member that exits as diverged can't start from its disk again, even after a power loss.
func (ck *nodeChecker) checkFenced(exit error) {
	n := ck.n
	lostWrite := slices.ContainsFunc(n.disk.troubles, func(t *trouble) bool { return t.lost })
	if !errors.Is(exit, replica.ErrDiverged) || lostWrite {
		return
	}
	durable := n.fs.Crash(n.w.cuts.draw.Rand, disk.CrashOptions{DropAll: true})
	if !slices.ContainsFunc(wal.Remembered(durable, dataDir), func(p wal.HighWaterMark) bool { return p.ID == n.id }) {
		ck.latent("M1 an outvoted member records its verdict", "the member exits before the record of its divergence is durable")
	}
}

// checkIndependentVotes checks that copied states alone outvote no voter. A copy shares the faults of its source.
func (ck *nodeChecker) checkIndependentVotes(config *raft.Configuration, others []replica.MemberHashes) {
	n := ck.n
	independent := func(o *Node) bool {
		return slices.ContainsFunc(others, func(m replica.MemberHashes) bool { return m.Member == o.id && m.Copied == 0 })
	}
	if own, listed := config.Find(n.id); listed && !own.Learner() && !n.w.quorum(config, independent) {
		ck.latent("M1 a copied state has no vote", "the member is outvoted, but no quorum has computed its state independently")
	}
}

// noteCopyMark records that a repair has fetched a peer's snapshot.
func (ck *nodeChecker) noteCopyMark(op disk.Op, err error) {
	if op.Kind == disk.OpCreate && err == nil && isCopyMark(op.Name) {
		_, _ = fmt.Sscanf(path.Base(op.Name), "copied-%x", &ck.copied) // the engine has formatted the name
	}
}

// checkStillCopied checks that equal hashes from before the end of a copied state don't remove the record of that copy.
func (ck *nodeChecker) checkStillCopied(copied, agreed raft.Index) {
	if copied <= agreed {
		return
	}
	if left, _ := replica.Copied(ck.n.fs.Clone(), dataDir); left < copied { // the copy has no faults
		ck.latent("M1 a copied state has no vote", "the state up to %d counts as confirmed by the hashes at %d", copied, agreed)
	}
}
