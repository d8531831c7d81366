package cmdline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/base/suggest"
)

// alias is a hidden flag that sets another flag.
type alias struct {
	pflag.Value
	target *pflag.Flag
}

func (a alias) Set(text string) error {
	a.target.Changed = true
	return a.Value.Set(text)
}

// addAliases makes cmd and its subcommands accept etcdctl's names for their flags, if they are clients of a cluster.
func addAliases(cmd *cobra.Command) {
	flags := cmd.Flags()
	add := func(name, shorthand, target string) {
		if f := flags.Lookup(target); f != nil && flags.Lookup(name) == nil && flags.ShorthandLookup(shorthand) == nil {
			flags.VarPF(alias{f.Value, f}, name, shorthand, "same as --"+target).Hidden = true
		}
	}
	if flags.Lookup("endpoints") != nil && !cmd.DisableFlagParsing {
		add("rev", "", "revision")
		add("write-out", "w", "output")
		add("command-timeout", "", "timeout")
	}
	for _, sub := range cmd.Commands() {
		addAliases(sub)
	}
}

// intendedFlags maps a flag that a command lacks to the flags that may be meant, the likeliest first.
var intendedFlags = map[string][]string{
	"rev": {"revision", "from", "to"}, "revision": {"from", "to"},
	"w": {"output"}, "write-out": {"output"}, "json": {"output"},
	"r": {"prefix"}, "recursive": {"prefix"}, "recurse": {"prefix"},
	"f": {"yes"}, "force": {"yes"},
}

// explainFlag adds the likely correction to the error for an unknown flag.
func explainFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	name, short := unknown.GetSpecifiedName(), unknown.GetSpecifiedShortnames()
	word, _, _ := strings.Cut(cmp.Or(short, name), "=") // Consul's long flags have one dash
	if advice := flagAdvice(cmd, word); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	for _, meant := range slices.Concat([]string{word}, intendedFlags[word], intendedFlags[name]) {
		if cmd.Flags().Lookup(meant) != nil {
			return fmt.Errorf("%w (did you mean --%s?)", err, meant)
		}
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	switch near := suggest.DidYouMean(name, names, "--"); {
	case short == "" && near != "":
		return fmt.Errorf("%w%s", err, near)
	case strings.Contains(cmd.Use, "-- COMMAND"):
		return fmt.Errorf(`%w; put "--" before a command: %s`, err, cmd.UseLine())
	case strings.Contains(cmd.Use, " KEY") && (short != "" || strings.Contains(cmd.Use, "VALUE")):
		_, arguments, _ := strings.Cut(cmd.Use, " ")
		arguments, _, _ = strings.Cut(arguments, " --")
		return fmt.Errorf(`%w; if an argument begins with "-", use: %s [flags] -- %s`, err, cmd.CommandPath(), arguments)
	}
	return fmt.Errorf(`%w; "%s --help" lists the flags`, err, cmd.CommandPath())
}

// flagAdvice returns the alternative to a flag of another tool, or "".
func flagAdvice(cmd *cobra.Command, name string) string {
	if strings.Contains(cmd.Use, "-- COMMAND") && cmd.Flags().NArg() > 1+strings.Count(cmd.Use, " VALUE") {
		return "" // probably a flag of COMMAND
	}
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	advice := lookUp(flagGuesses, path, name)
	if advice == "" && cmd.Flags().Lookup("endpoints") != nil {
		return lookUp(flagGuesses, anyClient, name)
	}
	return advice
}

// explainServerFlag adds advice to the server's error for unknown flags, which package flag reports only as text.
func explainServerFlag(err error) error {
	_, unknown, _ := strings.Cut(err.Error(), "flag provided but not defined: ")
	for name := range strings.FieldsSeq(unknown) {
		if advice := lookUp(flagGuesses, "serve", strings.Trim(name, "-,")); advice != "" {
			return fmt.Errorf("%w; %s", err, advice)
		}
	}
	return err
}

// checkDashes refuses a long flag with one dash that pflag accepts as a shorthand with a value: -dry-run is -d ry-run.
// The value of -d is a domain, so a word without a dot is such a flag even if the command lacks that flag, unless the word
// is another flag's value, such as a random password.
func checkDashes(root *cobra.Command, args []string) error {
	for i, arg := range args {
		if arg == "--" {
			break
		}
		name, _, _ := strings.Cut(arg, "=")
		if len(name) < 3 || name[0] != '-' || name[1] == '-' {
			continue
		}
		cmd, _, _ := root.Find(args)
		short := cmd.Flags().ShorthandLookup(name[1:2])
		if cmd.DisableFlagParsing || short == nil || short.NoOptDefVal != "" {
			continue
		}
		isValue := i > 0 && takesValue(cmd.Flags(), args[i-1])
		if cmd.Flags().Lookup(name[1:]) != nil || short.Name == "discovery-srv" && !strings.Contains(name, ".") && !isValue {
			return fmt.Errorf("%s would be read as %s %s; for a long flag, write two dashes", name, name[:2], name[2:])
		}
	}
	return nil
}

// takesValue reports whether arg is a flag whose value is the next argument.
func takesValue(flags *pflag.FlagSet, arg string) bool {
	return len(operands(flags, []string{arg, "value"})) == 0
}
