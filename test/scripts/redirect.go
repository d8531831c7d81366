package scripts

import (
	"fmt"
	"regexp"
	"strings"
)

// redirections replace the manual's machines, files and times with those of the trial. cluster.environment sets the
// variables, and also overrides the default addresses.
var redirections = []struct {
	from *regexp.Regexp
	to   string
}{
	{regexp.MustCompile(`sudo -u holdfast `), ``},
	{regexp.MustCompile(`^journalctl [^|]*`), `cat "$$MEMBER_LOG" `},
	{regexp.MustCompile(`^consul [^|]*`), `cat consul.json `},
	{regexp.MustCompile(` /(var|etc|mnt|tmp)/`), ` ./$1/`},
	{regexp.MustCompile(`(--listen-addr|--advertise-client-url) \S+`), `$1 $$FREE1`},
	{regexp.MustCompile(`^holdfast console`), `$0 --listen $$FREE1`},
	{regexp.MustCompile(`10\.0\.0\.([1-3]):2379\b`), `$$CLIENT$1`},
	{regexp.MustCompile(`10\.0\.0\.([1-3]):2380\b`), `$$PEER$1`},
	{regexp.MustCompile(`10\.0\.0\.\d:2380\b`), `$$FREE2`},
	{regexp.MustCompile(`127\.0\.0\.1:2381\b`), `$$CLIENT1`},
	{regexp.MustCompile(`^(holdfast (?:put|register).* \S+) 10\.0\.0\.\d:(80|5432)\b`), `$1 up`},
	{regexp.MustCompile(`--check 'curl [^']*'`), `--check true`},
	{regexp.MustCompile(`^VISUAL='code `), `VISUAL='./editor `},
	{regexp.MustCompile(`^holdfast restore \S+/archive`), `$0 --allow-fewer-members`},
	{regexp.MustCompile(`--hosts \S+`), `--hosts first,second`},
	{regexp.MustCompile(`^(holdfast (?:member|move-leader).*) n([1-3])\b`), `$1 $$NAME$2`},
	{regexp.MustCompile(`(--(to|from)-time) "\w+ ago"`), `$1 "$$(cat archived-time)"`},
	{regexp.MustCompile(`^(holdfast compaction.*) 5000`), `$1 50`},
}

var (
	// keyArgument matches the manual's keys that look like absolute paths.
	keyArgument = regexp.MustCompile(`[ ']/(app|flags|services|registry|shared)/|--prefix /$`)
	// outside matches an address, a domain, a path outside the working directory, or a change of user or machine.
	outside = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+|:\d|--port[ =]\d|localhost|://[^$]|--endpoints[ =][\w.-]+(,| |$)|--discovery|` +
		`(^|[\s='"<>,])[/~]|\.\./|\b(sudo|ssh|systemctl)\b`)
	// proxyStart matches the commands that no variable gives their addresses.
	proxyStart = regexp.MustCompile(`(gateway|grpc-proxy) start`)
)

// redirect confines a command line to the trial's clusters and directory, or refuses the line.
func redirect(line string) (string, error) {
	script := line
	for _, r := range redirections {
		script = r.from.ReplaceAllString(script, r.to)
	}
	if found := outside.FindString(keyArgument.ReplaceAllString(script, " ")); found != "" {
		return "", fmt.Errorf("%q could reach outside the trial through %q: add a redirection, or omit the example", line, found)
	}
	if proxyStart.MatchString(script) && !(strings.Contains(script, "--listen-addr") && strings.Contains(script, "--endpoints")) {
		return "", fmt.Errorf("%q would use a default address: add a redirection, or omit the example", line)
	}
	return script, nil
}
