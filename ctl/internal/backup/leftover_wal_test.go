package backup

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// leftoverWAL is a member whose WAL was copied to a separate directory, with one key before that and one key after.
type leftoverWAL struct {
	t         *testing.T
	data, wal string
}

func newLeftoverWAL(t *testing.T) leftoverWAL {
	m := leftoverWAL{t, filepath.Join(t.TempDir(), "data"), t.TempDir()}
	m.put("before", "")
	for _, file := range append(must(filepath.Glob(filepath.Join(m.data, "member/wal/*.wal"))), filepath.Join(m.data, "member/wal/super")) {
		must(0, os.WriteFile(filepath.Join(m.wal, filepath.Base(file)), must(os.ReadFile(file)), 0o600))
	}
	m.put("after", m.wal)
	return m
}

func (m leftoverWAL) put(key, walDir string) {
	cluster := servertest.Start(m.t, 1, func(c *server.Config) { c.DataDir, c.WALDir = m.data, walDir })
	expectRun(m.t, "put "+key+" v --endpoints "+cluster.Addr(0), 0)
	cluster.Stop(0)
}

// setPlace leaves only the record of releases 0.9 and 0.10, and changes its WAL directory. Release 0.9 records none.
func (m leftoverWAL) setPlace(place string) {
	var record struct {
		Incarnation uint64 `json:"incarnation"`
		Boot        uint64 `json:"boot"`
		WALDir      string `json:"wal_dir"`
	}
	file := filepath.Join(m.data, "member", "member.json")
	for _, note := range must(filepath.Glob(filepath.Join(m.data, "member", "start-*.json"))) {
		must(0, os.Rename(note, file))
	}
	must(0, json.Unmarshal(must(os.ReadFile(file)), &record))
	record.WALDir = place
	must(0, os.WriteFile(file, must(json.Marshal(record)), 0o600))
}

// expect runs each command that reads the data. warning is a part of standard error, or "" if that must be empty.
func (m leftoverWAL) expect(flags, warning string, missing bool) {
	m.t.Helper()
	for _, command := range []string{"check %s", "recover --plan %s", "salvage %s " + filepath.Join(m.t.TempDir(), "saved.db")} {
		var stdout, stderr strings.Builder
		root := program.Root()
		root.SetOut(&stdout)
		root.SetErr(&stderr)
		root.SetArgs(strings.Fields(strings.Replace(command, "%s", m.data, 1) + flags))
		err := root.Execute()
		if (err != nil) != (missing && command != "recover --plan %s") || !strings.Contains(stderr.String(), warning) || warning == "" && stderr.Len() > 0 || strings.Contains(fmt.Sprint(&stdout, err), "newer WAL") != missing {
			m.t.Errorf("%s%s: %v; want the warning %q, and missing writes: %v\n%s%s", command, flags, err, warning, missing, &stderr, &stdout)
		}
	}
}

func TestLeftoverWALIsNoticed(t *testing.T) {
	m := newLeftoverWAL(t)
	m.expect("", "last started with its WAL in "+m.wal, true)
	m.expect(" --wal-dir "+m.wal, "", false)
	expectRun(t, "check -o json "+m.data, cli.ExitData, `"later_start"`, `"keys":1`)
	expectRun(t, "recover "+m.data, cli.ExitData, "--wal-dir", "--accept-loss")
	expectRun(t, "check -o json --wal-dir "+m.wal+" "+m.data, 0, `"keys":2`)

	m.setPlace(m.wal)
	m.expect("", "last started with its WAL in "+m.wal, true)
	m.setPlace(".") // a start without --wal-dir was killed before it opened the WAL
	m.expect("", "", false)
	m.put("later", m.wal)
	m.setPlace("")
	m.expect("", "records a start that the WAL", true)
}

func TestCheckAdvisesNoStartOnLeftoverWAL(t *testing.T) {
	m := newLeftoverWAL(t)
	text := expectRun(t, "check "+m.data, cli.ExitData, "don't start the member on this WAL")
	if strings.Contains(text, "as before") || strings.Contains(text, "nothing is damaged") {
		t.Errorf("check advises a start on the outdated WAL:\n%s", text)
	}
	expectRun(t, advised(t, text, "check"), 0, " 2 keys", "start the member as before")
	expectRun(t, advised(t, text, "recover"), 0)
}

func TestRestoreNoticesLeftoverWAL(t *testing.T) {
	m := newLeftoverWAL(t)
	file := filepath.Join(t.TempDir(), "old.db")
	expectRun(t, "salvage "+m.data+" "+file, cli.ExitData, "add --accept-loss")
	expectRun(t, "salvage --accept-loss "+m.data+" "+file, 0, " 1 key") // fails if the refusal has left a file
	restore := func(flags ...string) string {
		var stderr strings.Builder
		root := program.Root()
		root.SetOut(io.Discard)
		root.SetErr(&stderr)
		root.SetArgs(append([]string{"restore", file, "--data-dir", m.data}, flags...))
		must(0, root.Execute())
		return stderr.String()
	}
	expectRun(t, advised(t, restore(), "salvage"), 0, " 2 keys")
	expectRun(t, advised(t, expectRun(t, "set-aside list --wal-dir "+m.wal+" "+m.data, 0), "check"), 0, " 1 key")
	if text := restore("--wal-dir", m.wal); strings.Contains(text, "repeat the restore with --wal-dir") {
		t.Errorf("the advice repeats itself:\n%s", text)
	}
}

func TestWarningOfSecondWALSavesItsWrites(t *testing.T) {
	m := newLeftoverWAL(t)
	cluster := servertest.Start(t, 1, func(c *server.Config) { c.DataDir, c.WALDir = m.data, m.wal })
	cluster.Stop(0)
	_, warning, _ := strings.Cut(cluster.Log(0), "holds a second WAL")
	expectRun(t, advised(t, warning, "salvage"), 0, " 1 key")
}
