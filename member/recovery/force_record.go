package recovery

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/wal"
)

// forcedFile exists if the previous start had --force-new-cluster or was a refused forced start, or if any start had
// --force-failover-id. The flag takes effect only at a member's first start after it is added, and an ID only once, so
// either is harmless if it is left in the settings.
const forcedFile = "forced.json"

const forceIgnored = "--force-new-cluster was already set at the previous start and has no effect; remove the flag. To force again, start the member once without it, or pass a new --force-failover-id"

// forceRecord is the content of forcedFile. The record identifies the start that wrote it, because a copy of the data
// directory has the file too, and must not mistake a request to clone for a leftover flag. A file of release 0.4 or
// older has no fields.
type forceRecord struct {
	Name string   `json:"name"`
	URLs []string `json:"peer_urls"`
	// FailoverIDs lists the last values of --force-failover-id, oldest first. WithoutFlag is true if the previous start
	// lacked --force-new-cluster.
	FailoverIDs []string `json:"failover_ids,omitempty"`
	WithoutFlag bool     `json:"without_flag,omitempty"`
	// Refused is true if a forced start was refused because of a quorum, and no start has succeeded since. RefusedIDs lists
	// the last values of --force-failover-id in such starts.
	Refused    bool     `json:"refused,omitempty"`
	RefusedIDs []string `json:"refused_ids,omitempty"`

	unreadable bool
}

// failoverIDsMax bounds the lists of a forceRecord.
const failoverIDsMax = 100

// withFailoverID returns a list of a forceRecord that includes id, unless id is empty.
func withFailoverID(ids []string, id string) []string {
	if id == "" || slices.Contains(ids, id) {
		return ids
	}
	return append(ids[max(len(ids)-failoverIDsMax+1, 0):], id)
}

// loadForceRecord reads forcedFile, which may be missing. An unreadable file counts as a record without fields.
func loadForceRecord(fs disk.FS, dir string) (r forceRecord, err error) {
	if found, err := hasFile(fs, dir, forcedFile); err != nil || !found {
		return forceRecord{WithoutFlag: true}, err
	}
	if _, err := LoadNote(fs, path.Join(dir, forcedFile), &r); err != nil {
		r = forceRecord{unreadable: true}
	}
	return r, nil
}

// save writes forcedFile, or removes the file if the record is empty.
func (r forceRecord) save(fs disk.FS, dir string) error {
	if r.WithoutFlag && !r.Refused && len(r.FailoverIDs) == 0 {
		return DropNote(fs, path.Join(dir, forcedFile))
	}
	return SaveNote(fs, path.Join(dir, forcedFile), r)
}

// ForgetForce makes the next --force-new-cluster in a data directory take effect. It keeps the failover IDs, because
// a leftover ID must not split a restored cluster either.
func ForgetForce(fs disk.FS, dir string) error {
	r, err := loadForceRecord(fs, dir)
	if err != nil || r.WithoutFlag && !r.Refused {
		return err
	}
	return forceRecord{FailoverIDs: r.FailoverIDs, WithoutFlag: true}.save(fs, dir)
}

// isNewFailover reports whether --force-failover-id has a value that no earlier start is known to have had. An unreadable
// record may hold the value. An ignored value only needs another start, whereas a wrong force can lose writes.
func (s *starter) isNewFailover() bool {
	return s.set.FailoverID != "" && !s.lastForce.unreadable && !slices.Contains(s.lastForce.FailoverIDs, s.set.FailoverID)
}

// recordRefusal records in forcedFile that this start is refused. An unreadable file stays, because that file already
// keeps the flag and every ID from taking effect.
func (s *starter) recordRefusal() error {
	r := s.lastForce
	if r.unreadable {
		return nil
	}
	r.Refused, r.RefusedIDs = true, withFailoverID(r.RefusedIDs, s.set.FailoverID)
	return r.save(s.fs, s.cfg.Dir)
}

// repeatsRefusal reports whether a forced start was refused, and this start brings no new --force-failover-id.
func (s *starter) repeatsRefusal() bool {
	return s.lastForce.Refused && (!s.isNewFailover() || slices.Contains(s.lastForce.RefusedIDs, s.set.FailoverID))
}

// forceIsLeftover reports whether the previous start had --force-new-cluster too, and was a start of the same member.
func (s *starter) forceIsLeftover() bool {
	r := s.lastForce
	if r.WithoutFlag || r.Name != "" && r.Name != s.set.Name {
		return false
	}
	return slices.Equal(r.URLs, s.set.URLs) || s.listedAsOwner()
}

// listedAsOwner reports whether the disk or a peer lists the disk's member at this process's peer URLs, and no peer
// knows that member by another name.
func (s *starter) listedAsOwner() (listed bool) {
	known, _ := wal.LastKnown(s.fs, s.cfg.LogDir)
	if st, err := s.storedStatus(); err == nil { // the superblock may lag behind the WAL
		known = st.Config.Config
	}
	s.addMembers(known)
	own, _ := known.Find(s.cfg.Member)
	rows := []ListedMember{{PeerURLs: strings.Split(own.Address, ",")}}
	for _, r := range s.host.Survey(s.set.Others) {
		if at := s.findSelf(r.Members); at >= 0 && (s.unidentified || r.Members[at].ID == uint64(s.cfg.Member)) {
			rows = append(rows, r.Members[at])
		}
	}
	for _, m := range rows {
		if m.Name != "" && m.Name != s.set.Name {
			return false
		}
		listed = listed || s.advertises(m.PeerURLs)
	}
	return listed
}

// recordForce updates forcedFile. It writes nothing if the settings are those of the previous start.
//
// recordForce runs after the member is opened and before the member sends a message. After a crash before this point,
// the next start applies the flag again, which is harmless because the member is already the only voter.
// A member without data also records a failover ID before it is opened.
func (s *starter) recordForce() error {
	s.logIgnoredForce()
	r, changed := s.lastForce, s.lastForce.Refused
	r.Refused, r.RefusedIDs = false, nil
	switch {
	case s.leftoverForce:
	case s.set.Force:
		r = forceRecord{Name: s.set.Name, URLs: s.set.URLs, FailoverIDs: r.FailoverIDs}
		changed = true
	case !r.WithoutFlag:
		r = forceRecord{FailoverIDs: r.FailoverIDs, WithoutFlag: true}
		changed = true
	}
	r.FailoverIDs = withFailoverID(r.FailoverIDs, s.set.FailoverID)
	if !changed && slices.Equal(r.FailoverIDs, s.lastForce.FailoverIDs) {
		return nil
	}
	return r.save(s.fs, s.cfg.Dir)
}

func (s *starter) logIgnoredForce() {
	switch id := s.set.FailoverID; {
	case s.result.Forced:
	case id != "" && s.lastForce.unreadable:
		s.host.Warn("--force-failover-id has no effect, because forced.json was unreadable; to force, pass a new value", "failover-id", id)
	case id != "" && !s.isNewFailover():
		s.host.Info("--force-failover-id has no effect, because an earlier start had the same value", "failover-id", id)
	}
	if s.ignoresForceFlag() {
		s.host.Warn(forceIgnored)
	}
}

// ignoresForceFlag reports whether a leftover --force-new-cluster deserves a warning.
func (s *starter) ignoresForceFlag() bool { return s.leftoverForce && !s.result.Forced }
