package cmdline

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// synonyms maps the names that other tools use to the commands for keys.
var synonyms = map[string]string{
	"delete": "del", "rm": "del", "remove": "del", "set": "put", "cat": "get", "list": "ls", "copy": "cp", "rename": "mv", "renamenx": "mv",
}

// laboratory lists the commands that holdfast has and holdfastd lacks.
var laboratory = []string{"sim", "explore", "lab", "crashtest", "torture", "history", "bench"}

// CheckCommand reports a command that doesn't exist. It runs before cobra, which would print a group's help and
// succeed, or report a flag of the intended command as unknown.
func CheckCommand(root *cobra.Command, args []string) error {
	root.InitDefaultCompletionCmd(args...)
	cmd, rest, unknown := root.Find(args)
	words := operands(cmd.Flags(), rest)
	if cmd == subcommand(root, "check") {
		words = operands(subcommand(root, "get").Flags(), rest)
		if advice := lookUp(commandGuesses, "check", strings.Join(words, " ")); advice != "" {
			if _, err := os.Stat(words[0]); err != nil {
				return fmt.Errorf("there is no data directory %q to check; for a benchmark, %s", words[0], advice)
			}
		}
	}
	switch {
	case len(words) == 0, !cmd.HasSubCommands(), subcommand(cmd, words[0]) != nil:
		return nil
	case cmd == root && (unknown == nil || words[0] == "help" || strings.HasPrefix(words[0], cobra.ShellCompRequestCmd)):
		return nil // cobra ignores an empty word, and adds those two commands later
	case cmd != root && misplaced(cmd, words) == "" && cmd.Runnable() && cmd.ValidateArgs(words[:1]) == nil:
		return nil // an argument of the command itself
	}
	return fmt.Errorf("unknown command %q for %q; %s", words[0], cmd.CommandPath(), commandAdvice(cmd, words))
}

// commandAdvice names the alternative to the subcommand of cmd that words begin with, which doesn't exist.
func commandAdvice(cmd *cobra.Command, words []string) string {
	if advice := misplaced(cmd, words); advice != "" {
		return advice
	}
	if !cmd.HasParent() {
		return cmp.Or(equivalent(words), similarCommands(cmd, words[0]))
	}
	if advice := lookUp(commandGuesses, cmd.Name(), words[0]); advice != "" {
		return advice
	}
	if advice := lookUp(commandGuesses, "", words[0]); advice != "" && cmd.Name() == "kv" { // Consul's commands for keys begin with kv
		return advice
	}
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return "use one of: " + strings.Join(names, ", ")
}

// similarCommands proposes the top-level commands that word may be a misspelling of.
func similarCommands(root *cobra.Command, word string) string {
	root.SuggestionsMinimumDistance = min(2, len(word)/2) // two edits turn any short word into "kv" or "du"
	advice := fmt.Sprintf(`"%s help all" lists the commands`, root.Name())
	if names := root.SuggestionsFor(word); len(names) > 0 {
		return fmt.Sprintf("did you mean %s? %s", strings.Join(names, " or "), advice)
	}
	return advice
}

// explainFlagOrder adds advice to the server's usage error if args have a command after the flags.
func explainFlagOrder(root *cobra.Command, args []string, err error) error {
	words := operands(subcommand(root, "get").Flags(), args) // get has the flags that etcdctl accepts before a command
	if len(words) == 0 {
		return err
	}
	if subcommand(root, words[0]) != nil {
		return fmt.Errorf("%w; put the command before its flags: %s %s ... [flags]", err, root.Name(), words[0])
	}
	if advice := cmp.Or(misplaced(root, words), equivalent(words)); advice != "" {
		return fmt.Errorf("%w; %s has no command %q: %s", err, root.Name(), words[0], advice)
	}
	return err
}

// misplaced returns the advice for a command for keys that has another name, or another parent than cmd, or "".
func misplaced(cmd *cobra.Command, words []string) string {
	root, name := cmd.Root(), strings.ToLower(words[0]) // Redis's manual writes GET
	name = cmp.Or(synonyms[name], name)
	kv := subcommand(root, "kv")
	switch {
	case cmd == subcommand(root, "history"):
		return fmt.Sprintf(`use "%s history KEY" for the versions of a key, or "%s check FILE" to check linearizability`, kv.CommandPath(), cmd.CommandPath())
	case cmd == root && name == "history": // holdfastd
		return fmt.Sprintf(`use "%s history KEY" for the versions of a key; to check linearizability, %s`, kv.CommandPath(), equivalent(words))
	case cmd != root && cmd != kv:
		return ""
	}
	if meant := cmp.Or(subcommand(root, name), subcommand(kv, name)); meant != nil {
		return fmt.Sprintf("use %q", meant.CommandPath())
	}
	return ""
}

// equivalent returns the advice for the unknown command that words begin with, or "".
func equivalent(words []string) string {
	if slices.Contains(laboratory, words[0]) {
		return fmt.Sprintf(`install the full program, holdfast, and run "holdfast %s"`, words[0])
	}
	return lookUp(commandGuesses, "", strings.ToLower(words[0]))
}

// subcommand returns the child of cmd with the given name, or nil.
func subcommand(cmd *cobra.Command, name string) *cobra.Command {
	for _, sub := range cmd.Commands() {
		if sub.Name() == name {
			return sub
		}
	}
	return nil
}

// operands returns args without flags and their values. Like cobra, it assumes that an unknown flag takes a value.
func operands(flags *pflag.FlagSet, args []string) (words []string) {
	for i := 0; i < len(args); i++ {
		var flag *pflag.Flag
		switch arg := args[i]; {
		case arg == "--":
			return append(words, args[i+1:]...)
		case !strings.HasPrefix(arg, "-"):
			words = append(words, arg)
			continue
		case strings.HasPrefix(arg, "--") && !strings.Contains(arg, "="):
			flag = flags.Lookup(arg[2:])
		case len(arg) == 2:
			flag = flags.ShorthandLookup(arg[1:])
		default:
			continue // the value is part of arg
		}
		if flag == nil || flag.NoOptDefVal == "" {
			i++
		}
	}
	return words
}
