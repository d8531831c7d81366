package recovery

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// HomeFile stores a data directory's transport.Home. It is not safe for concurrent use.
type HomeFile struct {
	fs     disk.FS
	name   string
	stored homeNote
}

type homeNote struct {
	transport.Home
	Incarnation raft.Incarnation `json:"incarnation"` // the note doesn't apply to data that has replaced this disk's
}

// OpenHome returns the file, and the home for this process. That home includes every URL if there is no readable
// record, and for a sole voter, whose copy would be a quorum anyway.
func (s *Started) OpenHome() (*HomeFile, transport.Home) {
	self := Self{Raft: s.Replica.Core.Status()}
	f := &HomeFile{fs: s.Config.FS, name: path.Join(s.Config.Dir, "home.json")}
	if _, err := LoadNote(f.fs, f.name, &f.stored); err != nil || f.stored.Incarnation != self.Raft.Incarnation || self.soleVoter() {
		f.stored = homeNote{Incarnation: self.Raft.Incarnation}
	}
	home := f.stored.Home
	if own, listed := self.Raft.Config.Config.Find(self.Raft.ID); listed && len(home.URLs) == 0 && !self.soleVoter() {
		urls := strings.Split(own.Address, ",")
		_ = f.Save(transport.Home{URLs: transport.DigestURLs(urls...)}) // the driver's next Save reports a lasting error
	}
	return f, home
}

// Save stores a home, unless it is unchanged or unknown.
func (f *HomeFile) Save(home transport.Home) error {
	if len(home.URLs) == 0 || slices.Equal(home.URLs, f.stored.URLs) && home.Reserved == f.stored.Reserved {
		return nil
	}
	err := SaveNote(f.fs, f.name, homeNote{home, f.stored.Incarnation})
	if err == nil {
		f.stored.Home = home
	}
	return err
}
