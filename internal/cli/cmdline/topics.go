package cmdline

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

const exitCodes = `Exit codes:
  0   success; for a server, a graceful shutdown after a signal
  1   the key doesn't exist, the request was refused, a check found a problem,
      or any other error
  10  sim, torture: the code under test crashed
  11  sim, torture, history: a safety guarantee was violated
  12  sim, torture: the cluster did not recover, or the run did not finish;
      history: the check is undecided
  64  invalid command line, or an unknown key in the configuration file
  65  the data directory or snapshot is damaged, or the data belongs to another
      member; history, txn, env, edit: the input or a key is unusable
  69  the cluster is unreachable, has no leader or is unhealthy; for a server,
      the machine doesn't have the listen IP address, or a DNS lookup failed
  74  disk error; a server exits so that no data is lost
  75  lock, elect: --no-wait or --wait found another holder
  76  lock, elect: the lock, the leadership or the place in the queue was lost
  78  invalid configuration; for a server, also a listen port that is already
      in use
  124 lock, elect: the command succeeded, but its remaining processes were
      stopped`

const connectionIntroduction = `Commands that connect to a cluster share these flags. A flag overrides its
HOLDFAST_ variable, and that variable overrides etcdctl's ETCDCTL_ variable.

A context is a YAML file whose keys are the names of these flags, with paths
relative to the file. --context replaces the variables for the cluster, the
certificates and the user. See docs/contexts.md.`

// newHelp returns the command "help", which also has the topics that are not commands.
func newHelp() *cobra.Command {
	return &cobra.Command{
		Use:               "help [COMMAND | all | exit-codes | connection]",
		Short:             "Explain a command, the exit codes or the connection flags",
		Run:               runHelp,
		ValidArgsFunction: completeHelp,
	}
}

func runHelp(help *cobra.Command, args []string) {
	root, out := help.Root(), help.OutOrStdout()
	cmd, _, err := root.Find(args)
	switch topic := strings.Join(args, " "); {
	case topic == "all":
		fmt.Fprintln(out, fit(fullHelp(root), terminalWidth(out)))
	case topic == "exit-codes":
		fmt.Fprintln(out, fit(exitCodes, terminalWidth(out)))
	case topic == "connection":
		text := connectionIntroduction + "\n\n" + describeConnection(connectionFlags(subcommand(root, "get")))
		fmt.Fprintln(out, fit(text, terminalWidth(out)))
	case err != nil: // the exit code is 0, as in etcdctl
		fmt.Fprintf(help.ErrOrStderr(), "Unknown help topic %q; %s\n", topic, commandAdvice(root, args))
	default:
		cmd.InitDefaultHelpFlag()
		cmd.InitDefaultVersionFlag()
		cmd.HelpFunc()(cmd, nil)
	}
}

func completeHelp(help *cobra.Command, args []string, begun string) (offers []string, _ cobra.ShellCompDirective) {
	cmd, _, err := help.Root().Find(args)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() || sub == help {
			offers = append(offers, sub.Name()+"\t"+sub.Short)
		}
	}
	if len(args) == 0 {
		offers = append(offers, "all\tThe list of all commands", "exit-codes\tThe meaning of each exit code", "connection\tThe flags that select a cluster")
	}
	return slices.DeleteFunc(offers, func(offer string) bool { return !strings.HasPrefix(offer, begun) }), cobra.ShellCompDirectiveNoFileComp
}
