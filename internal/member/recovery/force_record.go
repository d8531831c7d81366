package recovery

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/wal"
)

// forcedFile exists if the previous start had --force-new-cluster. The flag takes effect only at a member's first
// start after it is added, so a flag that is left in the settings is harmless.
const forcedFile = "forced.json"

const forceIgnored = "--force-new-cluster was already set at the previous start and has no effect; remove the flag. To force again, start the member once without it"

// forceRecord is the content of forcedFile. The record identifies the start that wrote it, because a copy of the data
// directory has the file too, and must not mistake a request to clone for a leftover flag. Releases up to 0.4 write
// no fields, and only check that the file exists.
type forceRecord struct {
	Name string   `json:"name"`
	URLs []string `json:"peer_urls"`
}

// loadForceRecord returns nil if there is no forcedFile. An unreadable file counts as a record without fields.
func loadForceRecord(fs disk.FS, dir string) (*forceRecord, error) {
	if found, err := hasFile(fs, dir, forcedFile); err != nil || !found {
		return nil, err
	}
	var r forceRecord
	if _, err := LoadNote(fs, path.Join(dir, forcedFile), &r); err != nil {
		r = forceRecord{}
	}
	return &r, nil
}

// ForgetForce makes the next --force-new-cluster in a data directory take effect.
func ForgetForce(fs disk.FS, dir string) error { return DropNote(fs, path.Join(dir, forcedFile)) }

// forceIsLeftover reports whether the previous start had --force-new-cluster too, and was a start of the same member.
func (s *starter) forceIsLeftover() bool {
	r := s.lastForce
	if r == nil || r.Name != "" && r.Name != s.set.Name {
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

// recordForce writes forcedFile if --force-new-cluster is set, and removes the file otherwise.
//
// recordForce runs after the member is opened and before the member sends a message. After a crash before this point,
// the next start applies the flag again, which is harmless because the member is already the only voter.
func (s *starter) recordForce() error {
	switch {
	case s.leftoverForce:
		s.host.Warn(forceIgnored)
	case s.set.Force:
		return SaveNote(s.fs, path.Join(s.cfg.Dir, forcedFile), forceRecord{s.set.Name, s.set.URLs})
	case s.lastForce != nil:
		return ForgetForce(s.fs, s.cfg.Dir)
	}
	return nil
}
