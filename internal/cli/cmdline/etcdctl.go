package cmdline

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// etcdctlCommands lists etcdctl's top-level commands. Only these and their subcommands can be abbreviated, so a new
// command of holdfast never makes a runbook's abbreviation ambiguous.
var etcdctlCommands = strings.Fields(`alarm auth check compaction completion defrag del downgrade elect endpoint get help lease lock
	make-mirror member move-leader options put role snapshot txn user version watch`)

// offline lists the commands that ignore the connection flags, which a runbook's wrapper passes to every command.
var offline = []string{"version", "snapshot status", "snapshot restore"}

// fromEtcdctl rewrites a command line in etcdctl's style: it completes abbreviated commands, and moves flags from before
// or between the command's words to after them. A server's command line has no operand, so it stays unchanged.
func fromEtcdctl(root *cobra.Command, args []string) []string {
	var path, flags []string
	cmd, rest := root, args
	for len(rest) > 0 && cmd.HasSubCommands() && !slices.Contains([]string{"--", "-h", "--help"}, rest[0]) {
		if _, n := leadingFlag(rest, subcommand(root, "get"), subcommand(root, "defrag")); n > 0 {
			flags, rest = append(flags, rest[:n]...), rest[n:]
			continue
		}
		name := complete(cmd, rest[0])
		path, rest = append(path, name), rest[1:]
		if cmd = subcommand(cmd, name); cmd == nil {
			break
		}
	}
	if len(path) == 0 {
		return args
	}
	if !slices.Contains(etcdctlCommands, path[0]) {
		if top := subcommand(root, path[0]); top == nil || args[0] == path[0] || top.Flag("endpoints") == nil && !top.HasSubCommands() {
			return args
		}
	}
	rest = slices.Concat(flags, rest)
	if cmd != nil && slices.Contains(offline, strings.Join(path, " ")) {
		rest = withoutConnection(cmd, rest)
	}
	return append(path, rest...)
}

// complete returns the only subcommand's name that begins with word, or else word.
func complete(cmd *cobra.Command, word string) string {
	var names []string
	if !cmd.HasParent() {
		names = slices.Clone(etcdctlCommands)
	} else if slices.Contains(etcdctlCommands, cmd.Name()) {
		for _, sub := range cmd.Commands() {
			names = append(names, sub.Name())
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, word) })
	if len(names) != 1 || subcommand(cmd, word) != nil {
		return word
	}
	return names[0]
}

// attachedFormat matches -wjson, but not the server's -wal-dir.
var attachedFormat = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^-([wo])(json|table|fields|simple|text)$`) })

// leadingFlag returns the number of words in the flag that args begin with, and the flag if one of commands has it. An
// unknown flag takes a value, unless another flag follows.
func leadingFlag(args []string, commands ...*cobra.Command) (flag *pflag.Flag, words int) {
	if !strings.HasPrefix(args[0], "-") {
		return nil, 0
	}
	name, _, hasValue := strings.Cut(strings.TrimLeft(attachedFormat().ReplaceAllString(args[0], "$1=$2"), "-"), "=")
	for i := 0; flag == nil && i < len(commands); i++ {
		flag = commands[i].Flag(name)
		if len(name) == 1 {
			flag = commands[i].Flags().ShorthandLookup(name)
		}
	}
	if hasValue || len(args) == 1 || flag != nil && flag.NoOptDefVal != "" || flag == nil && strings.HasPrefix(args[1], "-") {
		return flag, 1
	}
	return flag, 2
}

// withoutConnection removes from args the flags that every client has and cmd lacks.
func withoutConnection(cmd *cobra.Command, args []string) (kept []string) {
	client := subcommand(subcommand(cmd.Root(), "alarm"), "list") // has no flag of its own
	for len(args) > 0 {
		flag, n := leadingFlag(args, client)
		if flag == nil || flag.Name == "output" || cmd.Flag(flag.Name) != nil {
			kept, n = append(kept, args[0]), 1
		}
		args = args[n:]
	}
	return kept
}
