package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// forcedFile exists if the previous start had --force-new-cluster. The flag takes effect only at the first
// start after it is added, so a flag that is left in the settings is harmless.
const forcedFile = "forced.json"

const forceIgnored = "--force-new-cluster was already set at the previous start and has no effect; remove the flag. To force again, start the member once without it"

// ErrForceRefused means that --force-new-cluster was refused because the other members still have a quorum. The flag
// would have created a second writable cluster.
var ErrForceRefused = errors.New("refused because the other members have a quorum")

// UnlistedCopy is an error that wraps [ErrForceRefused]. It means that this process runs on a copy of a member's
// data, but can't be mistaken for that member. Its name and addresses appear neither in a peer's member list nor in
// the configuration on its disk. The caller may then clone the cluster by giving the data a new identity and calling
// [Start] again.
type UnlistedCopy struct{ error }

func (u UnlistedCopy) Unwrap() error { return u.error }

// ForceRecorded reports whether the previous start had --force-new-cluster, in which case the next start ignores that
// flag.
func ForceRecorded(fs disk.FS, dir string) (bool, error) { return hasFile(fs, dir, forcedFile) }

// recordForce creates forcedFile if --force-new-cluster is set, and removes the file otherwise. recorded is true if
// the file already exists.
//
// recordForce runs after the member is opened and before the member sends a message. After a crash before this point,
// the next start applies the flag again, which is harmless because the member is already the only voter.
func (s *starter) recordForce(recorded bool) error {
	name := path.Join(s.cfg.Dir, forcedFile)
	switch {
	case s.set.Force && recorded:
		s.host.Warn(forceIgnored)
	case s.set.Force:
		return SaveNote(s.fs, name, struct{}{})
	case recorded:
		return dropNote(s.fs, name)
	}
	return nil
}

// force implements --force-new-cluster: it begins a new cluster history (lineage) in which this member is the only
// member. It refuses to do so if the other members have a quorum.
func (s *starter) force() error {
	log, err := wal.OpenSalvage(s.fs, s.cfg.LogDir)
	if err != nil {
		return err
	}
	st := diskStatus(log, nil)
	if err := log.Close(); err != nil {
		return err
	}
	s.addMembers(st.Config.Config)
	responses := s.host.Survey(s.set.Others)
	if urls := s.quorumOfOthers(&st, responses); len(urls) > 0 {
		err := fmt.Errorf("%w (%s); nothing was changed. Remove the flag, or stop the other members first. "+
			"To clone the cluster from a copy, use a --name, --initial-advertise-peer-urls and --advertise-client-urls that no member has", ErrForceRefused, strings.Join(urls, ", "))
		if s.unlisted(st.Config.Config, responses) {
			return UnlistedCopy{err}
		}
		return err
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
	s.host.Warn("--force-new-cluster: this member is now the only member of its cluster; remove the flag before the next start", "removed-member-ids", removed)
	return nil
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
		same, _ := s.host.SameURLs(s.set.URLs, m.PeerURLs) // a host name that doesn't resolve matches no member
		return same || overlap(s.set.URLs, m.PeerURLs) || m.Name == s.set.Name || overlap(s.set.ClientURLs, m.ClientURLs)
	})
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(u string) bool { return slices.Contains(b, u) })
}
