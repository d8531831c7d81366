package recovery

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/raft"
)

const (
	// NamesTimeout is how long a host name may have no address, as in etcd: the names of
	// containers appear while they start.
	NamesTimeout = 30 * time.Second

	joinTimeout = 5 * time.Second
	joinPause   = 100 * time.Millisecond
)

// ErrJoin begins the error of a join that failed.
var ErrJoin = errors.New("cannot join the cluster that --initial-cluster describes")

// join takes this member's identity from a running cluster
// (--initial-cluster-state=existing and no data). The member needs the
// cluster's id and its own, which MemberAdd derived from the time. It starts
// with no configuration at all, so it can neither vote for itself nor elect
// another member; the leader, whose configuration lists it, sends it the log.
//
// Only a list that a quorum confirms counts. A member that was cut off may still list
// this one's predecessor at the same address. A member that took the predecessor's id
// could never join, because the others expect that id on another disk.
//
// The other members may still be starting, so a failed attempt is repeated for a
// while. As long as the cluster has no quorum this member waits: its settings can't
// be the cause.
func (s *starter) join() error {
	return s.retry("waiting to join the cluster", s.tryJoin, func(err error) time.Duration {
		switch {
		case errors.As(err, new(misfit)):
			return joinTimeout
		case errors.Is(err, ErrNoQuorum):
			return math.MaxInt64
		case errors.Is(err, ErrUnresolved):
			return NamesTimeout
		}
		return joinTimeout
	})
}

// misfit is why a running cluster and this member's settings don't fit together.
type misfit struct{ error }

func (m misfit) Unwrap() error { return m.error }

// tryJoin asks each of the other members once and takes the first answer that fits.
func (s *starter) tryJoin() error {
	failures := []error{ErrJoin}
	for _, u := range s.set.Others {
		r, err := s.host.Members(u)
		if err == nil {
			if err = s.joinListed(r.Cluster, r.Members); err != nil {
				err = misfit{err}
			}
		}
		if err == nil {
			s.host.Info("joining a running cluster", "told-by", u, "cluster-id", hex(r.Cluster), "member-id", s.cfg.Member.String())
			return nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", u, err))
	}
	if len(failures) == 1 {
		failures = append(failures, errors.New("--initial-cluster lists no other member"))
	}
	switch err := errors.Join(failures...); {
	case errors.As(err, new(misfit)):
		return fmt.Errorf("%w\n%s", err, s.advise(err))
	case errors.Is(err, ErrNoQuorum):
		text := s.cfg.LogDir + " is empty, and the cluster has no quorum to admit this member. If the member had data, mount its volume; " +
			"otherwise start the other members. If a majority has lost its data, see holdfast recover --help"
		s.host.Report(reason.Condition{Code: reason.Rejoining, Text: text})
		return fmt.Errorf("%w\n%s", err, text)
	default:
		return fmt.Errorf("%w\nif this member had data, mount its volume at %s; if no cluster is running yet, start all members with --initial-cluster-state=new", err, s.cfg.LogDir)
	}
}

// joinListed takes the identity that a running cluster has given to this member.
// --initial-cluster must list exactly the cluster's members, by their peer
// URLs; names are not compared. The errors have etcd's texts.
func (s *starter) joinListed(cluster uint64, members []ListedMember) error {
	if own := s.own(members); own >= 0 && started(members[own]) { // it rejoins, however old --initial-cluster is
		return fmt.Errorf("member %x %w", members[own].ID, errBootstrapped)
	}
	if len(members) != len(s.set.Listed) {
		return fmt.Errorf("member count is unequal: the cluster has %d members, --initial-cluster lists %d", len(members), len(s.set.Listed))
	}
	self, learners := uint64(0), 0
	for _, m := range members {
		name, err := s.listedAs(m.PeerURLs)
		if name == "" {
			return errors.Join(fmt.Errorf("PeerURLs: no match found for existing member (%x, %v)", m.ID, m.PeerURLs), err)
		}
		if name == s.set.Name {
			self = m.ID
		}
		if m.IsLearner {
			learners++
		}
	}
	if learners > s.set.LearnersMax {
		return errors.New("membership: too many learner members in cluster")
	}
	s.adopt(cluster, self)
	for _, m := range members {
		s.result.Joined.Members = append(s.result.Joined.Members, raft.Member{ID: raft.NodeID(m.ID), Address: strings.Join(m.PeerURLs, ","), Voter: !m.IsLearner})
	}
	return nil
}

// listedAs returns the name under which --initial-cluster lists a member: by the
// same URLs, or by others that lead to the same addresses. Without one it returns "",
// and an error if a host name has no address yet.
func (s *starter) listedAs(urls []string) (name string, err error) {
	urls = slices.Sorted(slices.Values(urls))
	var names []string
	for name := range s.set.Listed {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if slices.Equal(s.set.Listed[name], urls) {
			return name, nil
		}
	}
	for _, name := range names {
		same, failed := s.host.SameURLs(s.set.Listed[name], urls)
		if same {
			return name, nil
		}
		err = errors.Join(err, failed)
	}
	return "", err
}
