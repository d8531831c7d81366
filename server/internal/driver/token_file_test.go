package driver

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/token"
)

func newTokenFile(fs disk.FS) *tokenFile {
	return &tokenFile{fs: fs, name: "/" + tokenFileName, incarnation: 1, tokens: token.NewSimple(time.Hour)}
}

// oldLogin is a token from 1970.
var oldLogin = strings.Repeat("a", 31) + ".5"

// replayLogin starts from a log with one login, and reports whether its token is live.
func replayLogin(f *tokenFile, text string) (live bool, err error) {
	err = f.load()
	f.tokens.Assigned(state.Token{Text: text})
	f.tokens.EndReplay()
	return f.tokens.Len() == 1, err
}

// No state of the file revives an old login. A recent login is live, unless the file shows that it has ended.
func TestTokenFileAtStart(t *testing.T) {
	for name, tt := range map[string]struct {
		before        func(*tokenFile) error
		live, damaged bool
	}{
		"no file": {before: func(*tokenFile) error { return nil }, live: true},
		"expired": {before: func(f *tokenFile) error { return f.save(9) }},
		"index of another log": {live: true, before: func(f *tokenFile) error {
			f.incarnation++
			return f.save(9)
		}},
		"empty file": {live: true, damaged: true, before: func(f *tokenFile) error {
			_, err := f.fs.Create(f.name)
			return err
		}},
	} {
		fs := disk.NewMem()
		if err := tt.before(newTokenFile(fs)); err != nil {
			t.Fatal(err)
		}
		if live, _ := replayLogin(newTokenFile(fs), oldLogin); live {
			t.Errorf("%s: the old login is live", name)
		}
		recent := token.NewSimple(time.Hour).Prefix() + ".5"
		if live, err := replayLogin(newTokenFile(fs), recent); live != tt.live || (err != nil) != tt.damaged {
			t.Errorf("%s: live is %t, with error %v; want %t", name, live, err, tt.live)
		}
	}
}

func TestOldRecordRevivesNoToken(t *testing.T) {
	fs := disk.NewMem()
	old := tokenNote{Record: token.Record{Time: time.Unix(1e9, 0)}, Incarnation: 1}
	if err := recovery.SaveNote(fs, "/"+tokenFileName, old); err != nil {
		t.Fatal(err)
	}
	if live, err := replayLogin(newTokenFile(fs), oldLogin); err != nil || live {
		t.Errorf("live is %t, with error %v", live, err)
	}
}

// A power loss at any operation of a save keeps the live token, and doesn't revive the expired token.
func TestTokenFileSurvivesPowerLoss(t *testing.T) {
	for k, done := 1, false; !done; k++ {
		fs := disk.NewMem()
		f := newTokenFile(fs)
		f.tokens.Assigned(state.Token{Text: "abc.5"})
		if err := f.save(8); err != nil {
			t.Fatal(err)
		}
		fs.SetInjector(disk.StopAt(k))
		done = f.save(9) == nil
		for seed := range uint64(8) {
			next := newTokenFile(fs.Crash(rand.New(rand.NewPCG(seed, uint64(k))), disk.CrashOptions{}))
			err := next.load()
			next.tokens.Assigned(state.Token{Text: "abc.5"})
			next.tokens.Assigned(state.Token{Text: "expired.6"})
			if err != nil || next.tokens.Len() != 1 {
				t.Fatalf("operation %d: %d tokens, error %v; want 1 token", k, next.tokens.Len(), err)
			}
			if err := next.save(9); err != nil {
				t.Fatalf("operation %d: the next save: %v", k, err)
			}
		}
	}
}
