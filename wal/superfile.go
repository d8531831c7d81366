package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

const (
	superName    = "super"
	superTmpName = "super.tmp"
)

// readSuper returns the newest valid version of the superblock among the file's four blocks, or nil if
// there is none. bad lists the blocks that are corrupt or unreadable. extraBlocks lists the blocks that
// should contain a copy of the newest version but contain an older version, because a crash interrupted
// the write.
func readSuper(f vfs.File) (newest *superblock, bad, extraBlocks []uint32, err error) {
	var found [superBlocks]*superblock
	var unreadable [2]int // counts of the even and the odd blocks that fail to read, or were cut off
	buf := make([]byte, blockBytes)
	for block := range uint32(superBlocks) {
		clear(buf) // a short read must not leave the previous block's bytes in buf
		n, err := f.ReadAt(buf, int64(block)*blockBytes)
		if err != nil && err != io.EOF {
			bad = append(bad, block)
			unreadable[block%2]++
			continue
		}
		if n == blockBytes && awaitsFirstWrite(block, buf, newest) {
			extraBlocks = append(extraBlocks, block)
			continue
		}
		s, err := decodeSuper(buf, block)
		if errors.Is(err, ErrVersion) {
			return nil, nil, nil, fmt.Errorf("wal: %w", err)
		}
		if err != nil {
			bad = append(bad, block) // the other copy may be intact
			if n < blockBytes {
				unreadable[block%2]++
			}
			continue
		}
		found[block] = s
		if newest == nil || s.version > newest.version {
			newest = s
		}
	}
	for block, s := range found {
		if s != nil && uint64(block%2) == newest.version%2 && s.version < newest.version {
			extraBlocks = append(extraBlocks, uint32(block))
		}
	}
	if newest != nil {
		newest.maybeOutdated = unreadable[(newest.version+1)%2] == 2
	}
	return newest, bad, extraBlocks, nil
}

// awaitsFirstWrite reports whether a block has the zeros of a new file in place of an older version. Version 2 is the
// first that goes to the even blocks, so a crash between its two copies leaves block 2 unwritten.
func awaitsFirstWrite(block uint32, content []byte, newest *superblock) bool {
	return block == 2 && newest != nil && newest.version == 2 && len(bytes.TrimLeft(content, "\x00")) == 0
}

// loadSuper opens the superblock file and calls readSuper. missing is true if the file does not exist.
// If the file exists but has no valid block, s and err are both nil.
func loadSuper(fs vfs.FS, dir string) (s *superblock, bad, extraBlocks []uint32, missing bool, err error) {
	f, err := fs.Open(path.Join(dir, superName))
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, nil, nil, true, nil
	}
	if err != nil {
		return nil, nil, nil, false, err
	}
	s, bad, extraBlocks, err = readSuper(f)
	return s, bad, extraBlocks, false, errors.Join(err, f.Close())
}

// superWriter writes one version of the superblock in four steps: write the first copy, sync, write the
// second copy, sync. The first sync ensures that a crash can't tear both copies.
type superWriter struct {
	file  vfs.File
	super superblock
	at    int
	block []byte // blockBytes long
}

func (w *superWriter) step() (done bool, err error) {
	if w.at%2 == 1 {
		err = syncSuper(w.file)
	} else {
		err = writeSuperBlock(w.file, &w.super, uint32(w.super.version%2)+uint32(w.at), w.block)
	}
	w.at++
	return w.at == 4, err
}

// syncSuper syncs the superblock file. Its error matches [ErrFailed] even if the disk is full, because callers retry
// after other errors of a full disk.
func syncSuper(f vfs.File) error {
	if err := f.SyncData(); err != nil {
		return fmt.Errorf("%w: %w", ErrFailed, err)
	}
	return nil
}

// writeSuperBlock writes one copy of s to the given block. buf is scratch space of blockBytes bytes.
func writeSuperBlock(f vfs.File, s *superblock, block uint32, buf []byte) error {
	err := s.encodeInto(buf, block)
	if err == nil {
		_, err = f.WriteAt(buf, int64(block)*blockBytes)
	}
	return err
}

// writeSuper synchronously writes and syncs both copies of s.
func writeSuper(f vfs.File, s superblock) error {
	w := superWriter{file: f, super: s, block: make([]byte, blockBytes)}
	for {
		if done, err := w.step(); done || err != nil {
			return err
		}
	}
}

// repairSuper makes both copies of the newest version, s, intact and durable. It first syncs the file, because
// s may exist only in the page cache, and then rewrites the given corrupt or stale blocks. Blocks other than
// the two that hold s are skipped, since the next version will overwrite them.
func repairSuper(f vfs.File, s *superblock, blocks ...uint32) error {
	if err := syncSuper(f); err != nil {
		return err
	}
	buf := make([]byte, blockBytes)
	for _, block := range blocks {
		if uint64(block%2) != s.version%2 {
			continue
		}
		if err := writeSuperBlock(f, s, block, buf); err != nil {
			return err
		}
		if err := syncSuper(f); err != nil {
			return err
		}
	}
	return nil
}

// eraseTornSuper durably zeroes those of the given corrupt blocks that the version after s will overwrite. Call it before
// the log changes. Such a block may hold the first sectors of a lost version. Another torn write could complete that
// version, which would then contradict the changed log.
func eraseTornSuper(f vfs.File, s *superblock, blocks []uint32) error {
	for _, block := range blocks {
		if uint64(block%2) == s.version%2 {
			continue
		}
		if _, err := f.WriteAt(make([]byte, blockBytes), int64(block)*blockBytes); err != nil {
			return err
		}
		if err := syncSuper(f); err != nil {
			return err
		}
	}
	return nil
}

// createSuper creates the superblock file atomically: it writes and syncs a temporary file, and then renames
// it.
func createSuper(fs vfs.FS, dir string, s superblock) error {
	tmp := path.Join(dir, superTmpName)
	if err := fs.Remove(tmp); err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return err
	}
	f, err := fs.Create(tmp)
	if err != nil {
		return err
	}
	err = f.Allocate(superBlocks * blockBytes)
	if err == nil {
		err = writeSuper(f, s)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := fs.Rename(tmp, path.Join(dir, superName)); err != nil {
		return err
	}
	return fs.SyncDir(dir)
}

// Identify returns the owner of the log in dir. It takes no lock and modifies nothing. The error matches
// [ErrNew] if there is no log, and [ErrHardStateLost] if the superblock is lost.
func Identify(fs vfs.FS, dir string) (Identity, error) {
	fs = orOS(fs)
	s, _, _, missing, err := loadSuper(fs, dir)
	switch {
	case err != nil:
		return Identity{}, err
	case missing:
		if exists, err := Exists(fs, dir); err != nil || !exists {
			return Identity{}, errors.Join(err, fmt.Errorf("%w: %s", ErrNew, dir))
		}
		return Identity{}, fmt.Errorf("%w: %s is missing", ErrHardStateLost, path.Join(dir, superName))
	case s == nil:
		return Identity{}, fmt.Errorf("%w: %s", ErrHardStateLost, path.Join(dir, superName))
	}
	return s.id, nil
}

// LastKnown returns the newest configuration and the last entry that the superblock records, or zero values
// if the superblock can't be read. It takes no lock and modifies nothing.
func LastKnown(fs vfs.FS, dir string) (raft.Configuration, raft.EntryID) {
	fs = orOS(fs)
	s, _, _, _, err := loadSuper(fs, dir)
	switch {
	case err != nil || s == nil:
		return raft.Configuration{}, raft.EntryID{}
	case len(s.active.Config.Members) > 0:
		return s.active.Config, s.durable.Last
	}
	return s.snapshot.Config.Config, s.durable.Last
}

// Remembered returns the superblock's records of the peers' durable state ([HighWaterMark]), even if the log
// itself can't be opened. It takes no lock and modifies nothing.
func Remembered(fs vfs.FS, dir string) []HighWaterMark {
	fs = orOS(fs)
	if s, _, _, _, err := loadSuper(fs, dir); err == nil && s != nil {
		return s.peers
	}
	return nil
}
