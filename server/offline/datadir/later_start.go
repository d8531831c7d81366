package datadir

import (
	"fmt"
	"path/filepath"
)

// walInData is the record's WALDir if the WAL is in the data directory.
const walInData = "."

// walPlace returns the record's WALDir for these directories.
func (d Dirs) walPlace() string {
	data, dataErr := filepath.Abs(d.Data)
	wal, walErr := filepath.Abs(d.WAL)
	switch {
	case dataErr != nil || walErr != nil:
		return ""
	case data == wal:
		return walInData
	}
	return wal
}

// LaterStart describes the record's evidence that the member has run on a newer WAL than the one in d.WAL, as when a
// WAL was copied to a separate directory and the original stayed. The text is empty if there is no evidence.
//
// A start writes the record before it opens the WAL, and a member that only waits takes its boot back. So a record that
// is one boot ahead is no proof, unless it also names another place for the WAL.
func (d Dirs) LaterStart() (text string, certain bool) {
	m, _ := d.load() // a missing part is zero
	r, place := m.record, d.walPlace()
	sameWAL := r.Incarnation == m.incarnation
	if r.Incarnation == 0 || m.incarnation == 0 || sameWAL && r.Boot <= m.boot {
		return "", false
	}
	const causes = "add the member's --wal-dir if it has one, and check that the WAL is no older copy"
	switch {
	case place == walInData && r.WALDir != walInData && r.WALDir != "":
		return fmt.Sprintf("the member was last started with its WAL in %s, so the WAL in %s is outdated: pass that directory as --wal-dir", r.WALDir, d.WAL), true
	case sameWAL && r.Boot > m.boot+1:
		return fmt.Sprintf("%s records %d starts that the WAL in %s lacks: %s", d.Record(), r.Boot-m.boot, d.WAL, causes), true
	case place == walInData && r.WALDir == walInData:
		return "", false
	}
	return fmt.Sprintf("%s records a start that the WAL in %s lacks, so later writes may be missing, unless that start never served: %s", d.Record(), d.WAL, causes), false
}

// LastWALDir returns the directory of the WAL that the member was last started with. The result is empty if that
// directory is d.WAL, or is not recorded.
func (d Dirs) LastWALDir() string {
	m, _ := d.load() // a missing part is zero
	switch m.record.WALDir {
	case d.walPlace():
		return ""
	case walInData:
		return d.Data
	}
	return m.record.WALDir
}
