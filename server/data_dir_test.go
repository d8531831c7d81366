package server

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
)

// The log is in --wal-dir and nowhere else. A start is refused if data
// directory and log directory don't belong together.
func TestWALDir(t *testing.T) {
	elsewhere := filepath.Join(t.TempDir(), "log")
	c := newCluster(t, 1, func(cfg *Config) { cfg.WALDir = elsewhere })
	for _, key := range []string{"a", "b"} {
		if _, err := c.client().Put(within(t, poll.Limit), key, "1"); err != nil {
			t.Fatal(err)
		}
	}
	data := c.configs[0].DataDir
	if names := glob(t, elsewhere, "*.wal"); len(names) == 0 || len(glob(t, elsewhere, "super")) != 1 {
		t.Errorf("in --wal-dir: %v", names)
	}
	for _, pattern := range []string{"*.wal", "super", "LOCK", "*.spare"} {
		if names := slices.Concat(glob(t, data, pattern), glob(t, data, "member/wal/"+pattern)); len(names) != 0 {
			t.Errorf("in --data-dir: %v", names)
		}
	}
	c.restart(t)
	if got, err := c.client().Get(within(t, poll.Limit), "b"); err != nil || len(got.Kvs) != 1 {
		t.Errorf("after the restart: %v, %v", got, err)
	}
	info, err := os.Stat(elsewhere)
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	// A snapshot but no log in the data directory: the error names the missing flag.
	if err := os.WriteFile(filepath.Join(data, "member", "snap", "0000000000000005-0000000000000001.snap"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := c.configs[0]
	cfg.WALDir, cfg.ListenClientURLs = "", freeURL(t)
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "so pass that directory as --wal-dir") {
		t.Errorf("without the flag: %v", err)
	}
	other := newCluster(t, 1)
	cfg = other.configs[0]
	cfg.WALDir = filepath.Join(t.TempDir(), "log")
	if err := other.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "there is no WAL in --wal-dir") {
		t.Errorf("with the flag, where there was none: %v", err)
	}
}

func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// Only the owner can read what a member writes.
func TestFilesAreForTheOwner(t *testing.T) {
	c := newCluster(t, 1, overTLS(TLS{Auto: true}, TLS{Auto: true}))
	seen := 0
	err := filepath.WalkDir(c.configs[0].DataDir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) { // the WAL has renamed the segment that it was preparing
			return nil
		} else if err != nil {
			return err
		}
		want := fs.FileMode(0o600)
		switch {
		case d.IsDir():
			want = 0o700
		case strings.HasSuffix(path, "cert.pem"): // nothing secret
			want = 0o644
		}
		seen++
		if info.Mode().Perm() != want {
			t.Errorf("%s has mode %v", path, info.Mode().Perm())
		}
		return nil
	})
	if err != nil || seen < 5 {
		t.Errorf("%d files, %v", seen, err)
	}
}

// A member logs a warning if other users can access its data directory.
func TestWarningAboutOpenDataDirectory(t *testing.T) {
	var log syncBuffer
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Logger = NewLogger(&log, slog.LevelInfo)
		if err := os.Mkdir(cfg.DataDir, 0o755); err != nil {
			t.Fatal(err)
		}
	})
	const warning = "other users can access the data directory"
	if !strings.Contains(log.String(), warning) {
		t.Error("no warning")
	}
	before := strings.Count(log.String(), warning)
	if err := os.Chmod(c.configs[0].DataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	c.ready(0)
	if strings.Count(log.String(), warning) != before {
		t.Error("a warning about a directory with mode 0700")
	}
}

// The data directory decides a member's identity, as in etcd. A member refuses
// to join its own cluster with an empty directory, to begin in etcd's directory,
// and to share one with another process; after a refusal nothing stays open.
func TestDataDirectoryDecidesIdentity(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	before := c.members[0].MemberID()
	c.stop()
	cfg := c.configs[0]
	cfg.InitialClusterToken = "another"
	again, err := Start(cfg)
	if err != nil {
		t.Fatalf("restart with another token: %v", err)
	}
	if again.MemberID() != before {
		t.Errorf("restarted as %x, was %x", again.MemberID(), before)
	}
	if err := again.Stop(); err != nil {
		t.Error(err)
	}
	empty := c.configs[0]
	empty.DataDir, empty.InitialClusterState = t.TempDir(), "existing"
	if _, err := Start(empty); !errors.Is(err, recovery.ErrJoin) {
		t.Errorf("joining with an empty directory: %v", err)
	}
	foreign := c.configs[0]
	foreign.DataDir = t.TempDir()
	for _, made := range []error{
		os.MkdirAll(filepath.Join(foreign.DataDir, "member", "snap"), 0o700),
		os.WriteFile(filepath.Join(foreign.DataDir, "member", "snap", "db"), []byte("bolt"), 0o600),
	} {
		if made != nil {
			t.Fatal(made)
		}
	}
	if _, err := Start(foreign); !errors.Is(err, ErrForeign) {
		t.Errorf("a new member in etcd's data directory: %v", err)
	}
	c.configs[0].InitialClusterState = "existing" // ignored, because there is data
	c.start(0)
	second := c.configs[0]
	second.ListenClientURLs = freeURL(t)
	if _, err := Start(second); !errors.Is(err, disk.ErrLocked) {
		t.Errorf("two processes in one directory: %v", err)
	}
	other := c.configs[0]
	other.DataDir, other.InitialClusterState = t.TempDir(), "new"
	if _, err := Start(other); err == nil || !strings.Contains(err.Error(), "listen on "+other.ListenClientURLs) {
		t.Errorf("a client port that is taken: %v", err)
	}
	other.ListenClientURLs = freeURL(t)
	if _, err := Start(other); err == nil || !strings.Contains(err.Error(), "listen on "+other.ListenPeerURLs) {
		t.Errorf("a peer port that is taken: %v", err)
	}
	c.ready(0)
}

// The settings of the first start count for nothing once there is data: neither a
// changed name nor a stale list of members or a new peer URL stops a restart. A warning
// names what is ignored.
func TestRestartIgnoresSettingsOfFirstStart(t *testing.T) {
	c := newCluster(t, 1)
	before := c.members[0].MemberID()
	listed := c.configs[0].InitialCluster
	for _, tt := range []struct {
		name, reason string
		edit         func(*Config)
	}{
		{"a new name", "couldn't find local name", func(cfg *Config) { cfg.Name = "renamed" }},
		{"a new peer URL", "--initial-cluster has n1=", func(cfg *Config) {
			cfg.ListenPeerURLs = freeURL(t)
			cfg.InitialAdvertisePeerURLs = cfg.ListenPeerURLs
		}},
		{"a list that can't be read", "is not NAME=URL", func(cfg *Config) { cfg.InitialCluster = "n1" }},
		{"a list of other members", "couldn't find local name", func(cfg *Config) { cfg.InitialCluster = "a=http://192.0.2.1:1" }},
		{"two ways to find members", "multiple discovery or bootstrap flags", func(cfg *Config) { cfg.DiscoverySRV = "example.com" }},
	} {
		var log syncBuffer
		cfg := c.configs[0]
		cfg.InitialCluster, cfg.Logger = listed, NewLogger(&log, slog.LevelInfo)
		tt.edit(&cfg)
		if err := cfg.Check(); err == nil || !strings.Contains(err.Error(), tt.reason) {
			t.Errorf("%s, without data: %v", tt.name, err)
		}
		if err := c.members[0].Stop(); err != nil {
			t.Fatal(err)
		}
		c.configs[0] = cfg
		c.start(0)
		c.ready(0)
		if got := c.members[0].MemberID(); got != before {
			t.Errorf("%s: member %x, was %x", tt.name, got, before)
		}
		if !strings.Contains(log.String(), "ignoring the bootstrap settings") || !strings.Contains(log.String(), tt.reason) {
			t.Errorf("%s: no warning in\n%s", tt.name, log.String())
		}
		c.configs[0].Name = "n1"
	}
}

// A new member doesn't begin while the configuration file names another directory with
// a member in it, over which a variable has won.
func TestNoNewMemberBesideAnother(t *testing.T) {
	c := newCluster(t, 1)
	c.stop()
	cfg := c.configs[0]
	cfg.OtherDataDirs, cfg.DataDir = []string{cfg.DataDir}, filepath.Join(t.TempDir(), "new")
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "unset the variable") {
		t.Errorf("beside a member: %v", err)
	}
	cfg.OtherDataDirs = []string{t.TempDir(), filepath.Join(t.TempDir(), "missing")}
	s, err := Start(cfg)
	if err != nil {
		t.Fatalf("beside empty directories: %v", err)
	}
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
	cfg.OtherDataDirs = []string{c.configs[0].DataDir} // both have a member: the variable's goes on
	if s, err = Start(cfg); err != nil {
		t.Fatal(err)
	}
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
}
