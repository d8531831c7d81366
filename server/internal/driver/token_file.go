package driver

import (
	"errors"
	"path/filepath"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/token"
)

const (
	tokenFileName = "tokens.json"
	// A crash forgets the uses since the last save, and so shortens a token's life by up to TTL / tokenSavesPerTTL.
	tokenSavesPerTTL = 10
)

// tokenFile stores the record of a member's simple tokens (see Restarts in package token). No request waits for the
// file, and a member starts without it. A tokenFile is not safe for concurrent use.
type tokenFile struct {
	fs          disk.FS
	name        string
	incarnation raft.Incarnation
	tokens      *token.Simple
	saved       bool // the last save of this process succeeded
}

type tokenNote struct {
	token.Record
	Incarnation raft.Incarnation `json:"incarnation"`
}

// load begins the tokens' replay. Without a readable file, the member judges tokens as a new member does.
func (f *tokenFile) load() error {
	var note tokenNote
	found, err := recovery.LoadNote(f.fs, f.name, &note)
	switch {
	case err != nil || !found:
		note.Record = token.Record{}
	case note.Incarnation != f.incarnation:
		note.Applied = 0 // the data was replaced, so the index may belong to another log
	}
	f.tokens.BeginReplay(note.Record)
	return err
}

func (f *tokenFile) save(applied uint64) error {
	err := recovery.SaveNote(f.fs, f.name, tokenNote{f.tokens.Record(applied), f.incarnation})
	f.saved = err == nil
	return err
}

// openTokenFile must be called before the member applies an entry.
func (m *Member) openTokenFile(fs disk.FS) {
	simple, ok := m.auth.tokens.(*token.Simple)
	if !ok {
		return
	}
	stored := m.replica.Core.Status()
	m.auth.file = &tokenFile{fs: fs, name: filepath.Join(m.set.MemberDir, tokenFileName), incarnation: stored.Incarnation, tokens: simple}
	switch err := m.auth.file.load(); {
	case errors.Is(err, recovery.ErrDamagedNote): // that error advises a removal, which is needless
		m.log.Warn("the record of login tokens is damaged and will be replaced; clients may have to log in again", "file", m.auth.file.name)
	case err != nil:
		m.log.Warn("cannot read the record of login tokens; clients may have to log in again", "error", err.Error())
	}
}

// keepTokenFile keeps the file current until the member halts.
func (m *Member) keepTokenFile() {
	if m.auth.file == nil {
		return
	}
	for halted, failed := false, false; !halted; {
		var due bool
		select {
		case <-m.driver.stop:
			halted = true
		case <-m.auth.wake:
		case <-periodic.Next(m.auth.ttl / tokenSavesPerTTL):
			due = m.auth.file.tokens.Changed()
		}
		err := m.saveTokens(due || halted)
		if err != nil && !failed {
			m.log.Warn("cannot record the login tokens; clients may have to log in again after a restart", "error", err.Error())
		}
		failed = err != nil
	}
}

// saveTokens stores the tokens if a save is due, or if this process has yet to store them.
func (m *Member) saveTokens(due bool) error {
	switch f := m.auth.file; {
	case !m.Auth().Enabled() || m.dataDirRemoved():
		return nil
	case !m.monitor.serving.Load(): // a record would lack the logins that are still to be replayed
		return nil
	case due || !f.saved:
		return f.save(m.published.applied.Load())
	}
	return nil
}

// wakeTokenFile has the file created without delay, once the member needs the file.
func (a *authState) wakeTokenFile() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}
