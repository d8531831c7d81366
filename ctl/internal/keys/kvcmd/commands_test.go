package kvcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/server/servertest"
)

var holdfast = clitest.Program{func() []*cobra.Command { return []*cobra.Command{NewCommand()} }}

type fixture struct {
	*clientv3.Client
	t *testing.T
}

func start(t *testing.T) fixture {
	c := servertest.Start(t, 1)
	t.Setenv("HOLDFAST_ENDPOINTS", c.Endpoints()[0])
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	t.Chdir(t.TempDir())
	return fixture{c.Client(), t}
}

func (f fixture) check(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f fixture) write(name, text string) {
	f.check(nil, os.WriteFile(filepath.Join(".", name), []byte(text), 0o600))
}

// want compares the keys under a prefix, which is removed from their names.
func (f fixture) want(prefix string, want map[string]string) {
	f.t.Helper()
	resp, err := f.Get(f.t.Context(), prefix, clientv3.WithPrefix())
	f.check(resp, err)
	got := map[string]string{}
	for _, kv := range resp.Kvs {
		got[string(kv.Key[len(prefix):])] = string(kv.Value)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Errorf("keys under %q (-want +got):\n%s", prefix, diff)
	}
}

func TestExportAndImport(t *testing.T) {
	f := start(t)
	keys := map[string]string{"empty": "", "text": "a\nb\n", "\xff\x00": "\x00\x9b", "n": "010"}
	for key, value := range keys {
		f.check(f.Put(t.Context(), "a/"+key, value))
	}
	lease, err := f.Grant(t.Context(), 3600)
	f.check(lease, err)
	f.check(f.Put(t.Context(), "a/session", "s", clientv3.WithLease(lease.ID)))
	for _, format := range []string{"json", "yaml"} {
		f.write("export", holdfast.Expect(t, "kv export a/ -o "+format, 0))
		holdfast.Expect(t, "kv import export --prune", 0, "Nothing to write", "4 keys unchanged", "1 key with a lease (a/session)")
		holdfast.Expect(t, "kv import export --dry-run --prefix "+format+"/", 0, "add "+format+"/n\n  + 010\n", "4 additions")
		f.want(format+"/", map[string]string{})
		f.check(f.Put(t.Context(), format+"/extra", ""))
		holdfast.Expect(t, "kv import export --prune --max-deletes 1 -o json --prefix "+format+"/", 0, `"outcome":"applied"`, `"transactions":1`)
		f.want(format+"/", keys)
	}
	// The export has only a/, so it must not prune the prefixes beside it.
	holdfast.Expect(t, "kv import export --strip-prefix= --prune --all", 0, "Nothing to write")
	holdfast.Expect(t, "kv import export --prune --leased", 0, "1 deletion")
	f.want("a/", keys)
}

func TestRefusalsWriteNothing(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "kept", "v"))
	f.write("good.yaml", "app/a: 1\n")
	f.write("bad.yaml", "a: 1\nb: 2\na: 3\n")
	f.write("part.json", `{"header":{"cluster_id":1},"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}`)
	var many strings.Builder
	for i := range 200 {
		fmt.Fprintf(&many, "k%d: v\n", i)
	}
	f.write("many.yaml", many.String())

	holdfast.Expect(t, "kv import bad.yaml", cli.ExitData, "bad.yaml: line 3, column 1: duplicate key a", "Nothing was written")
	holdfast.Expect(t, "kv import good.yaml --prune", cli.ExitUsage, "--all")
	holdfast.Expect(t, "kv import good.yaml --prefix app/", cli.ExitUsage, "already begins with --prefix")
	holdfast.Expect(t, "kv import good.yaml --prefix /x", cli.ExitUsage, "would become /xapp/a")
	holdfast.Expect(t, "kv import good.yaml --strip-prefix other/", cli.ExitUsage, "doesn't begin with other/")
	holdfast.Expect(t, "kv import part.json --prefix k/ --prune", cli.ExitData, "without --limit")
	holdfast.Expect(t, "kv import many.yaml", cli.ExitNo, "--max-txn-ops", "Nothing was written", "--in-steps")
	holdfast.Expect(t, "kv import many.yaml --dry-run", 0, "200 additions", "needs --in-steps")
	holdfast.Expect(t, "kv rollback kept", cli.ExitUsage, "--to")
	holdfast.Expect(t, "kv rollback kept --to 99", cli.ExitNo, "the current revision is 2")
	holdfast.Expect(t, "kv rollback kep --to 1", cli.ExitNo, "--prefix")
	if _, err := holdfast.Run(t, "kv", "rollback", "", "--prefix", "--to", "1"); err == nil {
		t.Error("a rollback of the empty prefix was accepted without --all")
	}
	f.want("", map[string]string{"kept": "v"})
	holdfast.Expect(t, "kv import many.yaml --in-steps", 0, "200 additions, in 2 transactions")
}

func TestHistoryDiffAndRollback(t *testing.T) {
	f := start(t)
	const key, value = "k\x1b[2J\x9b", "\x1b]0;title\a\u009b\u202e\r"
	f.check(f.Put(t.Context(), key, value))
	f.check(f.Put(t.Context(), key, "second"))
	f.check(f.Delete(t.Context(), key))
	for _, command := range []string{"history " + key, "diff k --from 2", "rollback k --prefix --to 2 --dry-run"} {
		for _, format := range []string{"text", "json"} {
			out := holdfast.Expect(t, "kv "+command+" -o "+format, 0, "]0;title")
			if !changeset.Printable(strings.ReplaceAll(out, "\n", "")) {
				t.Errorf("%q prints %q", command, out)
			}
		}
	}
	holdfast.Expect(t, "kv history --limit 2 "+key, 0, "4         delete", "3         update  second", "pass --to 2")
	holdfast.Expect(t, "kv rollback --to 2 "+key, 0, "Revision 5: 1 addition")
	f.want(key, map[string]string{"": value})
	f.check(f.Compact(t.Context(), 3))
	holdfast.Expect(t, "kv history "+key, 0, "Changes before revision 3 are compacted")
	holdfast.Expect(t, "kv history other", cli.ExitNo, "no such key")
	holdfast.Expect(t, "kv diff k --from 2", cli.ExitNo, "the oldest readable revision is 3")
}

func TestImportSettings(t *testing.T) {
	f := start(t)
	const documents = "\ufeffport: 1\r\n---\r\nport: 2\r\n"
	f.write("two.yml", documents)
	f.write("vars", "A=$B\n")
	f.write("unspaced.yml", "db:\n  host:x\n")
	holdfast.Expect(t, "kv import two.yml", cli.ExitData, "2 (line 3)", "--document N", "--whole KEY")
	holdfast.Expect(t, "kv import two.yml --whole all --prune", cli.ExitUsage, "remove --prune")
	holdfast.Expect(t, "kv import two.yml --prefix p/ --document 2", 0)
	holdfast.Expect(t, "kv import two.yml --prefix p/ --whole all", 0)
	holdfast.Expect(t, "kv import vars --prefix p/ --format env", 0)
	f.write("color.yml", "color: #fff\n")
	f.write("other.yml", "a: 1\n---\npw: \"ab\"#cd\"\n")
	f.write("twice.env", "B=1\nB=2\n")
	f.write("comment.yml", "{\n  \"C\": 1,\n  //\"D\": 2\n}\n")
	holdfast.Expect(t, "kv import unspaced.yml --prefix p/ --yes", cli.ExitData, "line 2", "Nothing was written")
	holdfast.Expect(t, "kv import color.yml --prefix p/ --max-deletes 1", cli.ExitData, "--yes", "Nothing was written")
	holdfast.ExpectStderr(t, "kv import color.yml --prefix q/ --yes", "Warning: color.yml: line 1")
	holdfast.Expect(t, "kv import other.yml --prefix p/ --document 1", 0)
	holdfast.Expect(t, "kv import twice.env --prefix p/", 0)
	holdfast.Expect(t, "kv import comment.yml --prefix p/", 0)
	f.want("p/", map[string]string{"port": "2", "all": documents, "A": "$B", "a": "1", "B": "2", "C": "1"})
}

func TestDiffWarnsOfAPrefixWithoutKeys(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "/app/a", "1"))
	for prefix, want := range map[string]bool{"/app/": false, "/typo/": true} {
		if out, err := typed(t, "", "diff", prefix, "--from", "2"); err != nil || strings.Contains(out, "no key has the prefix") != want {
			t.Errorf("%s: %v\n%s", prefix, err, out)
		}
	}
}

func TestPruneKeepsTheKeyOfABareName(t *testing.T) {
	f := start(t)
	t.Setenv("DEBUG", "from the environment")
	f.check(f.Put(t.Context(), "p/DEBUG", "stored"))
	f.check(f.Put(t.Context(), "p/OLD", "v"))
	f.write("env.example", "PORT=1\nDEBUG\nHOME\nFLAGS=--verbose level=2\n")
	if out, err := typed(t, "n\n", "import", "env.example", "--prefix", "p/", "--prune"); err != nil || !strings.Contains(out, "line 2: DEBUG has no value") {
		t.Errorf("got %v:\n%s", err, out)
	}
	f.want("p/", map[string]string{"PORT": "1", "DEBUG": "stored", "FLAGS": "--verbose level=2"})
}

func TestExportSettings(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "a/db/HOST", "it's é\n"))
	f.check(f.Put(t.Context(), "a/db/logo", "\xff"))
	for _, format := range []string{"env", "properties", "toml"} {
		f.write("a."+format, holdfast.Expect(t, "kv export a/db/ --revision 2 -o "+format, 0))
		holdfast.Expect(t, "kv import a."+format+" --prefix "+format+"/", 0)
		f.want(format+"/", map[string]string{"HOST": "it's é\n"})
		if out := holdfast.Expect(t, "kv export a/db/ -o "+format, cli.ExitData, "a/db/logo", "-o yaml"); strings.Contains(out, "HOST") {
			t.Errorf("a refused export prints:\n%s", out)
		}
	}
}

func TestExportNested(t *testing.T) {
	f := start(t)
	f.write("app.toml", "[db]\nport = 5432\nhosts = [\"a\", \"b\"]\n")
	holdfast.Expect(t, "kv import app.toml --prefix /app/", 0)
	holdfast.Expect(t, "kv export /app/ -o env", cli.ExitData, "--nested")
	for format, want := range map[string]string{
		"properties": "\ndb.port=5432\n", "env": "\nDB_PORT=5432\n", "toml": "\nhosts = [", "yaml": "\n  port: \"5432\"", "json": `"port": "5432"`,
	} {
		holdfast.Expect(t, "kv export /app/ --nested -o "+format, 0, want)
	}
	holdfast.ExpectStderr(t, "kv export /app/ --nested", "All values are strings")
	holdfast.ExpectStderr(t, "kv export /ap/", "Warning: the export is empty")
}

func TestChangedSettingsAreNamed(t *testing.T) {
	start(t).write("app.yaml", "password: null\nadmins: []\nlabels:\n  example.org/name: web\n")
	holdfast.ExpectStderr(t, "kv import app.yaml --prefix /app/ --prune", "Warning: password: the store has no null", "Warning: labels/example.org/name: a name")
	holdfast.ExpectStderr(t, "kv export /app/ -o properties --nested", "Warning: /app/admins: [] is written as an empty value")
	holdfast.ExpectStderr(t, "kv export /app/ -o toml", "Warning: /app/admins: [] or {} is written as text")
}
