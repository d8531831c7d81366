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
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
)

const labHelp = `Write parts of Raft, the WAL and the MVCC store yourself. A lab removes a few functions
from Holdfast's code. The simulator then tests your versions in a whole cluster, under
faults, and the explorer shows each failure step by step. In the lab "service" you write
exactly-once requests on a replicated log, in the lab "raft" a whole Raft from the paper, and
in the lab "store" a storage engine that survives power cuts, each in five stages and in any
language.

Grading Go code needs Go, but no checkout. docs/lab/teaching.md has a syllabus.`

func newLab(sources *rebuild.Tree) *cobra.Command {
	c := &cobra.Command{
		Use: "lab", Short: "Solve and grade programming exercises on Holdfast's code", Long: labHelp,
		Example: `  holdfast lab list
  holdfast lab start vote my-vote
  holdfast lab grade my-vote
  holdfast lab start service my-service
  holdfast lab start raft my-raft
  holdfast lab start raft py-raft --language python
  holdfast lab grade my-raft --stage election
  holdfast lab start store my-store`,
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
		Use: "start NAME [DIR]", Short: "Write a lab's workspace and handout into a new directory", Args: cobra.RangeArgs(1, 2),
		Long: `Write a lab's workspace: a Go module with the handout, the lab's package, and one file in
which functions are left to write. DIR must be empty or absent; no file is ever replaced.
DIR defaults to my-NAME.

The labs "service", "raft" and "store" can be solved in any language, without Go. --language
python writes a skeleton, as does --language javascript for "raft". For any other language,
such as java or rust, the workspace has the handout, the specification of the JSON lines that
your program exchanges with the simulator, and a protocol.json that says how to build and run
the program.`,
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
	language := c.Flags().String("language", "go", "labs service, raft and store: the language of your solution")
	c.RunE = cli.Run(func(_ *cobra.Command, args []string) error {
		p, err := printer()
		if err != nil {
			return err
		}
		l, err := lab.Find(args[0])
		if err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		return startWorkspace(p, sources, l, append(args, "my-"+l.Name)[1], strings.ToLower(*language))
	})
	return c
}

func startWorkspace(p *cli.Printer, sources *rebuild.Tree, l *lab.Lab, dir, language string) (err error) {
	file, note := l.File(), ""
	switch {
	case language == "go":
		err = l.Start(sources.Files, dir)
	case l == lab.Store || l == lab.Service:
		start := lab.StartStore
		if l == lab.Service {
			start = lab.StartService
		}
		file, err = start(sources.Files, language, dir)
		if file == external.ManifestFile {
			note = fmt.Sprintf("Only go and python have skeletons. For %q, follow %s.\n", language, filepath.Join(dir, lab.SpecificationFile))
		}
	case l != lab.Raft:
		return cli.ExitWith(cli.ExitUsage, fmt.Errorf("lab %s replaces functions of Holdfast, so its language is Go; omit --language, or choose the lab service, raft or store", l.Name))
	default:
		if file, err = lab.StartProgram(sources.Files, language, dir); file == external.ManifestFile {
			note = fmt.Sprintf("Only python and javascript have skeletons. For %q, follow %s.\n", language, filepath.Join(dir, lab.SpecificationFile))
		}
	}
	if err != nil {
		return err
	}
	handout, file := filepath.Join(dir, lab.HandoutFile), filepath.Join(dir, file)
	return p.Print(map[string]string{"lab": l.Name, "handout": handout, "file": file},
		"Lab %s: %s\n  read   %s\n  edit   %s\n  grade  %s lab grade %s\n%s", l.Name, l.Title, handout, file, simflag.Program(), cli.Quoted(dir), note)
}
