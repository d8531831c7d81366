package backup

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/wal"
)

const setAsideHelp = `A member that rejoins its cluster moves its old data to DIR/member/set-aside/N. "holdfast
recover" and "holdfast restore" move old data to DIR/member/before-recovery/N. The old WAL gets
the same name in the WAL's directory. Such data may be the last copy of acknowledged writes, so
it stays until you delete it. After the WAL was put back from an older copy, set-aside/N also
receives the later snapshots; only "holdfast salvage --without-log" reads those.

"holdfast check" and "holdfast salvage" read set-aside data. DIR is the member's data
directory. All of these commands are safe while the member runs.`

func newSetAside() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set-aside",
		Short: "List or delete old data from a rejoin, recovery or restore",
		Long:  setAsideHelp,
		Example: `  holdfast set-aside list /var/lib/holdfast
  holdfast salvage /var/lib/holdfast/member/set-aside/1 saved.db
  holdfast set-aside delete /var/lib/holdfast set-aside/1`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newSetAsideList(), newSetAsideDelete())
	return cmd
}

// memberDirs are a member's --data-dir and --wal-dir; wal may be empty.
type memberDirs struct{ data, wal string }

func (d memberDirs) args(name string) string { return advice.DirArgs(d.data, d.wal, name) }

// files returns the directory that has the member's snapshots and set-aside data.
func (d memberDirs) files() string { return offline.DataDirs{Data: d.data, Log: d.wal}.Place().Files }

// list returns the set-aside data. A wrong directory is an error, since the list would be
// empty, or lack the WAL of each copy.
func (d memberDirs) list() ([]setaside.Copy, error) {
	if root, name := setaside.Split(d.data); name != "" {
		return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s is set-aside data: give the data directory %s instead, in which the data is named %s", d.data, root, name))
	}
	_, err := os.ReadDir(d.data)
	if err == nil && d.wal != "" {
		_, err = os.ReadDir(d.wal)
	}
	if err != nil {
		return nil, err
	}
	entries, _ := os.ReadDir(offline.DataDirs{Data: d.data}.Place().WAL) // a missing directory has no WAL
	if d.wal == "" && !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return wal.IsName(e.Name()) || e.Name() == "LOCK" }) {
		return nil, fmt.Errorf("%s has no WAL: check the path, or add the member's --wal-dir (the same path if the WAL is lost)", d.data)
	}
	return setaside.List(d.files(), d.wal)
}

// runOnSetAside makes cmd call do with the set-aside data of the directory in its first argument.
func runOnSetAside(cmd *cobra.Command, do func(out *cli.Printer, dirs memberDirs, copies []setaside.Copy, names []string) error) {
	walDir := cmd.Flags().String("wal-dir", "", "the member's --wal-dir, if set")
	output := cmd.Flags().StringP("output", "o", "text", "output format: text or json")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), *output)
		if err != nil {
			return err
		}
		dirs := memberDirs{args[0], *walDir}
		copies, err := dirs.list()
		if err != nil {
			return err
		}
		if len(copies) == 0 && len(args) == 1 {
			return out.Print([]setaside.Copy{}, "%s has no set-aside data\n", dirs.data)
		}
		return do(out, dirs, copies, args[1:])
	})
}

func newSetAsideList() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list DIR",
		Short:   "List the set-aside data in a member's data directory",
		Long:    setAsideHelp,
		Example: `  holdfast set-aside list /var/lib/holdfast`,
		Args:    cli.ExactArgs(1),
	}
	runOnSetAside(cmd, func(out *cli.Printer, dirs memberDirs, copies []setaside.Copy, _ []string) error {
		name := copies[0].Name
		check, salvage := advice.ReadSetAside(dirs.files(), dirs.wal, name, setaside.HasWAL)
		if check != "" {
			check = "inspect: " + check + "\n"
		}
		return out.Print(copies, "%s\n%sexport:  %s\ndelete:  holdfast set-aside delete %s %s\n",
			copiesTable(copies), check, salvage, dirs.args(""), name)
	})
	return cmd
}

func copiesTable(copies []setaside.Copy) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tSIZE\tLAST WRITE\tPATH")
	for _, c := range copies {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", c.Name, cli.BytesText(c.Bytes), c.Modified.Format(time.RFC3339), cli.Visible(strings.Join(c.Paths, ", ")))
	}
	_ = table.Flush() // a strings.Builder doesn't fail
	return text.String()
}

func newSetAsideDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete DIR [NAME...]",
		Short: "Delete set-aside data permanently",
		Long: `Delete the named set-aside data in the data directory DIR, or all of it if there is no NAME.
The member's current data is not touched, and the member may keep running.

The data may be the last copy of acknowledged writes. The command shows what it will delete
and asks for confirmation; without a terminal it needs --yes.`,
		Example: `  holdfast set-aside delete /var/lib/holdfast
  holdfast set-aside delete /var/lib/holdfast set-aside/1 --yes`,
		Args: cobra.MinimumNArgs(1),
	}
	yes := cmd.Flags().Bool("yes", false, "delete without asking")
	runOnSetAside(cmd, func(out *cli.Printer, dirs memberDirs, copies []setaside.Copy, names []string) error {
		for i, name := range names {
			names[i] = filepath.FromSlash(name)
			if !slices.ContainsFunc(copies, func(c setaside.Copy) bool { return c.Name == names[i] }) {
				return fmt.Errorf("no set-aside data is named %q: nothing was deleted; see holdfast set-aside list %s", name, dirs.args(""))
			}
		}
		copies = slices.DeleteFunc(copies, func(c setaside.Copy) bool { return len(names) > 0 && !slices.Contains(names, c.Name) })
		if !*yes {
			if err := confirmDeletion(cmd, copies); err != nil {
				return err
			}
		}
		if err := setaside.Delete(dirs.files(), dirs.wal, copies); err != nil {
			return err
		}
		return out.Print(copies, "deleted %s:\n%s", cli.BytesText(setaside.TotalBytes(copies)), copiesTable(copies))
	})
	return cmd
}

func confirmDeletion(cmd *cobra.Command, copies []setaside.Copy) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "%s\nThis may be the last copy of acknowledged writes; holdfast salvage exports it.\n", copiesTable(copies))
	if file, ok := cmd.InOrStdin().(*os.File); ok && !term.IsTerminal(int(file.Fd())) {
		return cli.ExitWith(cli.ExitUsage, errors.New("nothing was deleted, because there is no terminal to confirm on: add --yes"))
	}
	fmt.Fprint(cmd.ErrOrStderr(), `Type "delete" to delete it permanently: `)
	if line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n'); strings.TrimSpace(line) != "delete" {
		return errors.New("not confirmed: nothing was deleted")
	}
	return nil
}
