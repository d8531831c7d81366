package ctl

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// wrongGuesses lists commands that users of etcdctl, Consul, Redis or a shell type, each with the exit code, the advice
// in the output, and a command that follows the advice and must succeed. Only the help of a command that never ends is
// run.
var wrongGuesses = []struct {
	typed         string
	code          int
	advice, works string
}{
	// etcdctl
	{"put k v --prev-kv", 64, "holdfast kv history KEY", "kv history /app/a"},
	{"put k v --swap-with-index 2", 64, "--if-revision REV", "put /app/a 1 --if-revision 2"},
	{"mk k v", 64, "--if-revision 0", "put mk v --if-revision 0"},
	{"mkdir /app", 64, "put DIRECTORY/KEY VALUE", "put /dir/k v"},
	{"ls --recursive", 64, "get --prefix PREFIX --keys-only", "get --prefix / --keys-only"},
	{"cluster-health", 64, `"holdfast health"`, "health"},
	{"options", 64, `"holdfast help connection"`, "help connection"},
	{"lease ttl 1", 64, "lease timetolive ID", "lease timetolive --help"},
	{"restore backups --data-dir d", 1, "restore backups/b.db --data-dir d", "restore backups/b.db --data-dir d"},
	{"snapshot restore backups --data-dir e", 1, "snapshot restore backups/b.db --data-dir e", "snapshot restore backups/b.db --data-dir e"},

	// Consul
	{"put k v --cas", 64, "--if-revision REV", "put /app/b 2 --if-revision 3"},
	{"put -cas -modify-index=3 k v", 64, "get KEY -o json", "get /app/a -o json"},
	{"kv put k v", 64, `"holdfastd put"`, "put k v"},
	{"get -recurse /app/", 64, "--prefix?", "get --prefix /app/"},
	{"get -prefix /app/", 64, "--prefix?", "get --prefix /app/"},
	{"get -keys /app/", 64, "--prefix --keys-only", "get --prefix --keys-only /app/"},
	{"get --detailed k", 64, "-o json", "get k -o json"},
	{"get -format=json k", 64, "-o json", "get k -o json"},
	{"get -output=json k", 64, "for a long flag, write two dashes", "get --output=json k"},
	{"status --http-addr x", 64, "--endpoints HOST:PORT", "status"},
	{"ui", 64, `"holdfast console"`, "console --help"},
	{"agent -dev", 64, `"holdfast local"`, "local --help"},
	{"-dev", 64, `"holdfast local"`, "local --help"},
	{"members", 64, `"holdfast member list"`, "member list"},
	{"operator raft list-peers", 64, `"holdfast status"`, "status"},
	{"join 10.0.0.1", 64, "member add NAME --peer-urls URL", "member add --help"},
	{"acl", 64, `"holdfast user"`, "user list"},
	{"exec app", 64, "env PREFIX -- COMMAND", "env --help"},
	{"services register web", 64, "register KEY VALUE -- COMMAND", "register --help"},
	{"session create", 64, `"holdfast lease"`, "lease grant 60"},
	{"snapshot inspect f", 64, "snapshot status FILE", "snapshot status backups/b.db"},

	// Redis
	{"keys *", 64, "holdfast ls [DIRECTORY]", "ls"},
	{"SET k v", 64, `"holdfastd put"`, "put k v"},
	{"put k v EX 10", 64, "--ttl SECONDS", "put ex v --ttl 10"},
	{"put k v NX", 64, "--if-revision 0", "put nx v --if-revision 0"},
	{"expire k 10", 64, "--ttl SECONDS", "put ex v --ttl 10"},
	{"exists k", 64, `"holdfast get KEY"`, "get k"},
	{"get a b c", 64, "use --prefix", "get --prefix /app/"},
	{"MULTI", 64, `"holdfast txn"`, "txn --help"},
	{"ping", 64, `"holdfast health"`, "health"},
	{"info", 64, `"holdfast status"`, "status"},
	{"subscribe k", 64, "holdfast watch", "watch --help"},
	{"flushall", 64, "del --prefix PREFIX", "del --prefix /app/ --dry-run"},
	{"-p 6379 get k", 64, "--endpoints HOST:PORT", "get k"},
	{"--port 6379", 64, "--listen-client-urls", "config show --listen-client-urls http://127.0.0.1:1 --advertise-client-urls http://127.0.0.1:1"},

	// Shells
	{"get /app/*", 1, "holdfast get --prefix /app/", "get --prefix /app/"},
	{"get --prefix /app/*", 1, "holdfast get --prefix /app/", "get --prefix /app/"},
	{"ls /app/*", 1, "get --prefix /app/ --keys-only", "get --prefix /app/ --keys-only"},
	{"del /app/*", 1, "del --prefix /app/ --dry-run", "del --prefix /app/ --dry-run"},
	{"cp a b", 64, `"holdfastd kv cp"`, "kv cp /app/a /copy"},
	{"mv a b", 64, `"holdfastd kv mv"`, "kv mv /copy /moved"},
	{"rename a b", 64, `"holdfastd kv mv"`, "kv mv /moved /renamed"},
	{"kv move a b", 64, "kv mv OLD NEW", "kv mv /renamed /copy"},
	{"count /app/", 64, "get --prefix PREFIX --count-only", "get --prefix /app/ --count-only"},
	{"ls /app/ --count", 64, "get --prefix PREFIX --count-only", "get --prefix /app/ --count-only"},
	{"kv count", 64, "get --prefix PREFIX --count-only", "get --count-only"},
	{"get --count-only /app", 1, "get --prefix /app/ --count-only", "get --prefix /app/ --count-only"},
	{"create k v", 64, "--if-revision 0", "put created v --if-revision 0"},
	{"replace n1", 64, "member replace NAME", "member replace --help"},
	{"env /app/ --watch -- false", 64, "use --restart", "env --restart --help"},
	{"register k v --interval 1", 64, "use --check-interval", "register --check-interval 1 --help"},
	{"export conf", 0, "kv export PREFIX", "kv export conf/"},
	{"export missing/app", 1, "kv export PREFIX", "kv export /app/"},
	{"help all", 0, "\n  completion ", "completion bash"},
	{"ls -l", 64, "get --prefix PREFIX -o json", "get --prefix /app/ -o json"},
	{"get", 64, `"holdfast ls"`, "ls"},
	{"put k hello world", 64, "quotes around a value", "put k hello"},
	{"tail -f k", 64, "holdfast watch", "watch --help"},
	{"stauts", 64, "did you mean status?", "status"},
	{"nonsense", 64, `help all" lists the commands`, "help all"},
	{"status --nonsense", 64, `status --help" lists the flags`, "status --help"},
	{"help keys", 0, "holdfast ls [DIRECTORY]", "ls"},
	{"-V", 64, `"holdfast version"`, "version"},

	// Settings
	{"config show --listen-peer-urls 127.0.0.1:1", 64, "write http://127.0.0.1:1", "config show --listen-peer-urls http://127.0.0.1:1"},
	{"config show --listen-peer-urls localhost:1", 64, "write http://localhost:1", "config show --listen-peer-urls http://localhost:1"},
	{"config show --listen-peer-urls :1", 64, "write http://127.0.0.1:1", "config show --listen-peer-urls http://127.0.0.1:1"},
	{"config show --listen-peer-urls ::1", 64, "write http://[::1]:PORT", "config show --listen-peer-urls http://[::1]:1"},
	{"config show --initial-cluster default=localhost:2380", 78, "write http://localhost:2380", "config show --initial-cluster default=http://localhost:2380"},
	{"config show --config-file list.yaml", 64, `listen-peer-urls: "http://127.0.0.1:1,http://127.0.0.1:2"`, "config show --config-file string.yaml"},
	{"config show --config-file tilde.yaml", 0, "write /ann/hf", "config show --data-dir /ann/hf"},
	{"config show --cert-file=~/c --key-file=k", 0, "write /ann/c", "config show --cert-file /ann/c --key-file k"},
	{"config show --config-file=~/hf.yaml", 64, "write /ann/hf.yaml", "config show --config-file string.yaml"},
}

func TestWrongGuessesNameWhatWorks(t *testing.T) {
	t.Setenv("HOLDFAST_ENDPOINTS", servertest.Start(t, 1).Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	t.Chdir(t.TempDir())
	if err := os.Mkdir("backups", 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", "/ann")
	for name, text := range map[string]string{
		"list.yaml":   "listen-peer-urls:\n  - http://127.0.0.1:1\n  - http://127.0.0.1:2\n",
		"string.yaml": `listen-peer-urls: "http://127.0.0.1:1,http://127.0.0.1:2"`,
		"tilde.yaml":  "data-dir: ~/hf",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	succeeds := func(args string) string {
		out, err := runAsHoldfastd(args)
		if err != nil {
			t.Errorf("%s: %v", args, err)
		}
		return out
	}
	for _, args := range []string{"put /app/a 1", "put /app/b 2", "put conf/a 1", "export backups/b.db"} {
		succeeds(args)
	}
	for _, g := range wrongGuesses {
		out, err := runAsHoldfastd(g.typed)
		code := 0
		if err != nil {
			code = cli.ExitCode(err)
		}
		if code != g.code || !strings.Contains(out, g.advice) {
			t.Errorf("%s: exit code %d, %s; want %d and %q", g.typed, code, out, g.code, g.advice)
		}
		succeeds(g.works)
	}

	if out := succeeds("export con"); strings.Contains(out, "kv export") {
		t.Errorf("a name that is no folder of keys got a note, which cron would mail: %s", out)
	}
	succeeds("put /app/* star")
	if out := succeeds("get /app/*"); !strings.HasPrefix(out, "star\n") {
		t.Errorf(`a key with "*" in its name: got %q`, out)
	}
	if out := succeeds("config show --config-file tilde.yaml"); !strings.Contains(out, `data-dir: "~/hf"`) {
		t.Errorf("the directory named ~ was replaced:\n%s", out)
	}
}
