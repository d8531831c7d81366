package backup

import (
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestImportTakesConfigurationFile: a member's configuration file stands for flags that aren't given.
func TestImportTakesConfigurationFile(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	dir := t.TempDir()
	snapshot, settings := filepath.Join(dir, "b.db"), filepath.Join(dir, "etcd.yaml")
	if out, err := holdfast(t, "export", snapshot, "--endpoints", address); err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	const members = "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380"
	text := "name: n2\ndata-dir: /nowhere\ninitial-cluster: " + members + "\ninitial-cluster-token: t\ninitial-advertise-peer-urls: http://10.0.0.2:2380\n"
	if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	fromFile, err := holdfast(t, "import", snapshot, "--config-file", settings, "--data-dir", filepath.Join(dir, "a"))
	if err != nil {
		t.Fatal(err)
	}
	fromFlags, err := holdfast(t, "import", snapshot, "--data-dir", filepath.Join(dir, "b"), "--name", "n2", "--initial-cluster", members,
		"--initial-cluster-token", "t", "--initial-advertise-peer-urls", "http://10.0.0.2:2380")
	if err != nil || fromFile != fromFlags {
		t.Errorf("from the file: %s, from flags: %s, %v", fromFile, fromFlags, err)
	}
}

// A migration must learn of a refused start before the switch.
func TestImportPredictsTheStart(t *testing.T) {
	snapshot := filepath.Join(t.TempDir(), "b.db")
	if out, err := holdfast(t, "export", snapshot, "--endpoints", servertest.Start(t, 1).Addr(0)); err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	const urls = " --listen-client-urls http://10.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379"
	for command, warns := range map[string]bool{
		"import --dry-run --client-cert-auth" + urls: true,
		"import --client-cert-auth" + urls:           true,
		"import --client-cert-auth":                  false,
		"import" + urls:                              false,
	} {
		root, out := program.Root(), &strings.Builder{}
		root.SetOut(out)
		root.SetErr(out)
		root.SetArgs(append(strings.Fields(command), "--data-dir", t.TempDir(), snapshot))
		if err := root.Execute(); err != nil || strings.Contains(out.String(), "would not start") != warns {
			t.Errorf("%s: error %v, want a warning: %t\n%s", command, err, warns, out)
		}
	}
}

// A dry run, an import and a restore print the same warnings, and the dry run leaves no file.
func TestDryRunWarnsLikeImportAndRestore(t *testing.T) {
	database := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(database, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) (err error) {
		for bucket, row := range map[string][2]string{
			"cluster": {"clusterVersion", "3.5.0"},
			"meta":    {"term", "\x00\x00\x00\x00\x00\x00\x00\x01"},
			"alarm":   {"\x08\x01\x10\x01", ""},
			// The key "a" at revision 2, with a value of 5 MiB and the missing lease 7.
			"key": {"\x00\x00\x00\x00\x00\x00\x00\x02_\x00\x00\x00\x00\x00\x00\x00\x00", "\x0a\x01a\x10\x02\x18\x02\x20\x01\x2a\x80\x80\xc0\x02" + strings.Repeat("v", 5<<20) + "\x30\x07"},
		} {
			b, err := tx.CreateBucket([]byte(bucket))
			if err != nil {
				return err
			}
			if err := b.Put([]byte(row[0]), []byte(row[1])); err != nil {
				return err
			}
		}
		return nil
	})
	closed := db.Close()
	content, unread := os.ReadFile(database)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, unpacked := w.Write(content)
	if err := errors.Join(err, closed, unread, unpacked, w.Close(), os.WriteFile(database+".gz", packed.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]string{{"import", database, "--dry-run"}, {"import", database + ".gz", "--dry-run"}, {"import", database}, {"restore", database}} {
		dir, dry := t.TempDir(), len(command) == 3
		t.Setenv("TMPDIR", dir)
		root, out := program.Root(), &strings.Builder{}
		root.SetOut(out)
		root.SetErr(out)
		root.SetArgs(append(command, "--skip-hash-check", "--allow-missing-writes", "--data-dir", filepath.Join(dir, "data"), "--memory-limit-bytes=16777216", "--quota-backend-bytes=4194304"))
		if err := root.Execute(); err != nil {
			t.Fatalf("%q: %v", command, err)
		}
		want := []string{"warning: adjusted lease 0000000000000007", "warning: the NOSPACE alarm", "(5.0 MiB) exceeds the 4.6 MiB that a memory limit", "exceeds the quota"}
		if dry {
			want = append(want, "etcd 3.5\n", "1 key, 1 lease, 0 users", "264.8 MiB needed")
		}
		for _, text := range want {
			if !strings.Contains(out.String(), text) {
				t.Errorf("%q doesn't print %q:\n%s", command, text, out)
			}
		}
		if files, err := os.ReadDir(dir); err != nil || dry != (len(files) == 0) {
			t.Errorf("%q leaves %v, %v; want files only after a real run", command, files, err)
		}
		if out, err := holdfast(t, "import", database, "--dry-run", "--skip-hash-check", "--allow-missing-writes", "--data-dir", filepath.Join(dir, "data")); dry != (err == nil) {
			t.Errorf("a dry run after %q: %v; want a refusal only if the directory has a member\n%s", command, err, out)
		}
	}
}

// An old snapshot that is imported into etcd's own directory lacks the writes of the database there.
func TestImportRefusesToHideNewerDatabase(t *testing.T) {
	address, dir := servertest.Start(t, 1).Addr(0), t.TempDir()
	old, database := filepath.Join(t.TempDir(), "old.db"), filepath.Join(dir, "member", "snap", "db")
	if err := os.MkdirAll(filepath.Dir(database), 0o700); err != nil {
		t.Fatal(err)
	}
	succeeds(t, "export", old, "--endpoints", address)
	newer, err := os.ReadFile(snapshotWithKey(t, "v"))
	if err := errors.Join(err, os.WriteFile(database, newer, 0o600)); err != nil {
		t.Fatal(err)
	}
	const lacks = "but the imported file ends at 1"
	command := "import -o json --data-dir " + dir + " "
	expectRun(t, command+database+" --dry-run", 0)
	expectRun(t, command+old+" --dry-run", cli.ExitData, lacks)
	expectRun(t, command+old, cli.ExitData, lacks)
	expectRun(t, command+old+" --allow-missing-writes", 0, lacks)
	if _, err := holdfast(t, "import", "import_test.go", "--dry-run"); cli.ExitCode(err) != cli.ExitData {
		t.Errorf("import of another kind of file: %v, want exit code %d", err, cli.ExitData)
	}
}
