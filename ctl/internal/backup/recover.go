package backup

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/server/offline"
)

func newRecover() *cobra.Command {
	var dirs offline.DataDirs
	var plan, setAside bool
	var options offline.RecoverOptions
	output := ""
	cmd := &cobra.Command{
		Use:   "recover DIR",
		Short: "Recover a cluster that has lost quorum from its members' disks",
		Long: `Recover a cluster that has permanently lost quorum: too few members still have their
data, or the disks are older copies from which the cluster can't continue by itself.

Stop all members. Then, with DIR as each member's data directory:

 1. On every machine: holdfast recover --plan DIR
    This prints the last term and entry on the disk, and any data known to be missing.
 2. On the machine with the highest term, or among equal terms the highest entry:
    holdfast recover DIR
    Start this member as before, and wait until it serves clients.
    This order holds only within one history. If the lineages differ or a conflict was
    reported, compare the data (holdfast salvage) and choose.
 3. On the other machines: holdfast recover --set-aside DIR
    Start these members as before; they rejoin automatically. A member that the recovered
    disk doesn't list, as after --force-new-cluster, first needs holdfast member add.

The recovered cluster has a new ID and a much higher revision, which makes clients restart
their watches and reload their caches. The old data is kept in DIR/member; see
holdfast set-aside.`,
		Example: `  holdfast recover --plan /var/lib/holdfast
  holdfast recover /var/lib/holdfast`,
		Args: cli.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.BoolVar(&plan, "plan", false, "only print the last term, entry and revision on the disk")
	flags.BoolVar(&setAside, "set-aside", false, "only set the data aside, so that the member joins the recovered cluster")
	flags.BoolVar(&options.AcceptLoss, "accept-loss", false, "proceed even if acknowledged writes are missing")
	flags.Uint64Var(&options.RaiseRevision, "bump-revision", 0, "raise the revision by at least this amount")
	flags.StringVar(&dirs.Log, "wal-dir", "", "the member's --wal-dir, if set")
	flags.StringVarP(&output, "output", "o", "text", "output format: text or json")
	cmd.MarkFlagsMutuallyExclusive("plan", "set-aside", "accept-loss")
	cmd.MarkFlagsMutuallyExclusive("plan", "set-aside", "bump-revision")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		p, err := cli.NewPrinter(cmd.OutOrStdout(), output)
		if err != nil {
			return err
		}
		dirs.Data = filepath.Clean(args[0])
		switch {
		case plan:
			return planRecovery(cmd, p, dirs)
		case setAside:
			return setDataAside(p, dirs)
		default:
			return recoverCluster(cmd, p, dirs, options)
		}
	})
	return cmd
}

func planRecovery(cmd *cobra.Command, p *cli.Printer, dirs offline.DataDirs) error {
	end := createAsOwner("", dirs.Data, dirs.Log)
	r, err := offline.PlanRecovery(dirs)
	end()
	if err != nil {
		return recoverError(err)
	}
	warnOfLaterStart(cmd, r.LaterStart)
	missing := "nothing is known to be missing"
	if len(r.Missing) > 0 {
		missing = "missing: " + strings.Join(r.Missing, "; ")
	}
	return p.Print(r, "%sterm %d, entry %d, revision %d (up to %d certainly committed), member %s of cluster %s, lineage %s; %s\n",
		readErrorsText(r.ReadErrors), r.Term, r.Index, r.Revision, r.Committed, r.Member, r.Cluster, lineageText(r.Lineage), missing)
}

// warnOfLaterStart prints the evidence, if any, that the command has read an outdated WAL.
func warnOfLaterStart(cmd *cobra.Command, evidence string) {
	if evidence != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s\n", cli.Visible(evidence))
	}
}

func recoverCluster(cmd *cobra.Command, p *cli.Printer, dirs offline.DataDirs, o offline.RecoverOptions) error {
	end := createAsOwner("", dirs.Data, dirs.Log)
	r, err := offline.Recover(dirs, o)
	end()
	warnOfLaterStart(cmd, r.LaterStart)
	if err = errors.Join(err, keepOwner(dirs.Data, dirs.Log)); err != nil {
		return recoverError(err)
	}
	warnLongRevision(cmd, r.RevisionMin)
	const add = "holdfast member add NAME --peer-urls URL"
	others := fmt.Sprintf("and start the others as before. This disk lists %d members; any further member first needs\n  %s", r.Members, add)
	if r.Members == 1 {
		others = "this disk lists no other member, so add each one, and start it with the settings that this prints:\n  " + add
	}
	return p.Print(r, `%smember %s starts cluster %s above revision %d
kept: everything up to revision %d (up to %d certainly committed)
%s
next: start this member as before. Once it serves clients, run on each other machine that has data:
  holdfast recover --set-aside DIR
%s
old data: %s; to undo the recovery, stop all members and run
  holdfast recover --set-aside %s%s
`, readErrorsText(r.ReadErrors), r.Member, r.NewCluster, r.NewRevision, r.Revision, r.Committed, revisionText(r.NewRevision, r.RevisionMin), others, strings.Join(r.OldData, ", "), memberDirs{dirs.Data, dirs.Log}.args(""), moveBack(dirs, r.OldData))
}

func setDataAside(p *cli.Printer, dirs offline.DataDirs) error {
	end := createAsOwner("", dirs.Data, dirs.Log)
	old, err := offline.SetDataAside(dirs)
	end()
	if err = errors.Join(err, keepOwner(dirs.Data, dirs.Log)); err != nil {
		return recoverError(err)
	}
	return p.Print(map[string][]string{"old_data": old}, "old data: %s. Start the member as before; it rejoins its cluster automatically, after holdfast member add if the cluster doesn't list it\n", strings.Join(old, ", "))
}

// moveBack returns the shell commands that restore the old data after the new data was set aside.
func moveBack(dirs offline.DataDirs, old []string) string {
	to := dirs.Place().List()
	commands := ""
	for i, from := range old {
		commands += fmt.Sprintf("\n  mv %s/* %s/", cli.Quoted(from), cli.Quoted(to[i]))
	}
	return commands
}

func recoverError(err error) error {
	if errors.Is(err, offline.ErrLoss) && errors.Is(err, disk.ErrUnreadable) {
		return walError(fmt.Errorf("%w\nIf the errors persist, compare the other disks with --plan. If this disk is the most up to date, repeat the command with --accept-loss", err))
	}
	if errors.Is(err, offline.ErrLoss) {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%w\nCompare the other disks with --plan. If this disk is the most up to date, repeat the command with --accept-loss", err))
	}
	return walError(err)
}
