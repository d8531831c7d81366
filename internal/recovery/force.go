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

// forcedFile exists if the previous start had --force-new-cluster. Adding the flag is a
// command; leaving it in the settings is not.
const forcedFile = "forced.json"

const forceIgnored = "--force-new-cluster was already set at the previous start and has no effect; remove the flag. To force again, start the member once without it"

// ErrForceRefused means that forcing would create a second writable cluster.
var ErrForceRefused = errors.New("refused because the other members have a quorum")

// UnlistedCopy is an ErrForceRefused about a process that cannot be mistaken for a member: no peer
// lists its name or address, and its disk doesn't list its address. The driver may give the data
// a new identity, and start again.
type UnlistedCopy struct{ error }

func (u UnlistedCopy) Unwrap() error { return u.error }

// ForceRecorded reports whether --force-new-cluster would be ignored at the next start.
func ForceRecorded(fs disk.FS, dir string) (bool, error) { return hasFile(fs, dir, forcedFile) }

// recordForce runs after the member was opened and before it sends a message. A crash before
// this point makes the next start force a sole voter again, which is harmless.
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

// force makes this member the only one of a new lineage.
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

// quorumOfOthers returns the URLs of peers that show a quorum without this member, if any.
// Either enough of them are running, perhaps in an election, or one confirms a newer membership.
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
		forced := r.Cluster == s.cfg.Cluster && r.History != nil && r.History.Forced // as with the flag in shared settings
		if at := s.own(r.Members); related || forced || at >= 0 && r.listsVoter(r.Members[at].ID) {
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

// unlisted reports whether this process's name and addresses differ from those of all known members. A
// member that was only started with the wrong flags would serve the cluster's clients as a clone.
func (s *starter) unlisted(config raft.Configuration, responses []Response) bool {
	var known []ListedMember
	for _, m := range config.Members {
		known = append(known, ListedMember{PeerURLs: strings.Split(m.Address, ",")})
	}
	for _, r := range responses {
		known = append(known, r.Members...)
	}
	return !slices.ContainsFunc(known, func(m ListedMember) bool {
		same, _ := s.host.SameURLs(s.set.URLs, m.PeerURLs) // a name without an address leads to no member
		return same || overlap(s.set.URLs, m.PeerURLs) || m.Name == s.set.Name || overlap(s.set.ClientURLs, m.ClientURLs)
	})
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(u string) bool { return slices.Contains(b, u) })
}
