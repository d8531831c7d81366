package app

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/test/reference"
)

// TestReference generates docs/reference/commands.md from the command tree.
func TestReference(t *testing.T) {
	for _, variable := range os.Environ() { // these variables change the defaults of flags
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "HOLDFAST_") || strings.HasPrefix(name, "ETCDCTL_") {
			t.Setenv(name, "")
		}
	}
	reference.Check(t, "../../../docs/reference/commands.md", commandsPage(newRoot(), answer(t, "help exit-codes")))
}

const commandsIntroduction = `# Command reference

Without a command, ~holdfast~ runs [~holdfast serve~](#holdfast-serve); [configuration.md](configuration.md) lists the
server's settings. ~holdfast --help~ lists the daily commands, and ~holdfast help all~ every command.
~holdfast COMMAND --help~ prints a command's whole text, and ~holdfast completion SHELL~ prints a
completion script for bash, zsh, fish or powershell. A flag or a paragraph that commands share is on this page once, and linked from the other commands.
For the commands of simulation, testing and benchmarks, this page has only a summary and examples. [The laboratory's guides](../lab/README.md) explain those commands, and ~--help~ lists their flags.

At a terminal, the help is wrapped to the terminal's width, and only names the [connection flags](#connection-flags), which
~holdfast help connection~ describes. In a pipe, each flag has one line. ~holdfast help exit-codes~ prints the [exit codes](#exit-codes).
~holdfast version~ prints the release. ~holdfast --version~ prints etcd's four lines for the tools that parse them, and at a terminal also
names the release on standard error.

Integer flags are decimal, also with leading zeros. Only ~serve~, ~config~, ~gateway~, ~grpc-proxy~, ~import~ and ~restore~ read
~010~ as octal, as etcd and etcdutl do.
`

const connectionIntroduction = `
## Connection flags

Commands that connect to a cluster share these flags. A flag overrides its ~HOLDFAST_~ variable, and that variable
overrides etcdctl's ~ETCDCTL_~ variable with the same suffix. A [context](../contexts.md) has the values of these flags in one file,
and replaces the variables.

A repeated ~--endpoints~ adds only members of the last flag's cluster, with the same cluster ID and lineage. Other endpoints are
ignored with a warning, so a caller can override a wrapper's default. An endpoint that doesn't respond belongs to the cluster that lists
its address, under any name of the host, for a member other than the responding member.
In an advertised client URL, ~0.0.0.0~ or ~[::]~ stands for the host of the member's peer URL. A loopback host counts there only if the responding endpoint is a loopback address or a Unix socket.
A command that finds the members in the member list, such as ~status~, ~top~ or ~endpoint health --cluster~, dials that host too. It keeps a URL that leads to the member as advertised, as when all members run on this machine, and keeps all URLs if no peer host accepts a connection.
If an advertised URL doesn't lead to its member, as behind published ports, the command uses the given endpoint that reports the member's ID.
If no single cluster lists an unreachable last endpoint, the command uses only the last flag, and fails as with that flag alone.
~backup --follow~ repeats the check for the endpoints that it had to ignore for lack of a response. An endpoint that passes counts until the follower exits.
One comma-separated list skips this check and its requests. ~status~, ~health~, ~doctor~, ~support~, and ~endpoint~ without ~--cluster~
use every endpoint.

The help omits etcdctl's other connection flags, which work too: ~--discovery-srv~, ~--discovery-srv-name~, ~--insecure-discovery~,
~--insecure-transport~, ~--keepalive-time~ and ~--keepalive-timeout~, each with a variable such as ~HOLDFAST_DISCOVERY_SRV~, and
~--max-request-bytes~ and ~--max-recv-bytes~. See also the [commands for etcdctl users](../from-etcd.md#commands-for-etcdctl-users).
`

// machineDefaults describes the defaults that depend on the machine, by flag name.
var machineDefaults = map[string]string{"workers": "number of CPUs"}

func commandsPage(root *cobra.Command, exitCodes string) string {
	var b strings.Builder
	b.WriteString(reference.Notice + strings.ReplaceAll(commandsIntroduction, "~", "`"))
	writeIndex(&b, root)
	writeExitCodes(&b, exitCodes)
	shared := &cobra.Command{}
	new(conn.Flags).Bind(shared)
	b.WriteString(strings.ReplaceAll(connectionIntroduction, "~", "`"))
	writeFlags(&b, flagRows(shared))
	commands := subcommands(root)
	repeated := findRepeats(commands, flagRows(shared))
	for _, cmd := range commands {
		writeCommand(&b, cmd, flagRows(shared), repeated)
	}
	return b.String()
}

// subcommands returns all commands below root, in the page's order.
func subcommands(root *cobra.Command) (commands []*cobra.Command) {
	visit(root, func(cmd *cobra.Command) {
		if cmd != root {
			commands = append(commands, cmd)
		}
	})
	return commands
}

func writeIndex(b *strings.Builder, root *cobra.Command) {
	b.WriteString(reference.Header("Group", "Command", "Purpose"))
	previous := ""
	for _, cmd := range root.Commands() {
		if cmd.Hidden {
			continue
		}
		group := cmd.GroupID
		switch group {
		case previous:
			group = ""
		case "":
			group = "Other"
		}
		previous = cmd.GroupID
		b.WriteString(reference.Row(group, commandLink(cmd), reference.Prose(cmd.Short)))
	}
}

func commandLink(cmd *cobra.Command) string {
	return fmt.Sprintf("[`%s`](%s)", cmd.Name(), anchor(cmd))
}

func anchor(cmd *cobra.Command) string {
	return "#" + strings.ReplaceAll(cmd.CommandPath(), " ", "-")
}

// exitCodeLine matches a code in "help exit-codes", with its continuation lines.
var exitCodeLine = regexp.MustCompile(`(?m)^  (\d+) +(.*(?:\n {6}.*)*)`)

func writeExitCodes(b *strings.Builder, help string) {
	b.WriteString("\n## Exit codes\n" + reference.Header("Code", "Meaning"))
	for _, m := range exitCodeLine.FindAllStringSubmatch(help, -1) {
		b.WriteString(reference.Row(m[1], reference.Prose(strings.Join(strings.Fields(m[2]), " "))))
	}
}

func writeCommand(b *strings.Builder, cmd *cobra.Command, shared []string, repeated repeats) {
	level := "##"
	if cmd.Parent().HasParent() {
		level = "###"
	}
	fmt.Fprintf(b, "\n%s %s\n", level, cmd.CommandPath())
	if inLaboratory(cmd) {
		writeDescription(b, summary(cmd))
		writeUsage(b, cmd)
		return
	}
	description, sentences := repeated.linkParagraphs(cmd)
	writeDescription(b, description)
	for _, sentence := range sentences {
		fmt.Fprintf(b, "\n%s\n", sentence)
	}
	writeUsage(b, cmd)
	rows, connectionLink := ownFlagRows(cmd, shared)
	rows, links := repeated.linkFlags(cmd, rows)
	writeFlags(b, rows)
	switch {
	case connectionLink != "":
		links = append(links, connectionLink)
	case cmd.DisableFlagParsing:
		links = append(links, "all [server settings](configuration.md)")
	}
	if len(links) > 0 {
		fmt.Fprintf(b, "\nAccepts %s.\n", enumerate(links))
	}
}

// inLaboratory reports whether the guides of docs/lab describe a command.
func inLaboratory(cmd *cobra.Command) bool {
	for cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	return cmd.GroupID == "Simulation and testing" || cmd.GroupID == "Benchmarks"
}

// summary returns the first paragraph of a command's description, with the list that the paragraph may introduce.
func summary(cmd *cobra.Command) []string {
	all := paragraphs(cmd)
	if strings.HasSuffix(all[0], ":") {
		return all[:2]
	}
	return all[:1]
}

func writeUsage(b *strings.Builder, cmd *cobra.Command) {
	usage := "Usage: " + cmd.UseLine()
	if cmd.Example != "" && cmd.Example != cmd.Parent().Example {
		usage += "\n\nExamples:\n" + cmd.Example
	}
	fmt.Fprintf(b, "\n```text\n%s\n```\n", usage)
}

// paragraphs returns a command's description, or its summary if it has no description of its own.
func paragraphs(cmd *cobra.Command) []string {
	if cmd.Long == "" || cmd.Long == cmd.Parent().Long {
		return []string{cmd.Short + "."}
	}
	return strings.Split(cmd.Long, "\n\n")
}

// flagName finds a row's flag, with its shorthand. test/scripts recognizes a command with JSON output by "`-o, --output".
var flagName = regexp.MustCompile(`(-\w, )?--[\w-]+`)

// ownFlagRows replaces the shared connection flags by a link, if the command lacks at most one of them.
func ownFlagRows(cmd *cobra.Command, shared []string) (rows []string, link string) {
	rows = flagRows(cmd)
	absent := slices.DeleteFunc(slices.Clone(shared), func(row string) bool { return slices.Contains(rows, row) })
	if len(absent) > 1 {
		return rows, ""
	}
	link = "the [connection flags](#connection-flags)"
	if len(absent) == 1 {
		link += " except " + reference.Code(flagName.FindString(absent[0]))
	}
	return slices.DeleteFunc(rows, func(row string) bool { return slices.Contains(shared, row) }), link
}

// enumerate joins items as in "a, b and c".
func enumerate(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// writeDescription keeps the layout of paragraphs that have indented lines.
func writeDescription(b *strings.Builder, description []string) {
	for _, paragraph := range description {
		if strings.Contains("\n"+paragraph, "\n ") {
			fmt.Fprintf(b, "\n```text\n%s\n```\n", paragraph)
		} else {
			fmt.Fprintf(b, "\n%s\n", reference.Prose(paragraph))
		}
	}
}

func writeFlags(b *strings.Builder, rows []string) {
	if len(rows) > 0 {
		b.WriteString(reference.Header("Flag", "Default", "Description") + strings.Join(rows, ""))
	}
}

func flagRows(cmd *cobra.Command) (rows []string) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		kind, usage := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + kind)
		if f.NoOptDefVal != "" && kind != "" {
			name = fmt.Sprintf("--%s[=%s]", f.Name, f.NoOptDefVal)
		}
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		rows = append(rows, reference.Row(reference.Code(name), defaultOf(f), reference.Prose(usage)))
	})
	return rows
}

// defaultOf leaves out zero values, as the help does.
func defaultOf(f *pflag.Flag) string {
	if text := machineDefaults[f.Name]; text != "" {
		return text
	}
	value := strings.Trim(f.DefValue, "[]")
	if value == "false" || value == "0" || value == "0s" {
		return ""
	}
	return reference.Code(value)
}
