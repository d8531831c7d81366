package recovery

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
)

const (
	// NamesTimeout is how long a member waits for a host name to resolve, as etcd does. A container's name may
	// not resolve until the container has started.
	NamesTimeout = 30 * time.Second

	joinTimeout = 5 * time.Second
	joinPause   = 100 * time.Millisecond
)

// ErrJoin is wrapped by the error of a failed join.
var ErrJoin = errors.New("cannot join the cluster that --initial-cluster describes")

// join obtains this member's identity from a running cluster. It is used if this member has no data and
// --initial-cluster-state=existing is set. This member needs the cluster ID and its own member ID, which it can't
// compute, because MemberAdd derives the member ID from the current time. It then starts with an empty configuration,
// so it can neither campaign nor elect another member, and waits for the leader to send the log.
//
// The member list must be confirmed by a quorum. A partitioned peer may still list a removed member that had the same
// address. If this member adopted that old ID, it could never join, because the other members have recorded a
// different disk for that ID.
//
// The other members may still be starting, so a failed attempt is retried until a timeout. While the cluster has no
// quorum, this member waits indefinitely, because its own settings can't be the cause.
func (s *starter) join() error {
	return s.retry("waiting to join the cluster", s.tryJoin, func(err error) time.Duration {
		switch {
		case errors.As(err, new(settingsMismatch)):
			return joinTimeout
		case errors.Is(err, ErrNoQuorum):
			return math.MaxInt64
		case errors.Is(err, ErrUnresolved):
			return NamesTimeout
		}
		return joinTimeout
	})
}

// settingsMismatch wraps an error that describes a mismatch between this member's settings and a running
// cluster.
type settingsMismatch struct{ error }

func (m settingsMismatch) Unwrap() error { return m.error }

// tryJoin makes one attempt to join. It asks each of the other members in turn for the cluster's member list, and
// takes this member's identity from the first list that matches --initial-cluster.
func (s *starter) tryJoin() error {
	failures := []error{ErrJoin}
	for _, u := range s.set.Others {
		r, err := s.host.Members(u)
		if err == nil {
			if err = s.joinListed(r.Cluster, r.Members); err != nil {
				err = settingsMismatch{err}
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
	case errors.As(err, new(settingsMismatch)):
		return fmt.Errorf("%w\n%s", err, s.advise(err))
	case errors.Is(err, ErrNoQuorum):
		c := s.explainNoQuorum()
		s.host.Report(c)
		return fmt.Errorf("%w\n%s", err, c.Text)
	default:
		return fmt.Errorf("%w\nif this member had data, mount its volume, on which the WAL is in %s; if all members have lost their data, restore a backup; "+
			"if the listed members were replaced, list the current members in --initial-cluster; "+
			"if no cluster is running yet, start all members with --initial-cluster-state=new, or give them the first data of holdfast init", err, s.cfg.LogDir)
	}
}

// joinListed adopts the IDs that a running cluster has assigned to this member. --initial-cluster must list
// exactly the cluster's members. Members are matched by peer URLs, not by name. The error texts match etcd's.
func (s *starter) joinListed(cluster uint64, members []ListedMember) error {
	// If the cluster lists this member as already started, the member has lost its data and must rejoin. Check that
	// first, because it applies even if --initial-cluster is outdated.
	if own := s.findSelf(members); own >= 0 && started(members[own]) {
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
	s.adoptIdentity(cluster, self)
	for _, m := range members {
		s.result.Joined.Members = append(s.result.Joined.Members, raft.Member{ID: raft.NodeID(m.ID), Address: strings.Join(m.PeerURLs, ","), Voter: !m.IsLearner})
	}
	return nil
}

// listedAs returns the name in --initial-cluster whose URLs equal urls, or resolve to the same addresses. If
// there is no such name, it returns "", along with an error if a host name doesn't resolve yet.
func (s *starter) listedAs(urls []string) (name string, err error) {
	urls = slices.Sorted(slices.Values(urls))
	names := s.set.listedNames()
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

// listedNames returns the sorted names in --initial-cluster.
func (set *Settings) listedNames() (names []string) {
	for name := range set.Listed {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
