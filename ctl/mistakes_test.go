package ctl

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// runAsHoldfastd returns the output and the error text of a command line.
func runAsHoldfastd(args string) (string, error) {
	root := NewCommand()
	root.Use = "holdfastd"
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetErr(&out)
	err := cmdline.Execute(root, strings.Fields(args))
	return fmt.Sprint(&out, err), err
}

func TestMistakesNameTheIntendedCommand(t *testing.T) {
	t.Setenv("HOLDFAST_ENDPOINTS", proc.UnusedAddress(t))
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"history /app/x":        `"holdfastd kv history KEY"`,
		"history check f":       "install the full program",
		"rollback k --to 3":     `"holdfastd kv rollback"`,
		"diff /app/":            `"holdfastd kv diff"`,
		"kv get k":              `"holdfastd get"`,
		"kv delete k":           `"holdfastd del"`,
		"rm -r k":               `"holdfastd del"`,
		"member rm n1":          "use one of",
		"put n -5":              "holdfastd put [flags] -- KEY [VALUE]",
		"put flags --verbose":   "-- KEY [VALUE]",
		"del -r k":              "--prefix?",
		"get k --prefx":         "--prefix?",
		"kv rollback k --rev 3": "--to?",
		"lock l sh -c true":     `put "--" before a command`,
		"lock l mkdir -p d":     `put "--" before a command`,
		"lock l true":           `put "--" before a command`,
		"lock l --":             "no command follows",
		"lock -- sleep 1":       "wrong number of arguments",
		"elect e -- sleep 1":    "wrong number of arguments",
		"elect e":               "--leader",
		"lease grant soon":      "whole number of seconds",

		"get k --order up":          "ASCEND or DESCEND",
		"get k --sort-by age":       "CREATE, KEY",
		"get k --consistency x":     "s for serializable",
		"get k --from-key --prefix": "only one of them",
		"del k --from-key":          "use --prefix",
		"get a z --prefix":          "only one of them",
		"del a z":                   "use --prefix",
		"watch a z":                 "use --prefix",
		"watch a --retry":           "add -- COMMAND",
		"watch a z -- echo":         "use --prefix",
		"watch a --rev 2 -- echo":   "omit --revision",
		"get k --raw --prefix":      "one value",
		"get k --raw -w json":       "one value",
		"put k v --renew":           "pass --ttl",
		"compaction":                "--keep 0 discards all history",
		"compaction now":            "is not a revision",
		"endpoint status -w xml":    "json or fields",
		"user add ann:":             "password is empty",
		"user add :pw":              "name is empty",
		"role grant r":              "grant-permission",

		"del k -dry-run --help":              "write two dashes", // --help prevents a DNS query if the check fails
		"put k v -dryrun --help":             "would be read as -d ryrun",
		"del k --prefix -dryrun --help":      "would be read as -d ryrun",
		"backup s3://bucket/dir":             `"s3:" begins a URL`,
		"backup host:/dir":                   `"host:" begins a URL`,
		"backup user@vault:archive":          `"user@vault:" begins a URL`,
		"export x.yaml":                      `"holdfastd kv export PREFIX`,
		"export app -o yaml":                 `"holdfastd kv export PREFIX`,
		"export --prefix app":                `"holdfastd kv export PREFIX`,
		"import - --prefix /app/":            `"holdfastd kv import FILE"`,
		"get k --count-only --min-mod-rev 3": "would ignore the limits",
		"snapshot save -":                    "can't be written to standard output",
		"snapshot save gs://bucket/a.db":     "begins a URL",
		"migrate prepare s3://bucket/dir":    "begins a URL",
		"support --file s3://bucket/a":       "begins a URL",
		"restore a.db --data-dir s3://b/dir": "begins a URL",

		"role grant-permission r all k":             "read, write or readwrite",
		"role grant-permission r read z a":          "range is empty",
		"role grant-permission r read a z --prefix": "only one of them",
	} {
		if out, err := runAsHoldfastd(args); err == nil || cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(out, want) {
			t.Errorf("%s: %s; want a usage error with %q", args, out, want)
		}
	}
}

func TestNearMissesWork(t *testing.T) {
	t.Setenv("HOLDFAST_ENDPOINTS", servertest.Start(t, 1).Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	t.Chdir(t.TempDir())
	for _, c := range [][2]string{
		{"put -- n -5", "revision 2"},
		{"put n 6 --write-out=json --command-timeout 1m", `{"revision":3}`},
		{"get n --rev 2 -w json", `"value":"-5"`},
		{"--command-timeout 1m -w json --insecure-skip-tls-verify=false get n", `"value":"6"`},
		{"--timeout=1m user list -w json", `{"header":`},
		{"user add ann --new-user-password -dQ3x_Zk", "ann"},
		{"member list -w table", "  PEER URLS  "},
		{"put /env/A 1", "revision 4"},
		{"get --count-only", "2\n"},
		{"get --count-only n", "1\n"},
		{"get --count-only missing", "0\n"},
		{"get --count-only --prefix /env/ -o json", `{"count":1}`},
		{"kv export /env -o properties", "export the prefix /env/"},
		{"put s3://key s3://value", "revision 5"},
		{"backup ./s3://dir", "s3:"},
		{"snapshot save 2027-01-05T12:30:00.db", "12:30"},
		{"snapshot save x.yaml", "x.yaml"},
		{"import x.yaml --data-dir d", `"holdfastd kv import FILE"`}, // succeeds, so the file is still a snapshot
	} {
		if out, err := runAsHoldfastd(c[0]); err != nil || !strings.Contains(out, c[1]) {
			t.Errorf("%s: %s; want %q", c[0], out, c[1])
		}
	}
}
