package keycmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// reply simulates a terminal at which the user types text.
func reply(t *testing.T, text string) {
	openTerminal = func(*cobra.Command, bool) io.ReadCloser { return io.NopCloser(strings.NewReader(text)) }
	t.Cleanup(func() { openTerminal = safeguard.OpenTerminal })
}

func wantKeys(t *testing.T, c *clientv3.Client, want int64) {
	t.Helper()
	if got := must(c.Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithCountOnly())).Count; got != want {
		t.Fatalf("the store has %d keys, want %d", got, want)
	}
}

func TestSuspiciousDelNeedsConfirmation(t *testing.T) {
	c := start(t, append(numbered("/prod/", 30), "/production/x", "/test", "/test/a", "app.a", "app.b", "db/a", "db-eu/a")...)
	refuses := func(where string) {
		for _, prefix := range []string{"", "/", "/prod", "db"} {
			if _, err := holdfast.Run(t, "del", "--prefix", prefix); !strings.Contains(fmt.Sprint(err), "not confirmed") {
				t.Errorf("prefix %q %s: %v", prefix, where, err)
			}
		}
	}
	refuses("in a script")
	reply(t, "\n")
	refuses("at a terminal")
	wantKeys(t, c, 37)
	for _, args := range []string{"/test", "app", "db --yes"} {
		holdfast.Expect(t, "del --prefix "+args, 0, "deleted 2")
	}
	reply(t, "y\n")
	holdfast.ExpectStderr(t, "del --prefix /prod", "such as /production/x\n", "Delete 31 keys? [y/N]", "(add --leased for keys that had a lease): holdfast kv rollback /prod --to")
	wantKeys(t, c, 0)
}

func TestDelIsAtomicAndCanBeUndone(t *testing.T) {
	c, ctx := start(t, numbered("/a/", 200)...), t.Context()
	before := must(c.Put(ctx, "/leased", "v", clientv3.WithLease(must(c.Grant(ctx, 3600)).ID))).Header.Revision
	holdfast.Expect(t, "del --prefix /a/ --max-deletes 199", cli.ExitNo, "would delete 200 keys", "and 180 more")
	holdfast.Expect(t, "del /leased --max-deletes 0", cli.ExitNo, "would delete 1 key")
	var d deletion
	err := json.Unmarshal([]byte(holdfast.Expect(t, "del --prefix / --max-deletes 201 -o json", 0)), &d)
	if err != nil || d.Deleted != 201 || d.Revision != before+1 {
		t.Fatalf("%+v, %v", d, err)
	}
	undo := strings.TrimPrefix(d.Undo, "holdfast ")
	must(c.Put(ctx, "/new", "v"))
	rewritten := numbered("/a/", 200)[7]
	must(c.Put(ctx, rewritten, "newer"))
	holdfast.Expect(t, undo, 0, "199 additions", "--leased")
	wantKeys(t, c, 201)
	holdfast.ExpectStderr(t, undo+" --leased", "keeps the newer value of 1 key: "+rewritten)
	wantKeys(t, c, 202)
	holdfast.Expect(t, "get "+rewritten, 0, "newer")
}

func TestDelDryRun(t *testing.T) {
	names := numbered("/a/", 30)
	c := start(t, append(names, "/ab")...)
	reply(t, "n\n")
	holdfast.Expect(t, "del --dry-run --prefix /a/ --max-deletes 30", 0, "delete "+names[29]+"\n", "30 deletions")
	holdfast.Expect(t, "del --dry-run --prefix /a/ --max-deletes 29", cli.ExitNo, "would delete 30 keys")
	holdfast.Expect(t, "del --dry-run /ab -o json", 0, `"deleted":0`, `"keys":[{"key":"/ab"}]`)
	holdfast.Expect(t, "del --dry-run /a", cli.ExitNo, "del --dry-run --prefix /a/")
	holdfast.Expect(t, "del --dry-run --prefix /a", 0, "31 deletions")
	holdfast.ExpectStderr(t, "del --dry-run --prefix /a", "such as /ab")
	wantKeys(t, c, 31)
}

// racingKV creates a key before each transaction.
type racingKV struct{ clientv3.KV }

func (r racingKV) Txn(ctx context.Context) clientv3.Txn {
	must(r.Put(ctx, "/a/late", "v"))
	return r.KV.Txn(ctx)
}

func TestMaxDeletesCountsConcurrentKeys(t *testing.T) {
	c := start(t, "/a/1")
	f := delFlags{scope: changeset.Scope{Key: "/a/", Prefix: true}, limited: true, maxDeletes: 1}
	if _, err := f.delete(t.Context(), racingKV{c}); !strings.Contains(fmt.Sprint(err), "would delete 2 keys") {
		t.Error(err)
	}
	wantKeys(t, c, 2)
}

func TestUnattendedDelWithoutReadPermission(t *testing.T) {
	c, ctx := start(t, "/prod/a", "/production/x"), t.Context()
	for _, name := range []string{"root", "writer"} {
		must(c.UserAdd(ctx, name, "secret"))
		must(c.RoleAdd(ctx, name))
		must(c.UserGrantRole(ctx, name, name))
	}
	must(c.RoleGrantPermission(ctx, "writer", "/", "0", clientv3.PermissionType(clientv3.PermWrite)))
	must(c.AuthEnable(ctx))
	holdfast.Expect(t, "del --prefix /prod --user writer:secret --max-deletes 5", cli.ExitNo, "omit the flag")
	holdfast.Expect(t, "del --prefix /prod --user writer:secret", cli.ExitNo, "--yes")
	holdfast.ExpectStderr(t, "del --prefix /prod --user writer:secret --yes", "Warning: the prefix /prod doesn't end with a separator", "--user writer\n")
	holdfast.Expect(t, "get --prefix / --user root:secret", cli.ExitNo, "no such key")
}
