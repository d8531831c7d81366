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

// ErrRuns begins the error of a member that was to begin a new cluster where one runs.
var ErrRuns = errors.New("cannot bootstrap a new cluster (--initial-cluster-state=new)")

// found checks that a member without data may begin a new cluster with the others. It
// may not if they run one already: then they would refuse it for ever. Nothing is on
// this member's disk yet, so the next start can have other flags.
//
// The others may be processes of an earlier cluster that are just being stopped, so
// a failed check is repeated for a while.
func (s *starter) found() error {
	var previous []Response
	try := func() error {
		responses := s.host.Survey(s.set.Others)
		if fellSilent(previous, responses) { // one timeout must not count as a peer's exit
			responses = s.host.Survey(s.set.Others)
		}
		previous = responses
		return s.tryFound(responses)
	}
	return s.retry("a cluster appears to be running already; checking again", try, func(err error) time.Duration {
		if errors.Is(err, errInvited) {
			return math.MaxInt64
		}
		return joinTimeout
	})
}

// fellSilent reports whether a peer responded to the previous survey, but not to the current one.
func fellSilent(previous, current []Response) bool {
	responded := func(r Response) bool { return r.Err == nil || errors.Is(r.Err, ErrHasData) }
	for i := range previous {
		if responded(previous[i]) && !responded(current[i]) {
			return true
		}
	}
	return false
}

// errInvited: a cluster that expects this member can't confirm that yet.
var errInvited = errors.New("waiting for the recovered cluster that lists this member")

// tryFound decides from a survey whether the other members run a cluster. Those that
// don't answer are being started, like this one. If they run another cluster, which
// expects this member, it joins that one (holdfast recover).
func (s *starter) tryFound(responses []Response) error {
	var conflicts []error
	for i, r := range responses {
		switch u := s.set.Others[i]; {
		case errors.Is(r.Err, ErrHasData):
			conflicts = append(conflicts, fmt.Errorf("%s: %w; its cluster %w", u, r.Err, errBootstrapped))
		case r.Err != nil:
		case s.invites(r.Cluster, r.Members):
			return s.accept(u)
		default:
			if err := s.checkRunning(r.Cluster, r.Members); err != nil {
				conflicts = append(conflicts, fmt.Errorf("%s: %w", u, misfit{err}))
			}
		}
	}
	if err := errors.Join(conflicts...); err != nil {
		return fmt.Errorf("%w\n%w\n%s", ErrRuns, err, s.advise(err))
	}
	return nil
}

// invites reports whether another cluster than the one that the flags describe lists this
// member, and has never seen it: then that one is what became of this one's.
func (s *starter) invites(cluster uint64, members []ListedMember) bool {
	own := s.own(members)
	return cluster != s.cfg.Cluster && own >= 0 && !started(members[own]) && slices.ContainsFunc(members, started)
}

// accept takes the identity that such a cluster has for this member, if its quorum confirms.
func (s *starter) accept(peerURL string) error {
	r, err := s.host.Members(peerURL)
	if err != nil || !s.invites(r.Cluster, r.Members) {
		return fmt.Errorf("%w: %s: %w", errInvited, peerURL, cmp.Or(err, ErrNotListed))
	}
	s.adopt(r.Cluster, r.Members[s.own(r.Members)].ID)
	s.host.Info("joining a recovered cluster that lists this member; its cluster ID differs from the ID derived from the flags",
		"told-by", peerURL, "cluster-id", hex(r.Cluster), "member-id", s.cfg.Member.String())
	return nil
}

// own finds this member in a list, by its peer URLs, or by its id where those are looked up
// in vain or have changed; -1: it isn't there.
func (s *starter) own(members []ListedMember) int {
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

// checkRunning returns why this member, which has no data, can't begin a cluster with
// one that lists these members. Where nobody has published client URLs there was no
// quorum yet.
func (s *starter) checkRunning(cluster uint64, members []ListedMember) error {
	if !slices.ContainsFunc(members, started) {
		return nil
	}
	own := s.own(members)
	switch {
	case cluster != s.cfg.Cluster && own >= 0 && started(members[own]):
		// It was restored, imported or recovered: the flags don't give its id.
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

// errBootstrapped has etcd's text. It is about a voter whose disk was lost.
var errBootstrapped = errors.New("has already been bootstrapped")

// advise says what an operator can do about settings that don't fit a running cluster.
func (s *starter) advise(failure error) string {
	if errors.Is(failure, errBootstrapped) && !s.set.NeverRejoin {
		return s.cfg.Dir + " holds no data for this member, so the member will ask the cluster to readmit it; if its volume is not mounted, stop the member and mount the volume"
	}
	if errors.Is(failure, errBootstrapped) {
		return fmt.Sprintf("%s holds no data for this member: start the member with its data, or remove it from the cluster (`etcdctl member remove`), %s",
			s.cfg.Dir, s.howToAdd())
	}
	return "if this member is not in `etcdctl member list`, " + s.howToAdd() + "; otherwise correct --initial-cluster and --initial-cluster-token"
}

// howToAdd says how this member joins a running cluster.
func (s *starter) howToAdd() string {
	return fmt.Sprintf("add it with `etcdctl member add %s --peer-urls=%s`, "+
		"and start it with --initial-cluster-state=existing and the --initial-cluster "+
		"value that the command prints",
		s.set.Name, strings.Join(s.set.URLs, ","))
}
