package keycmd

import (
	"fmt"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// A command that started would replace the test with false. The end-to-end tests start commands.
func TestEnvRefusals(t *testing.T) {
	c := start(t, "twice/db/port", "twice/DB_PORT", "a/x", "b/x", "digit/1st", "space/a b", "path/path", "loader/ld.preload",
		"mac/DYLD_X", "cluster/etcdctl/endpoints", "application/x")
	must(c.Put(t.Context(), "nul/x", "a\x00b"))
	must(c.Put(t.Context(), "large/x", strings.Repeat("x", 1<<20)))
	for name := range strings.FieldsSeq("a b c d e f g") {
		must(c.Put(t.Context(), "huge/"+name, strings.Repeat("x", 1<<20)))
	}
	for prefixes, want := range map[string]string{
		"twice/":                    "twice/DB_PORT also has the name DB_PORT",
		"twice/ --override DB_PORT": "rename or delete",
		"a/ b/":                     "to let the later prefix win, pass --override X",
		"twice/ --restart":          "also has the name",
		"digit/":                    "1st is not the name",
		"space/":                    "a b is not the name",
		"path/ --override HOME":     "--override PATH",
		"loader/":                   "--override LD_PRELOAD",
		"mac/":                      "--override DYLD_X",
		"cluster/":                  "--override ETCDCTL_ENDPOINTS",
		"nul/":                      "binary data",
		"huge/":                     "exceed 6 MiB",
	} {
		holdfast.Expect(t, "env "+prefixes+" -- false", cli.ExitData, want)
	}
	holdfast.Expect(t, "env a/ app -- false", cli.ExitNo, "the prefix app/ has no keys")
	holdfast.Expect(t, "env --override a/ digit/ -- false", cli.ExitUsage, `"a/" is not the name of a variable`)
	holdfast.Expect(t, "env / -- false", cli.ExitUsage, "names nothing")
	holdfast.Expect(t, "env a/ --kill-after 1 -- false", cli.ExitUsage, "add --restart")
	holdfast.Expect(t, "env a/ false", cli.ExitUsage, "no command follows")
	holdfast.Expect(t, "env a/ -- /no/such/program", cli.ExitNoCommand)
	if os.Getpagesize() == 4096 { // the limit for one variable is 32 pages
		holdfast.Expect(t, "env large/ -- false", cli.ExitNotExecutable, "large/x", "limit of 128.0 KiB for one variable")
	}
	holdfast.Expect(t, "env a/ --splay 1 -- false", cli.ExitUsage, "add --restart")
	holdfast.Expect(t, "env a/ --stop-signal QUIT -- false", cli.ExitUsage, "add --restart")
	holdfast.Expect(t, "env a/ --restart --stop-signal QUITE -- false", cli.ExitUsage, "write one of HUP, INT, QUIT")
}

// The keys are just below env's own limit, so with their terminators they exceed the highest limit of Linux.
func TestEnvNamesTheLimitOfAllVariables(t *testing.T) {
	c := start(t)
	const keys = 64
	for i := range keys {
		name := fmt.Sprintf("k%02d", i)
		must(c.Put(t.Context(), "many/"+name, strings.Repeat("x", environmentBytesMax/keys-len(name))))
	}
	if out := holdfast.Expect(t, "env many/ -- false", cli.ExitNotExecutable, "all variables", "ARG_MAX"); strings.Contains(out, "one variable") {
		t.Errorf("the error names a limit that no key exceeds: %s", out)
	}
}

// A program that doesn't exist shows that the keys were accepted.
func TestEnvReservesVariablesThatLoadCode(t *testing.T) {
	c := start(t, "similar/node/env", "similar/ps4/price", "similar/env")
	for name := range strings.FieldsSeq("BASH_ENV PS4 NODE_OPTIONS PYTHONPATH PERL5OPT RUBYOPT JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS") {
		unset(t, name)
		must(c.Put(t.Context(), name+"/"+strings.ToLower(name), "x"))
		holdfast.Expect(t, "env "+name+"/ -- /no/such/program", cli.ExitData, "selects a program's code", "--override "+name)
		holdfast.Expect(t, "env "+name+"/ --override "+name+" -- /no/such/program", cli.ExitNoCommand)
	}
	unset(t, "NODE_ENV")
	unset(t, "ENV")
	holdfast.Expect(t, "env similar/ -- /no/such/program", cli.ExitNoCommand)
}

// unset removes an inherited variable until the end of the test.
func unset(t *testing.T, name string) {
	t.Setenv(name, "")
	must(0, os.Unsetenv(name))
}

func TestEnvWithoutCommandNamesTheExport(t *testing.T) {
	c := start(t)
	must(c.Put(t.Context(), "/e/db/host", "h"))
	must(c.Put(t.Context(), "/e/port", "1", clientv3.WithLease(must(c.Grant(t.Context(), 3600)).ID)))
	_, advice, _ := strings.Cut(holdfast.Expect(t, "env /e", cli.ExitUsage), "\n  holdfast ")
	holdfast.Expect(t, advice, 0, "DB_HOST=", "\nPORT=")
}
