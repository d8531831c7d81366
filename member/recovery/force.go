package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrForceRefused means that --force-new-cluster was refused, usually because the other members still have a quorum.
// The flag would have created a second writable cluster.
var ErrForceRefused = errors.New("refused because the other members have a quorum")

// forceRefusal is an [ErrForceRefused] with another reason.
type forceRefusal string

func (r forceRefusal) Error() string { return string(r) }
func (forceRefusal) Unwrap() error   { return ErrForceRefused }

// UnlistedCopy is an error that wraps [ErrForceRefused]. It means that this process runs on a copy of a member's
// data, but can't be mistaken for that member. Its name and addresses appear neither in a peer's member list nor in
// the configuration on its disk. The caller may then clone the cluster by giving the data a new identity and calling
// [Start] again.
type UnlistedCopy struct{ error }

func (u UnlistedCopy) Unwrap() error { return u.error }

// force implements --force-new-cluster and --force-failover-id: it begins a new cluster history (lineage) in which
// this member is the only member. It refuses to do so if the other members have a quorum.
func (s *starter) force() error {
	if s.result.Rejoined {
		return forceRefusal("refused because the directory belongs to a member that is rejoining its cluster, and whose data is set aside. " +
			"If this is that member, remove the flag. To clone the cluster, copy another member's directory")
	}
	st, err := s.storedStatus()
	if err != nil {
		return err
	}
	s.addMembers(st.Config.Config)
	responses := s.host.Survey(s.set.Others)
	if urls := s.quorumOfOthers(&st, responses); len(urls) > 0 {
		err := fmt.Errorf("%w (%s); no data was changed. Remove the flag. To force anyway, stop the other members, and pass a new --force-failover-id. "+
			"To clone the cluster from a copy, use a --name, --initial-advertise-peer-urls and --advertise-client-urls that no member has", ErrForceRefused, strings.Join(urls, ", "))
		if s.unlisted(st.Config.Config, responses) {
			err = UnlistedCopy{err}
		}
		return errors.Join(err, s.recordRefusal())
	}
	// A supervisor repeats a refused start until the other members happen to lack a quorum, as during a restart.
	if s.repeatsRefusal() && len(st.Config.Config.Members) > 1 {
		return forceRefusal("refused because an earlier forced start was refused, and the other members may be down only briefly; no data was changed. " +
			"Remove the flag. If the other members are permanently lost, pass --force-failover-id with a new value, such as the current time")
	}
	// Ignoring the flag would let a copy join the original cluster. Forcing would split a moved member from its cluster.
	if !s.lastForce.WithoutFlag && !s.isNewFailover() && len(st.Config.Config.Members) > 1 {
		return forceRefusal("refused because the previous start had the flag too, but this name or these peer URLs are not the member's; nothing was changed. " +
			"If the member has moved, remove the flag. If this is a copy or the only survivor, delete " + path.Join(s.cfg.Dir, forcedFile))
	}
	left, err := replica.StandAlone(s.cfg)
	if err != nil {
		return err
	}
	removed := make([]string, len(left))
	for i, m := range left {
		removed[i] = m.ID.String()
	}
	s.result.Forced = true
	if s.isNewFailover() {
		s.host.Warn("--force-failover-id: this member is now the only member of its cluster", "failover-id", s.set.FailoverID, "removed-member-ids", removed)
		return nil
	}
	s.host.Warn("--force-new-cluster: this member is now the only member of its cluster; remove the flag before the next start", "removed-member-ids", removed)
	return nil
}

// forcingFlag returns the flag for which this start forces a new cluster.
func (s *starter) forcingFlag() string {
	if s.isNewFailover() {
		return "--force-failover-id"
	}
	return "--force-new-cluster"
}

// storedStatus reads the Raft status from the WAL, and changes nothing.
func (s *starter) storedStatus() (raft.Status, error) {
	log, err := wal.OpenSalvage(s.fs, s.cfg.LogDir)
	if err != nil {
		return raft.Status{}, err
	}
	st := diskStatus(log, nil)
	return st, log.Close()
}

// quorumOfOthers returns the URLs of the peers that prove that the other members have a quorum without this member,
// or nil if there is no proof. Either of these is a proof:
//   - One peer completes a linearizable read, perhaps under a newer configuration.
//   - Enough peers are running to form a quorum, even if they are still electing a leader.
func (s *starter) quorumOfOthers(st *raft.Status, responses []Response) (running []string) {
	own := HistoryOf(st)
	for i, r := range responses {
		if r.Err != nil {
			continue
		}
		u, related := s.set.Others[i], r.relate(s.cfg.Cluster, own) == Same
		if related && (r.History == nil || !r.History.newcomer()) {
			running = append(running, u)
		}
		// Request a linearizable read from a peer that shares this member's history or lists it as a voter. Also ask
		// a peer that was itself started with --force-new-cluster, as happens if all members share their settings.
		forced := r.Cluster == s.cfg.Cluster && r.History != nil && r.History.Forced
		if at := s.findSelf(r.Members); related || forced || at >= 0 && r.listsVoter(r.Members[at].ID) {
			if _, err := s.host.Members(u); err == nil {
				return []string{u}
			}
		}
	}
	responds := func(id raft.NodeID) bool {
		m, _ := st.Config.Config.Find(id)
		return id != st.ID && overlap(strings.Split(m.Address, ","), running)
	}
	if !st.Config.Config.Quorum(responds) {
		return nil
	}
	return running
}

// unlisted reports whether this process's name and addresses differ from those of every member in config and in the
// peers' responses. Only such a process may become a clone of the cluster. Without this check, a real member that was
// started with the wrong flags would serve the cluster's clients from the clone.
func (s *starter) unlisted(config raft.Configuration, responses []Response) bool {
	var known []ListedMember
	for _, m := range config.Members {
		known = append(known, ListedMember{PeerURLs: strings.Split(m.Address, ",")})
	}
	for _, r := range responses {
		known = append(known, r.Members...)
	}
	return !slices.ContainsFunc(known, func(m ListedMember) bool {
		return s.advertises(m.PeerURLs) || m.Name == s.set.Name || overlap(s.set.ClientURLs, m.ClientURLs)
	})
}

// advertises reports whether this process's peer URLs lead to a member's address.
func (s *starter) advertises(peerURLs []string) bool {
	same, _ := s.host.SameURLs(s.set.URLs, peerURLs) // a host name that doesn't resolve matches no member
	return same || overlap(s.set.URLs, peerURLs)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(u string) bool { return slices.Contains(b, u) })
}
