package keycmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/kvcmd"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

var holdfast = clitest.Program{Commands, func() []*cobra.Command { return []*cobra.Command{kvcmd.NewCommand()} }}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

// start runs a member with the given keys.
func start(t *testing.T, keys ...string) *clientv3.Client {
	cluster := servertest.Start(t, 1, func(c *server.Config) { c.BcryptCost = 4 })
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	c := cluster.Client()
	for batch := range slices.Chunk(keys, 100) {
		var puts []clientv3.Op
		for _, key := range batch {
			puts = append(puts, clientv3.OpPut(key, "v"))
		}
		must(c.Txn(t.Context()).Then(puts...).Commit())
	}
	return c
}

func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%04d", prefix, i))
	}
	return keys
}

func TestBinaryDataInJSON(t *testing.T) {
	c := start(t, "b\xff")
	holdfast.Expect(t, "get b --prefix -o json", 0, `"key":"b�","key_base64":"Yv8=","value":"v","create_revision"`)

	ctx, cancel := context.WithCancel(t.Context())
	root, out, done := holdfast.Root(), &proc.Output{}, make(chan error)
	root.SetOut(out)
	root.SetArgs(strings.Fields("watch b --prefix --initial -o json"))
	go func() { done <- root.ExecuteContext(ctx) }()
	poll.Until(t, "the current key", func() bool { return strings.Contains(out.String(), `"key_base64":"Yv8="`) })
	must(c.Put(ctx, "bin", "\xff\xfe\x01"))
	poll.Until(t, "the change", func() bool {
		return strings.Contains(out.String(), `"value":"��\u0001","value_base64":"//4B"`)
	})
	cancel()
	<-done
	if strings.Count(out.String(), "\n") != 2 {
		t.Errorf("want two events:\n%s", out)
	}
}

func TestLs(t *testing.T) {
	many := numbered("/a/many/", pageKeys+5)
	start(t, append(many, "/a", "/a/", "/a/\x1b", "/a/many", "/a/many0", "/a/z/y/x", "/ab", "top")...)
	for args, want := range map[string]string{
		"ls":          "/ top",
		"ls /":        "/a /a/ /ab",
		"ls /a":       `/a/ "/a/\x1b" /a/many /a/many/ /a/many0 /a/z/`,
		"ls /a/many/": strings.Join(many, " "),
		"ls top":      "top",
		"ls -o json":  `{"key":"/","directory":true} {"key":"top","directory":false}`,
	} {
		if got := holdfast.Expect(t, args, 0); got != strings.ReplaceAll(want, " ", "\n")+"\n" {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
	holdfast.Expect(t, "ls to", cli.ExitNo, "no such key or directory")
	holdfast.Expect(t, "get /a/z/", cli.ExitNo, "holdfast ls /a/z/", "holdfast get --prefix /a/z/")
	holdfast.Expect(t, "del /a/z", cli.ExitNo, "has 1 key", "holdfast del --prefix /a/z/")
}

func TestPutWithConditionsAndLeases(t *testing.T) {
	c, ctx := start(t, "lock/1"), t.Context()
	holdfast.Expect(t, "put k x --if-revision 2", cli.ExitNo, "doesn't exist")
	holdfast.Expect(t, "put k a --if-revision 0", 0, "revision 3")
	holdfast.Expect(t, "put k x --if-revision 0 --ttl 1h", cli.ExitNo, "already exists")
	holdfast.Expect(t, "put k x --if-revision 2 --if-held lock/1", cli.ExitNo, "is 3, not 2")
	holdfast.Expect(t, "put k x --if-revision 3 --if-held lock/2", cli.ExitNo, "no longer held")
	holdfast.Expect(t, "put k x --lease abc", cli.ExitNo, "lease abc has expired")
	for _, flags := range []string{"--if-held=", "--lease=", "--ttl 0", "--ttl 5 --lease abc", "--if-revision -1"} {
		holdfast.Expect(t, "put k x "+flags, cli.ExitUsage)
	}
	words := strings.Fields(holdfast.Expect(t, "put k b --if-revision 3 --if-held lock/1 --ttl 1h", 0, "revision 4 lease"))
	holdfast.Expect(t, "put other c --lease "+words[len(words)-1], 0)
	leases := must(c.Leases(ctx)).Leases
	if l := must(c.TimeToLive(ctx, leases[0].ID, clientv3.WithAttachedKeys())); len(leases) != 1 || l.GrantedTTL != 3600 || len(l.Keys) != 2 {
		t.Errorf("%d leases; the first is %+v", len(leases), l)
	}
}

func TestDenialNamesUserAndKey(t *testing.T) {
	c, ctx := start(t), t.Context()
	must(c.RoleAdd(ctx, "app"))
	must(c.RoleGrantPermission(ctx, "app", "/app/", "/app0", clientv3.PermissionType(clientv3.PermReadWrite)))
	for _, name := range []string{"root", "app"} {
		must(c.UserAdd(ctx, name, "secret"))
		must(c.UserGrantRole(ctx, name, name))
	}
	must(c.AuthEnable(ctx))
	t.Setenv("HOLDFAST_USER", "app:secret")
	holdfast.Expect(t, "put /app/a v", 0)
	for command, want := range map[string]string{
		"put /other v":                 `write the key "/other"`,
		"get /other\x1b":               `read the key "/other\x1b"`,
		"get --prefix /":               `read the prefix "/"`,
		"get a c":                      `read the keys from "a" up to "c"`,
		"get --count-only":             "read all keys",
		"del /other":                   `write the key "/other"`,
		"ls /other/":                   `read the prefix "/other/"`,
		"watch --prefix /other/":       `read the prefix "/other/"`,
		"kv export /other/":            `read the prefix "/other/"`,
		"kv history /other":            `read the key "/other"`,
		"kv cp /app/a /other":          `the key "/other"`,
		"put /other v --if-revision 1": `write the key "/other", read the key "/other"`,
	} {
		out := holdfast.Expect(t, command, cli.ExitNo, `user "app" has no role with the permission to `, want, "etcdserver: permission denied")
		if strings.Count(out, "has no role") > 1 {
			t.Errorf("%s: %s", command, out)
		}
	}
}
