package server

import (
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/testdisk"
	"github.com/holdfast-db/holdfast/server/internal/front"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/member"
)

// prepare makes the directories and reads the certificates.
func (s *Server) prepare() (err error) {
	if s.settings.MemoryLock {
		if err := machine.LockMemory(); err != nil {
			return err
		}
	}
	if s.fs, err = s.disk(); err != nil {
		return err
	}
	for _, dir := range []string{s.settings.DataDir, s.settings.WALDir} {
		if err := s.fs.MkdirAll(dir); err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	if err := s.checkDataDir(); err != nil {
		return err
	}
	s.warnOpenDir()
	s.tls, err = front.OpenTLS(s.settings, s.log)
	return err
}

// openMember finds out this member's identity and recovers it from its disk.
// After an error there is nothing to close.
func (s *Server) openMember(addresses *front.Addresses) (err error) {
	if s.member, err = member.New(s.settings, s.log, s.metrics, s.tracer, s.stopRemoved); err != nil {
		return err
	}
	finder := identity.Finder{Settings: s.settings, Peers: s.peerClient(), Log: s.log, Say: addresses.Say}
	err = s.recoverMember(finder)
	for range helpsMax {
		if !finder.MayHelp(err) {
			break
		}
		if err = s.getHelp(finder, err); err == nil {
			err = s.member.Open(s.fs)
		}
	}
	if err != nil {
		return err
	}
	if err := finder.Begun(s.fs); err != nil {
		return errors.Join(err, s.member.Close())
	}
	return nil
}

// helpsMax bounds how often the others help at one start: a mended log may show more damage.
const helpsMax = 3

// getHelp has the others mend this member's log, or give it a new one.
func (s *Server) getHelp(finder identity.Finder, why error) (err error) {
	s.damaged = damagedEntries(why)
	s.metrics.LogDamaged(s.damaged)
	if s.restarted, err = finder.Help(s.fs, why, s.listenPeers); err == nil && s.restarted {
		s.metrics.LogHealed(s.damaged) // a new log is complete later (dropSetAside)
		s.damaged = 0
	}
	return err
}

// recoverMember opens what the disk holds, or begins a new member.
func (s *Server) recoverMember(finder identity.Finder) (err error) {
	if s.restarted, err = finder.Find(s.fs); err != nil {
		return err
	}
	if err := s.standAlone(s.fs); err != nil {
		return err
	}
	return s.member.Open(s.fs)
}

func (s *Server) listenPeers() ([]net.Listener, error) {
	return front.Listen(s.settings, s.settings.ListenPeer, s.tls.Peer)
}

// disk returns the machine's disk, or the one that a test put in its place.
func (s *Server) disk() (disk.FS, error) {
	fs := s.settings.Seams.FS
	if fs == nil {
		fs = disk.OS{}
	}
	if s.settings.TestDisk == "" {
		return fs, nil
	}
	s.log.Warn("--test-disk: DISK FAULTS ARE INJECTED ON PURPOSE, NEVER KEEP DATA ON THIS DISK", "test-disk", s.settings.TestDisk)
	fs, err := testdisk.Parse(s.settings.TestDisk, fs)
	if err != nil {
		return nil, fmt.Errorf("--test-disk: %w", err)
	}
	return fs, nil
}

// standAlone carries out --force-new-cluster: it makes this member the only one
// of its cluster. A member without data begins a new cluster anyway.
func (s *Server) standAlone(fs disk.FS) error {
	if !s.settings.ForceNewCluster || !s.restarted {
		return nil
	}
	removed, err := s.member.StandAlone(fs)
	if err != nil {
		return err
	}
	s.log.Warn("--force-new-cluster: this member is now the only one of its cluster; remove the flag before the next start", "removed-member-ids", removed)
	return nil
}

// warnOpenDir logs a warning if other users can read the data directory: one
// that existed before the first start keeps its mode.
func (s *Server) warnOpenDir() {
	if s.settings.Seams.FS != nil {
		return
	}
	info, err := os.Stat(s.settings.DataDir)
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		s.log.Warn("other users can access the data directory; mode 0700 is recommended", "data-dir", s.settings.DataDir, "mode", info.Mode().String())
	}
}
