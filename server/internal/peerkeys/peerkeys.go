// Package peerkeys stores the keys with which a member keeps strangers out of its peer port. Package transport/peering
// has the rules.
package peerkeys

import (
	"crypto/rand"
	"log/slog"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/peering"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// File is a keyring and its file. Only one goroutine at a time may call Save.
type File struct {
	*tcp.Keys // set by Load

	fs     disk.FS
	name   string
	log    *slog.Logger
	exists bool
	saved  uint64 // the keyring's version in the file
	failed bool   // the last Save has failed
}

// Load reads the named file. If the file is missing or unreadable, the member gets a new key. So does a new
// member, because a wiped founder must hear its cluster, whose keys the file may lack.
func (f *File) Load(fs disk.FS, name string, set *settings.Settings, log *slog.Logger) {
	var stored peering.StoredKeys
	found, err := recovery.LoadNote(fs, name, &stored)
	if err != nil {
		log.Warn("cannot read this member's peer keys; using a new key", "file", name)
	}
	if err != nil || found && recovery.IsNew(fs, set.MemberDir, set.WALDir) {
		stored = peering.StoredKeys{}
	}
	admit, off := set.AdmittedPeers()
	config := peering.KeyConfig{Random: func(b []byte) { rand.Read(b) }, Advertised: settings.URLStrings(set.AdvertisePeer), Admit: admit, Off: off}
	*f = File{Keys: tcp.NewKeys(peering.NewKeyring(config, stored)), fs: fs, name: name, log: log, exists: found || err != nil}
}

// Save stores the keyring if it has changed. It logs the first of consecutive failures.
func (f *File) Save() {
	version := f.Version()
	if version == f.saved {
		return
	}
	var stored peering.StoredKeys
	var needed bool
	f.Use(func(ring *peering.Keyring) { stored, needed = ring.Stored() })
	if !needed && !f.exists {
		return
	}
	err := recovery.SaveNote(f.fs, f.name, stored)
	if err == nil {
		f.saved, f.exists = version, true
	} else if !f.failed {
		f.log.Warn("cannot record the peer keys; after a restart, a peer may have to dial this member first", "error", err.Error())
	}
	f.failed = err != nil
}
