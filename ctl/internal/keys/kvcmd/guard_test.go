package kvcmd

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// typed runs a command at a terminal at which the user types a reply, or unattended if the reply is empty. It returns
// both outputs and the error.
func typed(t *testing.T, reply string, args ...string) (string, error) {
	defer func(open func(*cobra.Command, bool) io.ReadCloser) { openTerminal = open }(openTerminal)
	if reply != "" {
		openTerminal = func(*cobra.Command, bool) io.ReadCloser { return io.NopCloser(strings.NewReader(reply)) }
	}
	var out strings.Builder
	root := holdfast.Root()
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(append([]string{"kv"}, args...))
	err := root.Execute()
	return out.String(), err
}

// undo runs the undo command in out, as a shell splits it.
func (f fixture) undo(out string) {
	f.t.Helper()
	_, command, found := strings.Cut(out, "To undo: holdfast kv ")
	if !found {
		f.t.Fatalf("no undo command in:\n%s", out)
	}
	words, err := exec.Command("bash", "-c", `printf '%s\0' `+command).Output()
	f.check(nil, err)
	f.check(typed(f.t, "", strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")...))
}

const emptyExport = "holdfast_export: 1\nprefix: /typo/\nkeys: []\nrevision: 1\n"

func TestSlipsNeedConfirmation(t *testing.T) {
	f := start(t)
	keys := map[string]string{"/prod/a": "1", "/prod/b": "2", "/prod-eu/x": "3"}
	for key, value := range keys {
		f.check(f.Put(t.Context(), key, value))
	}
	f.check(f.Put(t.Context(), "/prod/a", "1")) // revision 5
	f.write("empty", emptyExport)
	f.write("prod.yaml", "prod: {a: 1, b: 2}\n")
	f.write("rooted.yaml", "/a: 1\n/b: 2\n")
	f.check(f.Put(t.Context(), "/prod/new", "4"))
	f.check(f.Put(t.Context(), "/production/y", "5"))
	keys["/prod/new"], keys["/production/y"] = "4", "5"
	for command, warning := range map[string]string{
		"import empty --prefix /prod/ --prune":      "the file has none of the current keys with the prefix /prod/, so the command deletes 3 keys: /prod/a, /prod/b, /prod/new",
		"import prod.yaml --prefix / --prune":       "the prefix / can cover the whole store, and the command deletes 3 keys: /prod-eu/x",
		"import rooted.yaml --prefix /prod --prune": "also deletes 2 keys: /prod-eu/x, /production/y\n",
		"rollback /prod/ --prefix --to 1":           "revision 1 has none of the current keys",
		"rollback / --prefix --to 5":                "the prefix / can cover the whole store",
		"rollback /prod --prefix --to 5":            "also deletes or changes 1 key: /production/y\n",
	} {
		for _, reply := range []string{"n\n", "\n", "y\n", ""} {
			out, err := typed(t, reply, strings.Fields(command)...)
			if proceeds := reply == "y\n"; !strings.Contains(out, warning) || strings.Contains(out, "[y/N]") != (reply != "") || proceeds != (err == nil) {
				t.Errorf("%s, reply %q: %v\n%s", command, reply, err, out)
			} else if proceeds {
				f.undo(out)
			}
			f.want("", keys)
		}
		f.undo(holdfast.Expect(t, "kv "+command+" --max-deletes 5", 0))
	}
	for _, command := range []string{
		"rollback /prod/ --prefix --to 5", "rollback /prod/new --to 5", "rollback / --prefix --to 5 --all", "import empty --prefix /prod/ --prune --yes",
	} {
		out, err := typed(t, "n\n", strings.Fields(command)...)
		f.check(out, err)
		f.undo(out)
		f.want("", keys)
	}
	holdfast.Expect(t, "kv rollback /prod/ --prefix --to 5 --max-deletes 0", cli.ExitNo, "would delete 1 key (/prod/new)", "Nothing was written")
	holdfast.Expect(t, "kv import empty --prefix /prod/ --prune --max-deletes 2 --dry-run", cli.ExitNo, "delete /prod/a", "--max-deletes is 2")
	holdfast.Expect(t, "kv import empty --prefix /prod/ --prune --max-deletes 2 -o json", cli.ExitNo, `"outcome":"refused"`, `"warnings":["the file has none`)
	f.want("", keys)
	holdfast.Expect(t, "kv import empty --prefix /prod/ --prune --max-deletes 3 -o json", 0, `"undo":"holdfast kv rollback /prod/a /prod/b /prod/new --to `)
}

func TestUndoCommandRestoresTheKeys(t *testing.T) {
	f := start(t)
	f.write("empty", emptyExport)
	lease, err := f.Grant(t.Context(), 3600)
	f.check(lease, err)
	large := strings.Repeat("x", 900<<10)
	for prefix, value := range map[string]string{"it's $HOME; */": "v", "-x/": "v", "\x1b\xff'\n/": "v", "": large} {
		f.check(f.Put(t.Context(), prefix+"a", value))
		f.check(f.Put(t.Context(), prefix+"b", value, clientv3.WithLease(lease.ID)))
		out, err := typed(t, "", "import", "empty", "--prefix="+prefix, "--prune", "--all", "--leased", "--max-deletes=2")
		f.check(out, err)
		f.want("", map[string]string{})
		f.undo(out)
		f.want(prefix, map[string]string{"a": value, "b": value})
		f.check(f.Delete(t.Context(), "", clientv3.WithPrefix()))
	}
}

func TestUndoCommandKeepsLaterWrites(t *testing.T) {
	f := start(t)
	put := func(value string, names ...string) {
		for _, name := range names {
			f.check(f.Put(t.Context(), "/app/"+name, value))
		}
	}
	put("old", "changed", "deleted", "kept", "gone")
	f.write("app.yaml", "{changed: new, added: new, kept: old, gone: old}\n")
	out := holdfast.Expect(t, "kv import app.yaml --prefix /app/ --prune", 0)
	put("later", "kept", "created")
	f.check(f.Delete(t.Context(), "/app/gone"))
	f.undo(out)
	f.want("/app/", map[string]string{"changed": "old", "deleted": "old", "kept": "later", "created": "later"})
}

func TestUnlistableKeysHaveNoUndoCommand(t *testing.T) {
	f := start(t)
	f.write("empty", emptyExport)
	for _, name := range []string{"nul\x00", strings.Repeat("x", undoNamesBytesMax)} {
		f.check(f.Put(t.Context(), "/app/"+name, "v"))
		out := holdfast.Expect(t, "kv import empty --prefix /app/ --prune --yes", 0, "The state before is revision", "No command line can list")
		if strings.Contains(out, "To undo") {
			t.Errorf("the undo would revert later writes to other keys:\n%s", out)
		}
		f.check(f.Put(t.Context(), "/app/"+name, "v"))
		holdfast.Expect(t, "kv rollback /app/ --prefix --to 1 --yes -o json", 0, `"applied":1`, `"undo":""`)
	}
}

func TestUndoCommandHasNoPassword(t *testing.T) {
	var f changeFlags
	cmd := &cobra.Command{}
	f.bind(cmd)
	if err := cmd.ParseFlags([]string{"--endpoints=a:1", "--user=bob:secret", "--cacert=ca.pem", "--auth-jwt-token=secret"}); err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimPrefix(safeguard.RollbackCommand(cmd, &f.Flags, nil, nil), cmd.Name()+" kv rollback "); got != "--endpoints a:1 --cacert ca.pem --user bob" {
		t.Errorf("got %s", got)
	}
	if err := cmd.ParseFlags([]string{"--user=a:b c", "--password=secret", "--auth-jwt-token="}); err != nil {
		t.Fatal(err)
	}
	if got := safeguard.RollbackCommand(cmd, &f.Flags, []string{"-k"}, nil); !strings.HasSuffix(got, `--user 'a:b c' --password "${HOLDFAST_PASSWORD:?}" -- -k`) {
		t.Errorf("got %s", got)
	}
}

func TestImportWarnsOfMangledKeys(t *testing.T) {
	f := start(t)
	for _, key := range []string{"/prod/a", "/production/a"} {
		f.check(f.Put(t.Context(), key, "1"))
	}
	f.write("both", holdfast.Expect(t, "kv export /prod", 0))
	f.write("one", holdfast.Expect(t, "kv export /prod/", 0))
	for args, want := range map[string][]string{
		"both --prefix /stage/": {"doubles the separator in 1 key: /stage//a\n", "/prod ends inside a name, so the rest of that name remains in 1 key: /stage/uction/a\n"},
		"both --prefix /stage":  {"remains in 1 key: /stageuction/a\n"},
		"both":                  nil,
		"one --prefix /stage/":  nil,
	} {
		out, err := typed(t, "", strings.Fields("import --dry-run "+args)...)
		if err != nil || strings.Count(out, "Warning: ") != len(want) {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
		if _, err := typed(t, "", strings.Fields("import "+args)...); (err != nil) != (want != nil) {
			t.Errorf("%s without --dry-run: %v", args, err)
		}
		for _, warning := range want {
			if !strings.Contains(out, warning) {
				t.Errorf("%s: the output lacks %q:\n%s", args, warning, out)
			}
		}
	}
}

func TestExportWarnsOfSiblings(t *testing.T) {
	f := start(t)
	for _, key := range []string{"/prod/a", "/production/a"} {
		f.check(f.Put(t.Context(), key, "1"))
	}
	const warning = "Warning: the prefix /prod doesn't end with a separator, so the export also includes 1 key: /production/a\n"
	if out, err := typed(t, "", "export", "/prod"); err != nil || !strings.Contains(out, warning) {
		t.Errorf("%v\n%s", err, out)
	}
	for _, prefix := range []string{"/prod/", "/production", "/prod/a", ""} {
		if out, err := typed(t, "", "export", prefix); err != nil || strings.Contains(out, "Warning") {
			t.Errorf("%q: %v\n%s", prefix, err, out)
		}
	}
}

func TestImportRefusesHeadlessExport(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "/p/a", "1"))
	for _, prefix := range []string{"/p/", "/empty/"} {
		_, rest, _ := strings.Cut(holdfast.Expect(t, "kv export -o yaml "+prefix, 0), "\n")
		f.write("cut", rest)
		if out, err := typed(t, "", "import", "cut"); err == nil || !strings.Contains(err.Error(), "lacks its first line") {
			t.Errorf("%s: %v\n%s", prefix, err, out)
		}
		if out, err := typed(t, "", "import", "cut", "--format", "nested", "--dry-run"); err != nil {
			t.Errorf("%s as nested: %v\n%s", prefix, err, out)
		}
	}
}

func TestPruneAsksByTheShareDeleted(t *testing.T) {
	f := start(t)
	first := func(n int) (text string) {
		for i := range n {
			text += fmt.Sprintf("K%d=v%[1]d\n", i)
		}
		return text
	}
	f.write("before.env", first(100))
	for text, warning := range map[string]string{"K0=other\nX=1\n": "only 1 of the 100", first(49): "only 49 of the 100", first(50): ""} {
		holdfast.Expect(t, "kv import before.env --prefix /h/", 0)
		f.write("after.env", text)
		out, err := typed(t, "n\n", "import", "after.env", "--prefix", "/h/", "--prune")
		if asks := warning != ""; !strings.Contains(out, warning) || strings.Contains(out, "[y/N]") != asks || (err != nil) != asks {
			t.Errorf("want the warning %q, got %v:\n%s", warning, err, out)
		}
	}
}
