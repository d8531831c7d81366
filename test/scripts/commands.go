package scripts

import (
	"fmt"
	"regexp"
	"strings"
)

// omitted matches the examples that don't run.
var omitted = regexp.MustCompile(strings.Join([]string{
	// These commands measure, compile or search for minutes, and a seed gives the same run only within one build.
	`holdfast (bench|crashtest|torture|explore|lab (grade|explore|trace)|sim (--|init|shrink|replay|sweep|search|operators))`,
	// These examples need DNS, or a server that another example has started.
	`example\.com|https://|--endpoints 127\.0\.0\.1:23790`,
	// These examples need a cluster or a snapshot of etcd. test/migration has their tests.
	`holdfast migrate|/var/tmp/migration`,
	// These examples listen on the cluster's addresses, or on fixed ports.
	`holdfast serve --name|holdfast local($| --nodes [2-9]| -- )`,
}, "|"))

// furtherExamples returns the command lines that the release supports, but that its reference lacks. The programs
// that begin with "./" are functions in testdata/library.sh.
func furtherExamples() (examples []example) {
	lines := []string{
		"holdfast local --nodes 1 --port $FREE_PORT",
		"holdfast lock locks/a", "holdfast elect elections/a me", "holdfast get missing",
		"holdfast put greeting -", "holdfast del --prefix /app/", "holdfast kv rollback --pattern '/app/*/db/' --to 41 --max-deletes 1",
	}
	for _, parent := range []string{"lock locks/a --kill-after 1s", "elect elections/a me --kill-after 1s", "watch config/pool"} {
		for child := range strings.SplitSeq("job,busy,ask stdin,ask tty,ask silent,ask stty,ask polling,ask trapping", ",") {
			lines = append(lines, "holdfast "+parent+" -- ./"+child)
		}
	}
	lines = append(lines, "holdfast watch config/pool -- ./daemon", "holdfast lock locks/a --kill-after 1s -- ./daemon")
	// Below lock or elect in a script, this prompt waits forever with any binary.
	lines = append(lines, "holdfast watch config/pool -- ./ask timed")
	lines = append(lines, "holdfast endpoint status", "holdfast endpoint status -w json", "holdfast endpoint health",
		"holdfast endpoint hashkv", "holdfast defrag", "holdfast snapshot save saved.db", "holdfast snapshot status backup.db",
		"holdfast get greeting --print-value-only", "holdfast snapshot restore backup.db --data-dir restored --name n1 "+
			"--initial-advertise-peer-urls http://$FREE2 --initial-cluster n1=http://$FREE2")
	for _, line := range lines {
		examples = append(examples, example{line: line, primary: true})
	}
	for script := range strings.FieldsSeq("delete_elsewhere watch_burst watch_first_line doctor_with_bundle export_formats add_learner") {
		examples = append(examples, example{line: "./" + script})
	}
	return examples
}

// traits decide where a command runs, and how its output is compared.
type traits uint

const (
	offline   traits = 1 << iota // uses no cluster, so one state suffices
	alone                        // changes or reads more than a reset restores, and gets a new cluster
	early                        // reads a key's history, and so runs before any reset
	measures                     // prints figures that vary, in an order that varies
	repeats                      // prints similar lines a varying number of times
	logs                         // prints a log or documentation, which is not compared
	watches                      // prints only after a change of keys
	prompts                      // needs a terminal
	fails                        // exits with an error in the plain context
	ownScript                    // is a whole script, and runs only in the plain context
	proxy                        // has its own flags for endpoints
	ownMode                      // differs so much from the command's first example that it runs in every context too
)

// rule describes the command lines that match its pattern. All matching rules apply.
type rule struct {
	pattern string
	traits  traits
	prepare string // shell commands that run first
	until   string // for a command that runs until it is stopped: a pattern for the output that shows that it is ready
	varies  string // a pattern for the parts of output lines that depend on the load or on the build
}

// rules must match every example, so that somebody has checked a new command for default addresses and paths.
var rules = []rule{
	{pattern: `holdfast (put|get|ls|del|edit|txn|env|kv|lock|elect|register|lease|alarm|user|role|auth)\b`},
	{pattern: `holdfast (config|cert|version|history|sim|lab)\b`, traits: offline},
	{pattern: `holdfast (serve|local|restore|archive|import|check|recover|salvage|set-aside|wal|snapshot (status|restore))\b`,
		traits: offline | measures},
	{pattern: `holdfast (status|health|member|doctor|support|top|du|backup|export|endpoint|defrag|snapshot|watch)\b`, traits: measures},
	{pattern: `holdfast (member (add|remove|update|promote|replace)|move-leader|compaction|auth (en|dis)able)`, traits: alone},
	{pattern: `holdfast (kv history|du)`, traits: early},
	{pattern: `holdfast (local|sim stories$|sim stories -o)`, traits: logs},
	{pattern: `holdfast (doctor|get missing|user (add.* (ann|root)$|passwd))|(lock|elect).*(busy|daemon)|set-aside delete`, traits: fails},
	{pattern: `put owner bob --if-revision 7`, traits: fails},      // the test's clusters have no such key, so the comparison fails
	{pattern: `kv rollback --pattern \S+ --to 41$`, traits: fails}, // deletes every matching key, which needs confirmation
	{pattern: `backup --follow|status --watch|elect.*--listen|put b 2.*txn|register .*--ttl`, traits: ownMode},
	{pattern: `\./ask|^holdfast txn`, traits: prompts},
	{pattern: `^\./`, traits: ownScript},
	{pattern: `^\./(watch_burst|add_learner)|watch.*--revision`, traits: alone},

	{pattern: `holdfast (serve|local)`, until: `ready to serve|Ctrl-C`},
	{pattern: `holdfast (gateway|grpc-proxy)`, traits: proxy, until: `ready to proxy|started gRPC proxy`},
	{pattern: `holdfast console`, until: `http://`},
	{pattern: `holdfast watch .*(greeting|/services/)`, traits: watches, until: changedValue},
	{pattern: `holdfast watch .* -- |\./busy`, until: `child is ready`},
	{pattern: `locks/a$|elections/a me$`, until: `/a/`},
	{pattern: `register .*--ttl`, until: `registered services/`},
	{pattern: `elect.*--listen`, until: `holder`},
	{pattern: `lease keep-alive`, until: `(?i)ttl|renewed`},
	{pattern: `status --watch`, until: `(?s)ENDPOINT.*(\n.+){3}\n`},
	{pattern: `backup --follow`, until: `saved a base`},
	{pattern: `holdfast top$`, until: `(?s)\x1b\[.*CLIENT`}, // only at a terminal
	{pattern: `member replace`, until: `(?i)waiting`},

	{pattern: `holdfast version`, varies: `VERSION|\(\S*\)`},
	{pattern: `auth status|--archive`, varies: `(Revision[:=]|entry) ?\w+`},
	{pattern: `holdfast status`, varies: ` – MEMBER (direct|down)`}, // the order depends on which member is down
	{pattern: `snapshot status`, varies: `\b([0-9a-f]+|N), `},       // a hash can be short
	{pattern: `holdfast du`, varies: ` █+`},
	{pattern: `holdfast doctor`, varies: ` \(wal_.*\)`},
	// top shows only the rows and columns that had activity. Its first line and the clients' fields remain.
	{pattern: `holdfast top`, traits: repeats, varies: `^out ([^;]*|.*\x1b.*)$|^json \.(keys|slow|failed).*|.*recent_method.*|=".*`},

	{pattern: `(restore|import|status).* backup\.db`, prepare: `need backup`},
	{pattern: `(archive \w+|restore|--archive).* /var/backups/archive`, prepare: `need archive`},
	{pattern: `holdfast (check|recover|salvage|set-aside|wal|doctor|support|serve --data-dir)`, prepare: `need data`},
	{pattern: `set-aside`, prepare: `set_data_aside`},
	{pattern: `import saved\.db`, prepare: `need backup; mv backup.db saved.db`},
	{pattern: `kv import|history check|--config-file|app\.password`, prepare: `write_inputs`},
	{pattern: `kv import.* app\.yaml`, prepare: `holdfast kv export /app/ --revision 41 -o yaml >app.yaml`},
	{pattern: `cert.* --(renew|ca|revoke) `, prepare: `holdfast cert tls --hosts first`},
	{pattern: `cert.* --revoke `, prepare: `holdfast cert alice --ca tls --user alice`},
	{pattern: `elect.*--(leader|listen)`, prepare: `holdfast put elections/scheduler/$lease holder --lease $lease`},
	{pattern: `lock.*--list`, prepare: `holdfast put locks/migration/$lease holder --lease $lease`},
	{pattern: `(grant-role|grant-permission|role get).* writer`, prepare: `holdfast role add writer`},
	{pattern: `env /shared/`, prepare: `holdfast put /shared/port 80`},
	{pattern: `grant-role`, prepare: `holdfast user add app:secret`},
	{pattern: `auth enable`, prepare: `holdfast user get root || holdfast user add root:secret`},
	{pattern: `member promote`, traits: fails}, // only add_learner has a learner
}

// command is an example that is ready to run.
type command struct {
	example
	traits
	script  string         // the redirected line
	prepare []string       // as in rule
	until   *regexp.Regexp // as in rule; nil if the command exits by itself
	varies  *regexp.Regexp // as in rule, or nil
}

func (t traits) has(some traits) bool { return t&some != 0 }

func newCommand(e example) (c *command, err error) {
	c = &command{example: e}
	known := false
	for _, r := range rules {
		if !compiled(r.pattern).MatchString(e.line) {
			continue
		}
		known = true
		c.traits |= r.traits
		if r.prepare != "" {
			c.prepare = append(c.prepare, r.prepare)
		}
		if r.until != "" {
			c.until = compiled(r.until)
			c.traits |= repeats
		}
		if r.varies != "" {
			c.varies = compiled(r.varies)
		}
	}
	if !known {
		return nil, fmt.Errorf("%q is a new command: redirect its default addresses and paths, and add a rule to commands.go", e.line)
	}
	c.script, err = redirect(e.line)
	return c, err
}

var patterns = map[string]*regexp.Regexp{}

// compiled compiles each pattern of the tables once. Only one goroutine may call compiled.
func compiled(pattern string) *regexp.Regexp {
	if patterns[pattern] == nil {
		patterns[pattern] = regexp.MustCompile(pattern)
	}
	return patterns[pattern]
}
