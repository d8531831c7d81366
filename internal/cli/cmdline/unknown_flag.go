package cmdline

import (
	"cmp"
	"errors"
	"fmt"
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

// etcdctlFlags maps a flag that only etcdctl has, with its command unless all commands have the flag, to the alternative.
var etcdctlFlags = map[string]string{
	"hex":                             "use etcdctl, or -o json, which has binary data in base64",
	"etcdctl get --stream":            `use "holdfast kv export", which reads in pages`,
	"etcdctl put --prev-kv":           previousAdvice,
	"etcdctl put --ignore-value":      "use etcdctl, or pass the value",
	"etcdctl put --ignore-lease":      "use --lease with the key's lease",
	"etcdctl del --prev-kv":           previousAdvice,
	"etcdctl del --from-key":          rangeAdvice,
	"etcdctl del --range":             rangeAdvice,
	"etcdctl watch --prev-kv":         previousAdvice,
	"etcdctl watch --progress-notify": "use etcdctl",
	"etcdctl watch --interactive":     interactiveAdvice,
	"etcdctl watch --i":               interactiveAdvice,
}

const (
	rangeAdvice       = "use --prefix, or etcdctl for any other range"
	previousAdvice    = `use "holdfast kv history KEY" for previous values`
	interactiveAdvice = "use one command for each key or prefix"
)

// explainFlag adds the likely correction to the error for an unknown flag.
func explainFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	name, short := unknown.GetSpecifiedName(), unknown.GetSpecifiedShortnames()
	if advice := cmp.Or(etcdctlFlags["etcdctl "+cmd.Name()+" --"+name], etcdctlFlags[name]); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	for _, meant := range intendedFlags[name] {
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
	return err
}
