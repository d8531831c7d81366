package compat

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// command prepares a run of the server's binary with nothing but these variables set.
func command(variables []string, args ...string) *exec.Cmd {
	cmd := exec.Command(serverBinary, args...)
	cmd.Env = append([]string{"HOME=/", "PATH=/"}, variables...)
	return cmd
}

// run returns a command's standard output.
func run(t *testing.T, variables []string, args ...string) string {
	t.Helper()
	cmd := command(variables, args...)
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, problems.String())
	}
	return string(out)
}

var (
	subcommandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z0-9-]*) +\S`)
	flagLine       = regexp.MustCompile(`(?m)^(?:  -(\w), |      |  )--([a-z0-9-]+)(?:\[=true\|false\]| '| (\w+)|  )`)
	// commandList matches a section of a help text that lists commands.
	commandList = regexp.MustCompile(`(?m)^(?:Available Commands|Additional Commands|Server|Keys|Coordination|Cluster|Access control|Backup and recovery|Simulation and testing|Benchmarks):\n(?:  .*\n)+`)
)

// section returns the text below a heading of a help text.
func section(help, heading, end string) string {
	_, below, _ := strings.Cut(help, "\n"+heading+"\n")
	below, _, _ = strings.Cut(below, end)
	return below
}

// TestCommandsAndFlagsStay compares all help texts: "holdfast wal ls", "holdfast put --endpoints string".
func TestCommandsAndFlagsStay(t *testing.T) {
	t.Parallel()
	var offered []string
	var visit func(command ...string)
	visit = func(command ...string) {
		path := strings.Join(append([]string{"holdfast"}, command...), " ")
		offered = append(offered, path)
		question := append(command, "--help")
		if len(command) == 0 {
			question = []string{"help", "all"} // --help lists only the daily commands
		}
		help := run(t, nil, question...)
		for _, m := range flagLine.FindAllStringSubmatch(section(help, "Flags:", "\nUse \""), -1) {
			offered = append(offered, strings.TrimSpace(path+" --"+m[2]+" "+m[3]))
			if m[1] != "" {
				offered = append(offered, path+" -"+m[1])
			}
		}
		for _, m := range subcommandLine.FindAllStringSubmatch(strings.Join(commandList.FindAllString(help, -1), ""), -1) {
			if m[1] != "help" {
				visit(append(command, m[1])...)
			}
		}
	}
	visit()
	manual, err := os.ReadFile("../../docs/reference/commands.md")
	must(t, err)
	for _, m := range regexp.MustCompile(`(?m)^#+ (holdfast .*)`).FindAllStringSubmatch(string(manual), -1) {
		if !slices.Contains(offered, m[1]) {
			t.Errorf("%q is in no known section of the help: add its heading to commandList", m[1])
		}
	}
	compareWithRelease(t, "commands.txt", offered)
}

// TestHiddenCommandsStay runs what works and is in no list of flags or commands.
func TestHiddenCommandsStay(t *testing.T) {
	t.Parallel()
	run(t, nil, "config", "show", "--origin", "--name", "n1") // it takes the flags of serve, too
	run(t, nil, "completion", "bash")
	run(t, []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}, "config", "show", "--test-disk", "anything")
}

var clientVariable = regexp.MustCompile(`--[a-z]+ string .*\(\$HOLDFAST_(\w+)\)`)

// TestClientVariablesStay sets each and looks at what it changes. Those of a member are seen to in TestMember.
func TestClientVariablesStay(t *testing.T) {
	t.Parallel()
	var offered []string
	for _, m := range clientVariable.FindAllStringSubmatch(run(t, nil, "get", "--help"), -1) {
		for _, name := range []string{"HOLDFAST_" + m[1], "ETCDCTL_" + m[1]} {
			if strings.Contains(run(t, []string{name + "=from-variable"}, "get", "--help"), `(default "from-variable")`) {
				offered = append(offered, name)
			}
		}
	}
	compareWithRelease(t, "client-variables.txt", offered)
}

// changedDefaults maps a default of the release to its replacement. Each needs an upgrade step in the changelog.
var changedDefaults = map[string]string{
	`cors: "*"`:                      `cors: ""`,                        // any web page could read and delete the keys
	"nospace-auto-disarm-percent: 0": "nospace-auto-disarm-percent: 80", // the outage outlasted its cause
}

// TestConfigurationFileStays wants the defaults of the release, and reads a file that spells them out: a member must
// know all keys.
func TestConfigurationFileStays(t *testing.T) {
	t.Parallel()
	file, err := filepath.Abs("testdata/configuration.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(run(t, nil, "config", "show")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	presets, read := settings(run(t, nil, "config", "show")), settings(run(t, nil, "config", "show", "--config-file", file))
	for _, setting := range settings(strings.Join(released(t, "configuration.yaml"), "\n")) {
		if !slices.Contains(presets, cmp.Or(changedDefaults[setting], setting)) {
			t.Errorf("the release had the default %s, and today's is another", setting)
		}
		if !slices.Contains(read, setting) {
			t.Errorf("a file of the release says %s, and that is not what a member reads", setting)
		}
	}
}

// settings flattens what "config show" prints: "discovery-config.client.dial-timeout: 2s".
func settings(yaml string) []string {
	var list, sections []string
	for line := range strings.Lines(yaml) {
		key := strings.TrimLeft(line, " ")
		sections = sections[:(len(line)-len(key))/2]
		list = append(list, strings.Join(sections, "")+strings.TrimSpace(key))
		sections = append(sections, strings.TrimSuffix(strings.TrimSpace(key), ":")+".")
	}
	return list
}
