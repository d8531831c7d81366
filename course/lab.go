package course

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/internal/laboratory/simflag"
)

const labHelp = `Write parts of Raft, the WAL and the MVCC store yourself. A lab removes a few functions
from Holdfast's code. The simulator then tests your versions in a whole cluster, under
faults, and the explorer shows each failure step by step. In the lab "raft" you write a
whole Raft from the paper, in five stages.

Grading needs Go, but no checkout. docs/lab/teaching.md has a syllabus.`

func newLab(sources *rebuild.Tree) *cobra.Command {
	c := &cobra.Command{
		Use: "lab", Short: "Solve and grade programming exercises on Holdfast's code", Long: labHelp,
		Example: `  holdfast lab list
  holdfast lab start vote my-vote
  holdfast lab grade my-vote
  holdfast lab start raft my-raft
  holdfast lab grade my-raft --stage election`,
	}
	c.AddCommand(newLabList(), newLabStart(sources), newLabGrade(sources), newLabExplore(sources), newLabTrace(sources))
	return c
}

// addLabOutput adds -o, and returns the function that makes the printer.
func addLabOutput(c *cobra.Command) func() (*cli.Printer, error) {
	format := c.Flags().StringP("output", "o", "text", "output format: text or json")
	return func() (*cli.Printer, error) {
		if *format != "text" && *format != "json" {
			return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("--output must be text or json (got %q)", *format))
		}
		return &cli.Printer{W: c.OutOrStdout(), JSON: *format == "json"}, nil
	}
}

func newLabList() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the labs, easiest first", Args: cobra.NoArgs}
	printer := addLabOutput(c)
	c.RunE = cli.Run(func(*cobra.Command, []string) error {
		p, err := printer()
		if err != nil {
			return err
		}
		var table strings.Builder
		w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "LAB\tLEVEL\tTOPIC\tTITLE")
		for _, l := range lab.All {
			fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", l.Name, l.Level, l.Topic, l.Title)
		}
		return errors.Join(w.Flush(), p.Print(lab.All, "%s", &table))
	})
	return c
}

func newLabStart(sources *rebuild.Tree) *cobra.Command {
	c := &cobra.Command{
		Use: "start NAME DIR", Short: "Write a lab's workspace and handout into a new directory", Args: cli.ExactArgs(2),
		Long: `Write a lab's workspace: a Go module with the handout, the lab's package, and one file in
which functions are left to write. DIR must be empty or absent; no file is ever replaced.`,
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveFilterDirs
			}
			for _, l := range lab.All {
				names = append(names, l.Name)
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
	printer := addLabOutput(c)
	c.RunE = cli.Run(func(_ *cobra.Command, args []string) error {
		p, err := printer()
		if err != nil {
			return err
		}
		l, err := lab.Find(args[0])
		if err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		dir := args[1]
		if err := l.Start(sources.Files, dir); err != nil {
			return err
		}
		handout, file := filepath.Join(dir, lab.HandoutFile), filepath.Join(dir, l.File())
		return p.Print(map[string]string{"lab": l.Name, "handout": handout, "file": file},
			"Lab %s: %s\n  read   %s\n  edit   %s\n  grade  %s lab grade %s\n", l.Name, l.Title, handout, file, simflag.Program(), cli.Quoted(dir))
	})
	return c
}
