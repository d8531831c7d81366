package offline_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

const (
	importCommand     = "import"
	restoreCommand    = "restore"
	installMarkerFile = "import-incomplete.json"
	listAllMembers    = "list every member in --initial-cluster, or add --allow-fewer-members if the smaller cluster is intended"
)

// install performs an import or a restore.
func install(command string, cfg server.Config, file string, o offline.ImportOptions) (offline.Imported, error) {
	if command == importCommand {
		return offline.Import(cfg, file, o)
	}
	restored, err := offline.Restore(cfg, file, o)
	return restored.Imported, err
}

// stoppedWithSnapshot returns the settings of a stopped member of n, and a snapshot with one key.
func stoppedWithSnapshot(t *testing.T, n int) (server.Config, []byte) {
	t.Helper()
	c := newCluster(t, n)
	cli := c.client(0)
	_, err := cli.Put(within(t, poll.Limit), "k", "v")
	noError(t, err)
	content := downloadSnapshot(t, cli)
	c.stop()
	return c.configs[0], content
}

func startError(cfg server.Config) error {
	s, err := server.Start(cfg)
	if err != nil {
		return err
	}
	return s.Stop()
}

// After a kill or a power cut at any disk operation, the next start is refused, or the disk has
// the new data, or the command has left no trace. Repeating the command then succeeds.
func TestInstallCrashAtEveryOperation(t *testing.T) {
	cfg, content := stoppedWithSnapshot(t, 1)
	file := fileWith(t, content)
	for _, c := range []struct {
		command         string
		oldData, walDir bool
	}{{importCommand, false, false}, {importCommand, false, true}, {restoreCommand, false, false}, {restoreCommand, true, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			cfg.DataDir = t.TempDir()
			cfg.WALDir = cfg.DataDir
			if c.walDir {
				cfg.WALDir = t.TempDir()
			}
			before := disk.NewMem()
			if c.oldData {
				_, err := offline.Import(onDisk(cfg, before), file, offline.ImportOptions{})
				noError(t, err)
			}
			crashInstall(t, c.command, cfg, file, before)
		})
	}
}

func onDisk(cfg server.Config, fs disk.FS) server.Config {
	cfg.Seams.FS = fs
	return cfg
}

func crashInstall(t *testing.T, command string, cfg server.Config, file string, before *disk.Mem) {
	options, refusals := offline.ImportOptions{RaiseRevision: 100}, 0
	folder := datadir.At(before, cfg.DataDir, cfg.WALDir).Folder
	installed := func(fs disk.FS) bool {
		found, err := replica.Salvage(fs, folder.Files, folder.WAL)
		return err == nil && found.Revision == 102
	}
	names := func(fs disk.FS) []string {
		list, _ := fs.List(folder.Files) // the directory may be missing
		return slices.DeleteFunc(list, func(name string) bool { return name == "wal" })
	}
	for k, done := 1, false; !done; k++ {
		killed := before.Clone()
		killed.SetInjector(disk.StopAt(k))
		_, err := install(command, onDisk(cfg, killed), file, options)
		done = err == nil
		cut := killed.Crash(rand.New(rand.NewPCG(1, uint64(k))), disk.CrashOptions{})
		killed.Kill()
		killed.SetInjector(nil)
		for _, fs := range []*disk.Mem{killed, cut} {
			marked := slices.Contains(names(fs), installMarkerFile)
			advice := "holdfast " + command
			switch {
			case !marked && installed(fs):
				continue
			case done:
				t.Fatalf("the finished command is not durable: %q", names(fs))
			case marked || !slices.Equal(names(fs), names(before)):
				refusals++
				if err := startError(onDisk(cfg, fs)); !errors.Is(err, server.ErrImportIncomplete) || !strings.Contains(err.Error(), advice) {
					t.Fatalf("operation %d, files %q: start returned %v", k, names(fs), err)
				}
			}
			if _, err := install(command, onDisk(cfg, fs), file, options); err != nil || !installed(fs) || slices.Contains(names(fs), installMarkerFile) {
				t.Fatalf("operation %d: the repeated command left %q: %v", k, names(fs), err)
			}
		}
	}
	if refusals < 20 {
		t.Errorf("only %d starts were refused", refusals)
	}
}

func TestInstallLeftovers(t *testing.T) {
	cfg, content := stoppedWithSnapshot(t, 1)
	good, bad := fileWith(t, content), fileWith(t, content[1:])
	if _, err := offline.Restore(cfg, bad, offline.ImportOptions{}); !errors.Is(err, interchange.ErrBadFile) {
		t.Fatalf("restore of a bad file: %v", err)
	}
	if _, err := offline.Import(cfg, good, offline.ImportOptions{}); !errors.Is(err, replica.ErrHasData) {
		t.Fatalf("import over a member: %v", err)
	}
	noError(t, startError(cfg))
	for _, leftover := range []string{installMarkerFile, "import-12345.tmp"} { // the second is an older release's
		cfg.DataDir = t.TempDir()
		noError(t, os.WriteFile(filepath.Join(cfg.DataDir, leftover), nil, 0o600))
		if _, err := offline.Import(cfg, bad, offline.ImportOptions{}); err == nil {
			t.Fatal("a bad file was imported")
		}
		if err := startError(cfg); !errors.Is(err, server.ErrImportIncomplete) {
			t.Fatalf("%s, after a failed second attempt: %v", leftover, err)
		}
		_, err := offline.Import(cfg, good, offline.ImportOptions{})
		noError(t, err, startError(cfg))
		if _, err := os.Stat(filepath.Join(cfg.DataDir, leftover)); err == nil {
			t.Errorf("%s is still there", leftover)
		}
	}
}

// An installation serves no client, and founds no cluster. Its job may inherit only a part of the member's settings.
func TestInstallIgnoresSettingsOfServing(t *testing.T) {
	member, content := stoppedWithSnapshot(t, 1)
	file := fileWith(t, content)
	for _, scheme := range []string{"http", "https"} {
		cfg := member
		cfg.DataDir = filepath.Join(t.TempDir(), "restored")
		cfg.ListenClientURLs = strings.Replace(cfg.ListenClientURLs, "http", scheme, 1)
		cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = "member.crt", "member.key"
		cfg.ClientTLS.ClientCertAuth, cfg.ClientTLS.AllowedHostname = true, "app.example.com"
		cfg.InitialClusterState, cfg.BootstrapExpect = "existing", 2 // from the time when the cluster had three members
		if _, err := offline.RehearseImport(cfg, file, offline.ImportOptions{}); err != nil {
			t.Errorf("a dry run with an %s URL: %v", scheme, err)
		}
		if _, err := offline.Restore(cfg, file, offline.ImportOptions{}); err != nil {
			t.Errorf("a restore with an %s URL: %v", scheme, err)
		}
	}
}

func TestInstallGzip(t *testing.T) {
	cfg, content := stoppedWithSnapshot(t, 1)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(content)
	noError(t, err, w.Close())
	want, err := offline.Restore(cfg, fileWith(t, content), offline.ImportOptions{})
	noError(t, err)
	if got, err := offline.Restore(cfg, fileWith(t, packed.Bytes()), offline.ImportOptions{}); err != nil || got.Imported != want.Imported {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for _, size := range []int{2, packed.Len() / 2, packed.Len() - 1} {
		if _, err := offline.Restore(cfg, fileWith(t, packed.Bytes()[:size]), offline.ImportOptions{Unchecked: true}); !errors.Is(err, interchange.ErrBadFile) {
			t.Errorf("truncated to %d bytes: %v", size, err)
		}
	}
}

func TestInstallRefusesSmallerCluster(t *testing.T) {
	member, content := stoppedWithSnapshot(t, 3)
	file, self := fileWith(t, content), "n1="+member.InitialAdvertisePeerURLs
	stranger := func(c *server.Config) { c.Name, c.InitialAdvertisePeerURLs = "drill", freeURL(t) }
	for name, c := range map[string]struct {
		command string
		edit    func(*server.Config)
		refused bool
	}{
		"over old data":          {restoreCommand, func(c *server.Config) { stranger(c); c.DataDir = member.DataDir }, true},
		"same name":              {restoreCommand, func(c *server.Config) { stranger(c); c.Name = "n1" }, true},
		"same URL":               {importCommand, func(c *server.Config) { c.Name = "other" }, true},
		"founder lists itself":   {restoreCommand, func(c *server.Config) { c.InitialCluster = self }, true},
		"discovery":              {restoreCommand, func(c *server.Config) { stranger(c); c.DiscoverySRV = "example.invalid" }, true},
		"discovery and a list":   {restoreCommand, func(c *server.Config) { c.InitialCluster, c.DiscoverySRV = member.InitialCluster, "example.invalid" }, false},
		"explicit import of one": {importCommand, func(c *server.Config) { c.InitialCluster = self }, false},
		"drill":                  {restoreCommand, stranger, false},
	} {
		cfg := member
		cfg.DataDir, cfg.InitialCluster = t.TempDir(), ""
		c.edit(&cfg)
		got, err := install(c.command, cfg, file, offline.ImportOptions{})
		if c.refused {
			if err == nil || !strings.Contains(err.Error(), listAllMembers) {
				t.Errorf("%s: want a refusal, got %v", name, err)
			}
			got, err = install(c.command, cfg, file, offline.ImportOptions{AllowFewerMembers: true})
		}
		if err != nil || got.FormerVoters != 3 {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// After an import into etcd's own directory, the member starts unless etcd's database has changed.
func TestImportIntoEtcdDirectory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs inode change times")
	}
	cfg, content := stoppedWithSnapshot(t, 1)
	for _, c := range []struct{ record, changed bool }{{true, false}, {true, true}, {false, false}, {false, true}} {
		cfg.DataDir = t.TempDir()
		dirs := datadir.At(disk.OS{}, cfg.DataDir, "")
		database := dirs.Database()
		noError(t, os.MkdirAll(filepath.Dir(database), 0o700), os.WriteFile(database, content, 0o600))
		awaitLaterFileTime(t, database)
		_, err := offline.Import(cfg, database, offline.ImportOptions{})
		noError(t, err)
		if !c.record { // as after an import by an early release
			noError(t, os.Remove(dirs.Record()))
		}
		var want error
		if c.changed {
			want = server.ErrForeign
			noError(t, os.WriteFile(database, append(content, 0), 0o600), os.Chtimes(database, time.Unix(1, 0), time.Unix(1, 0)))
		}
		if err := startError(cfg); !errors.Is(err, want) {
			t.Errorf("%+v: the start returned %v, want %v", c, err, want)
		}
	}
}

// awaitLaterFileTime waits until new files are younger than the named file. File times advance with the kernel's tick.
func awaitLaterFileTime(t *testing.T, name string) {
	t.Helper()
	old, err := os.Stat(name)
	noError(t, err)
	probe := filepath.Join(t.TempDir(), "probe")
	poll.Until(t, "a later file time", func() bool {
		noError(t, os.WriteFile(probe, []byte("x"), 0o600))
		written, err := os.Stat(probe)
		noError(t, err)
		return written.ModTime().After(old.ModTime())
	})
}

func TestInstallWithoutWALDir(t *testing.T) {
	forgot, content := stoppedWithSnapshot(t, 1)
	file := fileWith(t, content)
	_, err := offline.SetDataAside(offline.DataDirs{Data: forgot.DataDir})
	noError(t, err)
	_, err = offline.Restore(forgot, file, offline.ImportOptions{}) // an emptied directory needs no flag
	noError(t, err)

	forgot.DataDir = t.TempDir()
	member := forgot
	member.WALDir = t.TempDir()
	noError(t, startError(member))
	for _, command := range []string{restoreCommand, importCommand} {
		if _, err := install(command, forgot, file, offline.ImportOptions{}); err == nil || !strings.Contains(err.Error(), "add the member's --wal-dir") {
			t.Errorf("%s: %v", command, err)
		}
	}
	super, err := os.ReadFile(filepath.Join(member.WALDir, "super"))
	noError(t, err, os.WriteFile(filepath.Join(member.DataDir, "member", "wal", "super"), super, 0o600))
	noError(t, startError(member)) // a copy of the same WAL is accepted

	forgot.WALDir = forgot.DataDir
	_, err = offline.Restore(forgot, file, offline.ImportOptions{})
	noError(t, err)
	if err := startError(member); err == nil || !strings.Contains(err.Error(), "hold different WALs") {
		t.Errorf("start with two WALs: %v", err)
	}
	_, err = offline.Restore(member, file, offline.ImportOptions{})
	noError(t, err, startError(member))
}
