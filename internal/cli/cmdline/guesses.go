package cmdline

import (
	"slices"
	"strings"
)

// guess has the advice for commands or flags that users know from etcdctl, Consul, Redis or a shell. The tables are
// slices of constants, which cost nothing at the program's start.
type guess struct {
	command string // the command before the guess; "" for the top level
	names   string // separated by spaces
	advice  string
}

// anyClient stands for each command that has --endpoints.
const anyClient = "*"

// lookUp returns the advice for a name after a command, or "".
func lookUp(guesses []guess, command, name string) string {
	for _, g := range guesses {
		if g.command == command && slices.Contains(strings.Fields(g.names), name) {
			return g.advice
		}
	}
	return ""
}

const (
	swapAdvice     = `for a compare-and-swap, use "holdfast put KEY VALUE --if-revision REV", with the mod_revision from "holdfast get KEY -o json"`
	newKeyAdvice   = `to write only a new key, use "holdfast put KEY VALUE --if-revision 0"`
	expiryAdvice   = `for a key that expires, use "holdfast put KEY VALUE --ttl SECONDS"`
	allKeysAdvice  = `use "holdfast get --prefix PREFIX --keys-only" for all levels`
	lockAdvice     = `use "holdfast lock NAME -- COMMAND", which releases the lock when COMMAND ends`
	consoleAdvice  = `use "holdfast console", which shows the keys and members in a browser`
	rangeAdvice    = "use --prefix, or etcdctl for any other range"
	countAdvice    = `use "holdfast get --prefix PREFIX --count-only"`
	previousAdvice = `use "holdfast kv history KEY" for previous values`
	searchAdvice   = `to search keys and values, use "holdfast get --prefix PREFIX | grep TEXT"`
	waitAdvice     = `to wait for a key, use "until holdfast get KEY; do sleep 1; done"`

	swapValueAdvice = `to replace only a known value, use this transaction, which fails for any other value:
  printf 'value("KEY") = "OLD"\n\nput KEY NEW\n\n\n' | holdfast txn | grep -x SUCCESS`
	// counterAdvice lacks the operator and its operand.
	counterAdvice = `to change the number in an existing key, let every writer use a lock:
  holdfast lock locks/KEY -- sh -c 'n=$(holdfast get KEY) && holdfast put --if-held "$ETCD_LOCK_KEY" -- KEY $((n `
	incrementAdvice = counterAdvice + `+ 1))'`
	decrementAdvice = counterAdvice + `- 1))'`
)

var commandGuesses = []guess{
	// etcdctl
	{"", "make-mirror", `use "etcdctl make-mirror", which works with Holdfast`},
	{"", "downgrade", "use the rollback procedure in docs/upgrade.md"},
	{"", "options connection", `use "holdfast help connection", which lists the connection flags`},
	{"", "exit-codes", `use "holdfast help exit-codes"`},
	{"check", "perf", `use "holdfast bench kv", or "etcdctl check perf", which works with Holdfast`},
	{"check", "datascale", `use "holdfast bench load"`},

	// Keys
	{"", "keys scan tree", `use "holdfast ls [DIRECTORY]" for one level, or "holdfast get --prefix PREFIX --keys-only" for all levels`},
	{"", "find search grep query", searchAdvice},
	{"", "cas compare-and-swap compare-and-set swap", swapAdvice + "; " + swapValueAdvice},
	{"", "replace", `for a member, use "holdfast member replace NAME"; ` + swapValueAdvice},
	{"", "incr incrby inc increment counter", incrementAdvice},
	{"", "decr decrby dec decrement", decrementAdvice},
	{"", "setnx mk create add insert put-if-absent", newKeyAdvice},
	{"", "wait await wait-for", waitAdvice},
	{"", "setex expire", expiryAdvice},
	{"", "ttl", `use "holdfast lease timetolive ID", with the lease_id from "holdfast get KEY -o json"`},
	{"", "exists", `use "holdfast get KEY", which has exit code 1 if the key doesn't exist`},
	{"", "count wc", countAdvice},
	{"kv", "move", `use "holdfast kv mv OLD NEW"`},
	{"", "mget", `use "holdfast get --prefix PREFIX"`},
	{"", "mset", `use "holdfast kv import FILE"`},
	{"", "mkdir", `a directory is only a prefix of keys, so use "holdfast put DIRECTORY/KEY VALUE"`},
	{"", "rmdir flushall flushdb", `use "holdfast del --prefix PREFIX", first with --dry-run`},
	{"", "subscribe psubscribe monitor tail", `use "holdfast watch --prefix PREFIX"`},
	{"", "undo", `use "holdfast kv rollback"`},
	{"", "dump", `use "holdfast kv export PREFIX" for keys as text, or "holdfast backup DIR" for the whole store`},
	{"", "ui web gui dashboard", consoleAdvice},
	{"", "multi transaction", `use "holdfast txn"`},
	{"", "exec envconsul", `use "holdfast env PREFIX -- COMMAND", which passes keys as environment variables`},
	{"", "service services announce deregister", `use "holdfast register KEY VALUE -- COMMAND", which deletes the key when COMMAND ends`},
	{"", "unlock", lockAdvice},
	{"", "session", `use "holdfast lease"`},
	{"lease", "ttl", `use "holdfast lease timetolive ID"`},
	{"lease", "create", `use "holdfast lease grant TTL"`},
	{"lease", "renew", `use "holdfast lease keep-alive ID"`},

	// Clusters
	{"", "agent server start", `use "holdfast serve" for one member, or "holdfast local" for a cluster on this machine`},
	{"", "run", `use "holdfast serve" for one member, "holdfast local" for a cluster, or "holdfast env PREFIX -- COMMAND" for a program with keys as variables`},
	{"", "stop shutdown", "send SIGTERM to the member's process, or press Ctrl-C in its terminal"},
	{"", "members nodes peers", `use "holdfast member list", or "holdfast status" for each member's state`},
	{"", "info cluster leader operator", `use "holdfast status" for the leader and each member's state, or "holdfast member" to change the members`},
	{"", "ping cluster-health", `use "holdfast health"`},
	{"", "join", `use "holdfast member add NAME --peer-urls URL", which prints the command that starts the new member`},
	{"", "leave force-leave", `use "holdfast member remove"`},
	{"", "dbsize", `use "holdfast du"`},
	{"", "save bgsave", `use "holdfast backup DIR"`},
	{"", "acl", `use "holdfast user", "holdfast role" and "holdfast auth"`},
	{"", "login", `pass --user NAME to each command, or set $HOLDFAST_USER`},
	{"snapshot", "inspect", `use "holdfast snapshot status FILE"`},
}

var flagGuesses = []guess{
	// etcdctl
	{anyClient, "hex", "use etcdctl, or -o json, which has binary data in base64"},
	{"version", "hex", "use the command without this flag"},
	{"get", "stream", `use "holdfast kv export", which reads in pages`},
	{"put", "prev-kv", previousAdvice},
	{"put", "ignore-value", "use etcdctl, or pass the value"},
	{"put", "ignore-lease", "use --lease with the key's lease"},
	{"del", "prev-kv", previousAdvice},
	{"del", "from-key range", rangeAdvice},
	{"watch", "prev-kv", previousAdvice},
	{"watch", "progress-notify", "use etcdctl"},
	{"watch", "interactive i", "use one command for each key or prefix"},

	// Consul, Redis and shells
	{anyClient, "host port p addr address http-addr server url", "use --endpoints HOST:PORT"},
	{anyClient, "format", "use -o, as in -o json"},
	{"put", "cas modify-index swap-with-index if-version", swapAdvice},
	{"put", "swap-with-value prev-value old-value if-value if-equals expect compare", swapValueAdvice},
	{"put", "nx if-not-exists if-absent if-missing create create-only no-overwrite no-clobber", newKeyAdvice},
	{"put", "incr increment add", incrementAdvice},
	{"put", "ex expire expires", expiryAdvice},
	{"put", "acquire release", lockAdvice},
	{"put", "file f", `use "holdfast put KEY < FILE"`},
	{"get", "keys", "use --prefix --keys-only"},
	{"get", "count", countAdvice},
	{"ls", "count count-only", countAdvice},
	{"get", "wait block", waitAdvice},
	{"watch", "once count until exit", waitAdvice},
	{"get", "grep search contains match filter value", searchAdvice},
	{"ls", "grep search contains match filter value", searchAdvice},
	{"history", "prefix limit", previousAdvice},
	{"get", "detailed", "use -o json, which has the revisions and the lease"},
	{"get", "all", `use "holdfast get --prefix ''"`},
	{"get", "watch follow f", `use "holdfast watch KEY"`},
	{"env", "watch follow reload", "use --restart"},
	{"register", "interval", "use --check-interval, with --check"},
	{"ls", "R r recursive recurse prefix", allKeysAdvice},
	{"ls", "l la al", `use "holdfast get --prefix PREFIX -o json" for values, revisions and leases`},

	// Servers
	{"serve", "dev", `"holdfast" without flags runs one member on localhost, and "holdfast local" runs a cluster`},
	{"serve", "port bind host listen http-port", "use --listen-client-urls http://IP:PORT, with --advertise-client-urls"},
	{"serve", "join retry-join bootstrap-expect", `list a new cluster's members in --initial-cluster, or use "holdfast member add" for a running cluster`},
	{"serve", "ui", consoleAdvice},
	{"serve", "V", `use "holdfast version"`},
}
