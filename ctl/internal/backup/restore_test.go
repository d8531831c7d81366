package backup

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestSnapshotCommandsReadServeSettings(t *testing.T) {
	file, settings := snapshotWithKey(t, "v"), filepath.Join(t.TempDir(), "holdfast.yaml")
	if err := os.WriteFile(settings, []byte("initial-cluster: a=http://127.0.0.1:1,b=http://127.0.0.1:2\ninitial-cluster-state: existing\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("ETCD_CONFIG_FILE", settings)
	t.Setenv("ETCD_INITIAL_ADVERTISE_PEER_URLS", "http://127.0.0.1:2")
	for _, command := range []string{"import", "restore"} {
		dir := t.TempDir()
		t.Setenv("ETCD_DATA_DIR", dir)
		out := succeeds(t, command, "--name", "b", "--skip-hash-check", file, "--heartbeat-interval=50", "-o", "json")
		var got installed
		if err := json.Unmarshal([]byte(out), &got); err != nil || got.DataDir != dir || got.Voters != 2 || got.Keys != 1 {
			t.Errorf("%s: %s, %v", command, out, err)
		}
		for _, args := range [][]string{{command}, {command, file, file}, {command, file, "--nonsense"}} {
			if _, err := holdfast(t, args...); err == nil || cli.ExitCode(err) != cli.ExitUsage {
				t.Errorf("%q: %v", args, err)
			}
		}
	}
}

// The revision that restore prints is not the revision that clients see after the start, and the output says so.
func TestRestoreAnnouncesRevisionJump(t *testing.T) {
	out := succeeds(t, "restore", snapshotWithKey(t, "v"), "--data-dir", t.TempDir())
	if !strings.Contains(out, " on disk; the first leader raises it to ") || !strings.Contains(out, "--bump-revision") || strings.Contains(out, "warning") {
		t.Error(out)
	}
}

// A start beside etcd's member folder is refused, and the commands in the refusal load the folder.
func TestEtcdFolderAdviceWorks(t *testing.T) {
	content, err := os.ReadFile(snapshotWithKey(t, "good"))
	if err != nil {
		t.Fatal(err)
	}
	for _, hasData := range []bool{true, false} {
		address := servertest.Start(t, 1, func(cfg *server.Config) {
			if hasData {
				succeeds(t, "import", snapshotWithKey(t, "ruined"), "--data-dir", cfg.DataDir)
			}
			snap := filepath.Join(cfg.DataDir, "member", "snap")
			if err := errors.Join(os.MkdirAll(snap, 0o700), os.WriteFile(snap+"/db", content[:len(content)-sha256.Size], 0o600)); err != nil {
				t.Fatal(err)
			}
			inProcess := *cfg
			inProcess.Logger = slog.New(slog.DiscardHandler)
			_, err := server.Start(inProcess)
			if !errors.Is(err, server.ErrForeign) {
				t.Fatalf("start: %v", err)
			}
			commands := strings.Split(err.Error(), "`")[1]
			if hasData { // the first command keeps that data
				commands = strings.Split(err.Error(), "`")[3]
			}
			for command := range strings.SplitSeq(commands, " && ") {
				if words := strings.Fields(command); words[0] == "holdfast" {
					succeeds(t, words[1:]...)
				} else if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", command, err, out)
				}
			}
		}).Addr(0)
		if got := succeeds(t, "get", "k", "--endpoints", address); !strings.Contains(got, "good") {
			t.Errorf("earlier data %t: k is %q", hasData, got)
		}
	}
}

func TestRestoreOfFileWarnsOfNewerData(t *testing.T) {
	c := servertest.Start(t, 1)
	older, newest := program.SnapshotWithKey(t, c.Addr(0), "old"), program.SnapshotWithKey(t, c.Addr(0), "new")
	c.Stop(0)
	for _, flags := range []string{"--bump-revision=0", "--bump-revision=5"} {
		for file, wantWarning := range map[string]bool{older: true, newest: false} {
			dir := t.TempDir()
			must(0, os.CopyFS(dir, os.DirFS(c.Config(0).DataDir)))
			_, stderr, err := runWithStderr("restore", file, flags, "--data-dir", dir)
			warning := "the data that was set aside, at revision 3, can't be compared with the file, at revision 2"
			if err != nil || strings.Contains(stderr, warning) != wantWarning || strings.Contains(stderr, "holdfast salvage") != wantWarning {
				t.Errorf("%s, warning wanted: %t: %v\n%s", flags, wantWarning, err, stderr)
			}
		}
	}
}

// A restore of the wrong file raises the revision above that of the right file, or of the archive.
func TestRestoreAfterMistakenRestore(t *testing.T) {
	f := startFollowed(t, 1)
	wrong, right := program.SnapshotWithKey(t, f.Addr(0), "old"), program.SnapshotWithKey(t, f.Addr(0), "new")
	f.follow()
	f.await("3-3")
	f.stop()
	f.Stop(0)
	succeeds(t, strings.Fields(strings.Replace(f.restoreCommand(), f.dir, wrong, 1))...)
	f.Restart(0)
	f.put(0, "unique", "v")
	f.Stop(0)
	for _, source := range []string{right, f.dir} {
		dir := t.TempDir()
		must(0, os.CopyFS(dir, os.DirFS(f.Config(0).DataDir)))
		_, stderr, err := runWithStderr("restore", source, "--data-dir", dir)
		if err != nil || strings.Contains(stderr, "instead") || !strings.Contains(stderr, "can't be compared") || !strings.Contains(stderr, "holdfast salvage") {
			t.Errorf("%s: %v\n%s", source, err, stderr)
		}
	}
}
