package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// ErrClusterRunning is wrapped by the error of a member that was asked to bootstrap a new cluster, but whose
// peers already run a cluster.
var ErrClusterRunning = errors.New("cannot bootstrap a new cluster (--initial-cluster-state=new)")

// bootstrap checks that this member, which has no data, may create a new cluster with the other members. The check
// fails if they already run a cluster, because they would permanently refuse a member that created its own. Nothing
// has been written to this member's disk yet, so after a failure the operator can restart it with other flags.
//
// The peers that respond may be processes of an earlier cluster that are shutting down, so a failed check is retried
// until joinTimeout.
func (s *starter) bootstrap() error {
	if len(s.set.Others) == 0 && s.set.MayHavePeers {
		return s.listenForCluster()
	}
	var previous []Response
	try := func() error {
		responses := s.host.Survey(s.set.Others)
		// If a peer that responded last time is now silent, ask once more. A single timeout doesn't prove that the
		// peer has exited.
		if fellSilent(previous, responses) {
			responses = s.host.Survey(s.set.Others)
		}
		previous = responses
		return s.checkBootstrap(responses)
	}
	return s.retry("a cluster appears to be running already; checking again", try, func(err error) time.Duration {
		if errors.Is(err, errAwaitingRecovered) {
			return math.MaxInt64
		}
		return joinTimeout
	})
}

// fellSilent reports whether some peer responded in the previous round of requests, but not in the current round.
// Both slices hold one response per peer, in the same order.
func fellSilent(previous, current []Response) bool {
	responded := func(r Response) bool { return r.Err == nil || errors.Is(r.Err, ErrHasData) }
	for i := range previous {
		if responded(previous[i]) && !responded(current[i]) {
			return true
		}
	}
	return false
}

// errAwaitingRecovered means that a peer belongs to a cluster that `holdfast recover` created and that lists this
// member, but a quorum of that cluster has not confirmed the member list yet.
var errAwaitingRecovered = errors.New("waiting for the recovered cluster that lists this member")

// checkBootstrap returns an error if the responses show that the other members already run a cluster. A peer
// that doesn't respond is assumed to be starting, like this member. If the peers run a cluster that `holdfast
// recover` created and that expects this member, the member joins that cluster instead.
func (s *starter) checkBootstrap(responses []Response) error {
	var conflicts []error
	for i, r := range responses {
		u := s.set.Others[i]
		switch {
		case errors.Is(r.Err, ErrHasData):
			conflicts = append(conflicts, fmt.Errorf("%s: %w; its cluster %w", u, r.Err, errBootstrapped))
		case r.Err != nil:
		case s.expectsMember(r.Cluster, r.Members):
			return s.joinRecovered(u)
		default:
			if err := s.checkRunning(r.Cluster, r.Members); err != nil {
				conflicts = append(conflicts, fmt.Errorf("%s: %w", u, settingsMismatch{err}))
			}
		}
	}
	if err := errors.Join(conflicts...); err != nil {
		return fmt.Errorf("%w\n%w\n%s", ErrClusterRunning, err, s.advise(err))
	}
	return nil
}

// expectsMember reports whether a peer's cluster ID and member list describe a cluster that `holdfast recover`
// created and that is waiting for this member. Such a cluster is running, lists this member as not yet started, and
// has a different cluster ID than the one derived from the flags.
func (s *starter) expectsMember(cluster uint64, members []ListedMember) bool {
	own := s.findSelf(members)
	return cluster != s.cfg.Cluster && own >= 0 && !started(members[own]) && slices.ContainsFunc(members, started)
}

// joinRecovered takes this member's cluster ID and member ID from the peer at peerURL, whose cluster was created by
// `holdfast recover`. It fails unless a quorum of that cluster confirms that the cluster is waiting for this member.
func (s *starter) joinRecovered(peerURL string) error {
	r, err := s.host.Members(peerURL)
	if err != nil || !s.expectsMember(r.Cluster, r.Members) {
		return fmt.Errorf("%w: %s: %w", errAwaitingRecovered, peerURL, cmp.Or(err, ErrNotListed))
	}
	s.adoptIdentity(r.Cluster, r.Members[s.findSelf(r.Members)].ID)
	s.host.Info("joining a recovered cluster that lists this member; its cluster ID differs from the ID derived from the flags",
		"told-by", peerURL, "cluster-id", hex(r.Cluster), "member-id", s.cfg.Member.String())
	return nil
}

// findSelf returns the index of this member in members, or -1 if this member is not listed. It matches by peer URLs,
// and falls back to the member ID if the URLs don't resolve or have changed.
func (s *starter) findSelf(members []ListedMember) int {
	own := -1
	for i, m := range members {
		same, err := s.host.SameURLs(s.set.URLs, m.PeerURLs)
		if same || err != nil && m.ID == uint64(s.cfg.Member) {
			return i
		}
		if m.ID == uint64(s.cfg.Member) {
			own = i
		}
	}
	return own
}

// checkRunning returns an error if a peer's cluster ID and member list show that this member, which has no data,
// can't bootstrap a cluster with that peer. A list without client URLs is never a conflict: members publish those
// URLs through Raft, so their absence is taken to mean that the peer's cluster has never had a quorum.
func (s *starter) checkRunning(cluster uint64, members []ListedMember) error {
	if !slices.ContainsFunc(members, started) {
		return nil
	}
	own := s.findSelf(members)
	switch {
	case cluster != s.cfg.Cluster && own >= 0 && started(members[own]):
		// The cluster was restored, imported or recovered, so its ID is not derived from the flags.
		return fmt.Errorf("member %s %w in cluster %s, but --initial-cluster and --initial-cluster-token=%s give cluster ID %s",
			hex(members[own].ID), errBootstrapped, hex(cluster), s.set.Token, hex(s.cfg.Cluster))
	case cluster != s.cfg.Cluster:
		return fmt.Errorf("the peer is in cluster %s, but --initial-cluster and --initial-cluster-token=%s give cluster ID %s",
			hex(cluster), s.set.Token, hex(s.cfg.Cluster))
	case own < 0:
		return fmt.Errorf("the peer's cluster does not list member %s", s.cfg.Member.String())
	case started(members[own]):
		return fmt.Errorf("member %s %w", s.cfg.Member.String(), errBootstrapped)
	}
	return nil
}

// errBootstrapped means that this member's disk is empty although the member has run before, so its data was
// lost. The text is the same as etcd's.
var errBootstrapped = errors.New("has already been bootstrapped")

// advise returns advice for an operator whose settings don't match the running cluster.
func (s *starter) advise(failure error) string {
	if errors.Is(failure, errBootstrapped) && !s.set.NeverRejoin {
		return s.cfg.Dir + " holds no data for this member, so the member will ask the cluster to readmit it; if its volume is not mounted, stop the member and mount the volume"
	}
	if errors.Is(failure, errBootstrapped) {
		return fmt.Sprintf("%s holds no data for this member: start the member with its data, or remove it from the cluster (`holdfast member remove`), %s",
			s.cfg.Dir, s.howToAdd())
	}
	return "if this member is not in `holdfast member list`, " + s.howToAdd() + "; otherwise correct --initial-cluster and --initial-cluster-token"
}

// howToAdd returns instructions for adding this member to a running cluster.
func (s *starter) howToAdd() string {
	return fmt.Sprintf("add it with `holdfast member add %s --peer-urls=%s`, "+
		"and start it with --initial-cluster-state=existing and the --initial-cluster "+
		"value that the command prints",
		s.set.Name, strings.Join(s.set.URLs, ","))
}
