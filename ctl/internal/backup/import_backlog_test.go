package backup

import (
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// etcdDatabase combines the database of one folder that etcd wrote with the WAL of another, or with none.
func etcdDatabase(t *testing.T, database, wal string) string {
	fixtures, folder := filepath.Join("..", "..", "..", "server", "offline", "datadir", "testdata"), t.TempDir()
	err := os.CopyFS(filepath.Join(folder, "snap"), os.DirFS(filepath.Join(fixtures, database, "snap")))
	if wal != "" {
		err = errors.Join(err, os.CopyFS(filepath.Join(folder, "wal"), os.DirFS(filepath.Join(fixtures, wal, "wal"))))
	}
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(folder, "snap", "db")
}

func TestCommandsCheckEtcdWAL(t *testing.T) {
	behind, running := etcdDatabase(t, "restored", "stopped"), etcdDatabase(t, "restored", "stopped")
	db, err := bbolt.Open(running, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	crashed, alone := etcdDatabase(t, "killed", "killed"), etcdDatabase(t, "killed", "")
	spare, copied := filepath.Join(crashed, "..", "..", "wal", "0.tmp"), filepath.Join(t.TempDir(), "copy")
	must(0, errors.Join(os.WriteFile(spare, nil, 0o600), os.Link(alone, copied)))
	for name, c := range map[string]struct {
		args    []string
		refused bool
		want    string // in the error or a warning
	}{
		"committed write":         {[]string{behind}, true, "--allow-missing-writes"},
		"accepted loss":           {[]string{behind, "--allow-missing-writes"}, false, "lacks up to 1 of the writes"},
		"tail after a crash":      {[]string{crashed}, true, "lacks up to 1 of the writes"},
		"tail after a clean stop": {[]string{etcdDatabase(t, "killed", "killed")}, false, "may lack the last 1 of the writes"},
		"running":                 {[]string{running}, true, "etcd is running"},
		"stopped":                 {[]string{etcdDatabase(t, "stopped", "stopped")}, false, ""},
		"restored by etcdutl":     {[]string{etcdDatabase(t, "restored", "restored")}, false, ""},
		"snapshot":                {[]string{snapshotWithKey(t, "v")}, false, ""},
		"WAL elsewhere":           {[]string{alone}, true, "--wal-dir"},
		"copy":                    {[]string{copied}, true, "--allow-missing-writes"},
		"accepted copy":           {[]string{copied, "--allow-missing-writes"}, false, ""},
	} {
		for _, command := range [][]string{{"import"}, {"import", "--dry-run"}, {"restore"}} {
			dir := filepath.Join(t.TempDir(), "data")
			root, printed := program.Root(), &strings.Builder{}
			root.SetOut(printed)
			root.SetErr(printed)
			root.SetArgs(slices.Concat(command, c.args, []string{"--skip-hash-check", "--data-dir", dir}))
			err := root.Execute()
			out := printed.String()
			if c.refused && err != nil && cli.ExitCode(err) == cli.ExitData {
				out = err.Error()
				if _, err := os.Stat(dir); err == nil {
					t.Errorf("%s, %v: the refusal leaves a data directory", name, command)
				}
			} else if c.refused || err != nil {
				t.Errorf("%s, %v: %v; want a refusal with code %d: %t", name, command, err, cli.ExitData, c.refused)
			}
			if !strings.Contains(out, c.want) || strings.Contains(out, "etcd's WAL") != (c.want != "") {
				t.Errorf("%s, %v: want %q about etcd's WAL, got:\n%s", name, command, c.want, out)
			}
		}
	}
}

func TestV2KeysNeedConsent(t *testing.T) {
	database := etcdDatabase(t, "stopped", "stopped")
	const store = `{"Root":{"Path":"/","Children":{"1":{"Path":"/1","Children":{"config":{"Path":"/1/config","Value":"x"}}}}}}`
	snapshot := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), store)
	checksum := crc32.Checksum(snapshot, crc32.MakeTable(crc32.Castagnoli))
	file := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(checksum))
	file = protowire.AppendBytes(protowire.AppendTag(file, 2, protowire.BytesType), snapshot)
	must(0, os.WriteFile(filepath.Join(filepath.Dir(database), "ffffffffffffffff-0000000000000000.snap"), file, 0o600))
	for _, command := range []string{"import", "import --dry-run", "restore"} {
		line := command + " " + database + " --skip-hash-check --data-dir " + filepath.Join(t.TempDir(), "data")
		expectRun(t, line, cli.ExitData, `such as "/config"`, "--allow-missing-writes")
		program.ExpectStderr(t, line+" --allow-missing-writes", "stay behind")
	}
}
