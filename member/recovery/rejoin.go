package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// A member whose disk was emptied, damaged or replaced by an older copy may have lost votes and acknowledged entries,
// so it must not vote under its old disk ID, or incarnation (docs/reference/log-format.md, recovery step 11). If peers can't
// repair the disk, the member asks a quorum that shares its history to readmit it with a new incarnation. The old
// data stays untouched until the quorum agrees, and is then moved to a subdirectory.

const (
	// elsewhereTimeout is how long this member keeps asking to rejoin while the cluster reports that another process
	// runs as this member (ErrElsewhere). The other process may have just exited.
	elsewhereTimeout = time.Minute
	rejoinPause      = time.Second
	// postponedMax limits how often a request to rejoin is postponed for another repair attempt (errRepairFirst). The
	// limit is needed because a peer that has a quorum may never become usable as a source of repair data.
	postponedMax = 10
)

// rejoin holds the state of a member that can't start until its peers repair its disk or readmit it.
type rejoin struct {
	*starter
	why  error // why the member can't start
	log  *damagedLog
	note readmission
	// published is the request to rejoin that this member currently serves at its peer URLs. Peers fetch the request
	// from there to verify its origin.
	published Readmission
	stop      func() // closes the listener at the peer URLs
	// postponed counts how often a readmission request was postponed in favor of another repair attempt.
	postponed int
	// sawQuorum is true if the last call of askPeers found a peer that has a quorum and shares this disk's
	// history.
	sawQuorum bool
	reread    rereadTimer
}

// repairOrRejoin recovers a member that failed to start with the given error. It returns errReadAgain if the fault
// may have been transient. It returns nil when the member can be opened: peers have repaired the disk, or the cluster
// has readmitted the member with a new WAL, and the old data has been moved aside.
func (s *starter) repairOrRejoin(why error) (err error) {
	r := &rejoin{starter: s, why: why, stop: func() {}}
	if r.log, err = s.openDamaged(why); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if s.shouldReopen(r.log.findings) {
		return errReadAgain
	}
	s.result.DamagedEntries += damagedEntries(why)
	if s.set.Damaged != nil {
		s.set.Damaged(damagedEntries(why))
	}
	if err := r.prepare(); err != nil {
		return err
	}
	repaired, err := r.awaitRepairOrReadmission()
	if err != nil {
		return fmt.Errorf("%w\ncannot repair or rejoin through the peers: %w", why, err)
	}
	if repaired {
		return nil
	}
	if err := errors.Join(r.close(), s.countDivergence(why)); err != nil {
		return err
	}
	return s.beginRejoin(r.note)
}

// close stops responding to peers and releases the disk. It may be called twice.
func (r *rejoin) close() error {
	r.stop()
	return r.log.close()
}

// damagedEntries counts the entries that an error of replica.Open reports as damaged.
func damagedEntries(err error) (n int) {
	if corrupt := (*wal.CorruptError)(nil); errors.As(err, &corrupt) {
		for _, f := range corrupt.Faults {
			n += int(f.Last - f.First + 1)
		}
	}
	return n
}

// prepare logs why this member can't start, loads any request to rejoin that an earlier start has saved, and begins
// to respond to peers. After a repeated state divergence, it also waits before the rejoin.
func (r *rejoin) prepare() error {
	switch {
	case r.log.repairable():
		r.host.Warn("this member's WAL entries or snapshots are damaged; it won't vote until it has fetched copies from its peers", "reason", r.fault())
	case r.set.NeverRejoin:
		return fmt.Errorf("%w\n%w", r.why, r.errNever())
	default:
		r.host.Warn("this member has lost durable Raft state; it won't vote or count toward quorum until it has rejoined", "reason", r.fault())
	}
	if _, err := LoadNote(r.fs, r.readmissionPath(), &r.note); err != nil {
		return err
	}
	if r.note.Incarnation != 0 {
		// The disk of an earlier request may have existed: an interrupted rejoin has created a WAL that is damaged too, or
		// this directory is an old copy, and the original has rejoined. A disk ID must never name two disks.
		r.note.Accepted, r.note.Incarnation = false, r.cfg.Rand.Uint64()|1
	}
	// If the data directory is empty, write readmissionFile now. The file shows that this member belongs to a
	// cluster, and keeps a later start from bootstrapping a new one.
	if r.empty() {
		if err := r.saveReadmission(r.note); err != nil {
			return err
		}
	}
	if err := r.listen(Readmission{}); err != nil {
		return err
	}
	return r.delayAfterDivergence(r.why)
}

// empty reports whether the member is rejoining because its data directory is empty.
func (r *rejoin) empty() bool { return errors.Is(r.why, errBootstrapped) }

// listen starts or restarts answering peers at this member's peer URLs. It serves the readable part of the disk and
// the given request to rejoin. By serving the request at those URLs, this process proves that it is the member, and
// not a copy that runs elsewhere.
func (r *rejoin) listen(request Readmission) error {
	w := Waiting{Readmission: request, Response: Response{Err: ErrNoQuorum}}
	if !r.empty() {
		w.Intact, w.Response = r.log, Response{Roster: Roster{Cluster: r.log.cluster, History: r.log.history}, Err: ErrHasData}
	}
	r.stop()
	stop, err := r.host.Listen(w)
	if err == nil {
		r.published, r.stop = request, func() { stop(); r.stop = func() {} }
	}
	return err
}

func (r *rejoin) errNever() error {
	return fmt.Errorf("--rejoin=never disables automatic rejoin. Remove the member from the cluster, move %s away, "+
		"and add it as a new member (holdfast member remove …; holdfast member add …), or start it without that flag", r.cfg.Dir)
}

func (r *rejoin) fault() string {
	if d := (*Disagreement)(nil); errors.As(r.why, &d) {
		return "this member's files disagree: " + d.Reason
	}
	if r.empty() {
		return r.cfg.Dir + " is empty, but the cluster lists this member as already started"
	}
	return r.why.Error()
}

// blocked is an error that prevents an automatic rejoin: only an operator may replace this member's data.
type blocked struct{ reason.Condition }

func (b blocked) Error() string { return b.Text }

// report publishes the reason for this member's wait to health probes. err is the error of the last attempt to repair
// or rejoin, or nil.
func (r *rejoin) report(err error) {
	b := blocked{reason.Condition{Code: reason.Rejoining,
		Text: "waiting for peers to repair this member's WAL, or for a quorum to take it in again (rejoin): " + r.fault()}}
	if !errors.As(err, &b) && r.log.repairable() {
		b.Code = reason.Repairing
	}
	r.host.Report(b.Condition)
}

// errOtherData means that this member has data, but its peers run a cluster with a different ID.
var errOtherData = errors.New("the other members belong to a different cluster")

// awaitRepairOrReadmission retries until the disk is usable again (repaired is true), or until the cluster has
// readmitted this member and expects a new disk (repaired is false).
func (r *rejoin) awaitRepairOrReadmission() (repaired bool, err error) {
	r.report(nil)
	// elsewhereSince marks the start of the current run of consecutive ErrElsewhere failures.
	for elsewhereSince := r.host.Now(); ; {
		// A peer that was added or moved after this disk was copied is known only once it dials.
		for _, hello := range r.host.Callers() {
			if hello.Cluster == cmp.Or(r.log.cluster, r.cfg.Cluster) {
				r.addCalled(strings.Split(hello.URLs, ","))
			}
		}
		var missing error
		if r.mayRepair() {
			if repaired, missing, err = r.log.repair.fetch(); repaired || err != nil {
				return repaired, err
			}
		}
		if err = r.askPeers(); err == nil {
			return false, nil
		}
		if errors.Is(err, errRepairFirst) {
			continue
		}
		if !errors.Is(err, ErrElsewhere) {
			elsewhereSince = r.host.Now()
		}
		if errors.Is(err, errOtherData) {
			r.host.Explain(err.Error())
			r.host.Survey(r.set.Others) // these requests carry the explanation to the peers, which log it
		}
		if errors.Is(err, ErrNotListed) {
			return false, fmt.Errorf("%w\nto join, the member needs an empty data directory; %s", err, r.howToAdd())
		}
		if errors.Is(err, errOtherData) || r.host.Now()-elsewhereSince > elsewhereTimeout {
			return false, err
		}
		r.report(err)
		r.warn("waiting to rejoin the cluster, which needs a quorum of the other members", errors.Join(missing, err).Error(),
			"next", reason.StartOrRecover(r.dirArguments()))
		if err := r.host.Sleep(rejoinPause); err != nil {
			return false, err
		}
		if r.readsDifferently() {
			return false, errReadAgain
		}
	}
}

// mayRepair reports whether this member may try to repair its disk with data from peers. Once a request to rejoin has
// been sent, the cluster may expect a new disk, so repair is allowed only if --rejoin=never rules out the rejoin.
func (r *rejoin) mayRepair() bool {
	return r.log.repairable() && (!r.note.Asked || r.set.NeverRejoin)
}

// errRepairFirst means that a peer has a quorum, but the last attempt to repair the disk didn't fetch from that peer.
// The peer may have started since then, so the repair is retried before this member asks to rejoin with a new disk.
var errRepairFirst = errors.New("the repair is attempted again before a rejoin")

// askPeers asks each peer in turn to readmit this member with a new disk. It returns nil once a peer has granted the
// request and that fact is saved in readmissionFile.
func (r *rejoin) askPeers() error {
	if r.set.NeverRejoin {
		return r.errNever()
	}
	var failures []error
	r.sawQuorum = false
	for _, u := range r.set.Others {
		err := r.prepareRequest(u)
		r.sawQuorum = r.sawQuorum || err == nil
		if err == nil && r.mayRepair() && !r.log.repair.consulted(u) && r.postponed < postponedMax {
			r.postponed++
			return errRepairFirst
		}
		if err == nil {
			err = r.ask(u)
		}
		if err == nil {
			if r.note.Aside, err = asidedir.NextNumber(r.fs, asidedir.Name, r.dirs()); err != nil {
				return err
			}
			r.note.Accepted = true
			return r.saveReadmission(r.note)
		}
		failures = append(failures, fmt.Errorf("%s: %w", u, err))
	}
	return errors.Join(failures...)
}

// prepareRequest checks that the peer at URL u has a quorum and shares this disk's history. It then looks up this
// member in the peer's member list, and builds the request to rejoin in r.note.
func (r *rejoin) prepareRequest(u string) error {
	roster, err := r.host.Members(u)
	if err = cmp.Or(err, r.checkCaller(u)); err != nil {
		return err
	}
	if r.log.cluster != 0 && r.log.cluster != roster.Cluster {
		return fmt.Errorf("%w: their cluster ID is %x, but %s holds data of cluster %x. "+
			"If their cluster was created by holdfast recover, run `holdfast recover --set-aside "+
			"%s` and restart this member",
			errOtherData, roster.Cluster, r.cfg.Dir, r.log.cluster, r.dirArguments())
	}
	if err := r.checkHistory(u, roster.History); err != nil {
		return err
	}
	at := r.findSelf(roster.Members)
	if at < 0 {
		return ErrNotListed
	}
	own := roster.Members[at]
	if data := r.log.history.Disk.Member; data != 0 && uint64(data) != own.ID {
		return blocked{swappedDiskCondition(data, raft.NodeID(own.ID))}
	}
	if r.note.Member != own.ID || r.note.Cluster != roster.Cluster {
		r.note = readmission{Cluster: roster.Cluster, Peers: r.note.Peers, Called: r.note.Called, Readmission: Readmission{
			Member: own.ID, Learner: own.IsLearner, Incarnation: r.cfg.Rand.Uint64() | 1,
		}}
	}
	return nil
}

// checkHistory returns an error if the history of the peer at URL u differs from this disk's history. The summary of
// this disk (r.log.history) may stop at a damaged entry, so the committed entries after the damage are compared
// separately.
func (r *rejoin) checkHistory(u string, peer *History) error {
	relation := Relate(r.log.history, peer)
	if relation == Same && peer != nil && r.log.intact != nil && len(r.log.intact.Faults) > 0 {
		// Open a separate reader, because r.log.intact serves the peers' requests concurrently.
		log, err := wal.OpenSalvage(r.fs, r.cfg.LogDir)
		if err != nil {
			return err
		}
		defer log.Close()
		if at := fork.Of(log).Find(peer.Stamps, peer.Commit.Index); at > 0 && at <= log.HardState.Commit {
			relation = Conflict
		}
	}
	if relation != Same {
		return blocked{separationCondition(relation, u, r.dirArguments())}
	}
	return nil
}

// ask sends the request to rejoin to the peer at URL u. It first records in readmissionFile that the request may take
// effect, so that a later start knows of it. It undoes that record if the peer definitely rejects the request.
func (r *rejoin) ask(u string) error {
	before := r.note.Asked
	r.note.Asked = true
	err := r.saveReadmission(r.note)
	if err == nil && r.published != r.note.Readmission {
		err = r.listen(r.note.Readmission)
	}
	if err != nil {
		return err
	}
	err = r.host.Readmit(u, r.note.Readmission)
	if errors.Is(err, ErrNotListed) || errors.Is(err, ErrElsewhere) {
		r.note.Asked = before
		return errors.Join(err, r.saveReadmission(r.note))
	}
	return err
}
