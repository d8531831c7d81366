package simcmd

import (
	"context"
	"embed"
	"fmt"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
)

const initHelp = `Prepare a directory for your own implementation of a consensus protocol (docs/lab/protocols.md).

Holdfast's Go module isn't published, so this command unpacks the simulator's sources into
your cache directory, and points go.mod at them. It creates go.mod if DIR is in no module.
If DIR has no Go file, it also writes a skeleton, a test and a scenario for sweeps.

Run the command again on another machine, or after an upgrade. It then changes only go.mod
and go.sum. DIR defaults to the current directory.`

// skeleton holds the files of a new package. NAME stands for the package's name.
//
//go:embed skeleton
var skeleton embed.FS

func newSimInit(sources *rebuild.Tree) *cobra.Command {
	return &cobra.Command{
		Use: "init [DIR]", Short: "Start a Go module for your own consensus protocol", Long: initHelp,
		Example: "  holdfast sim init paxos\n  holdfast sim --protocol paxos --seeds 1..1000",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := rebuild.NeedGo("a protocol's module"); err != nil {
				return cli.ExitWith(cli.ExitUsage, err)
			}
			dir := append(args, ".")[0]
			written, err := initProtocol(cli.CommandContext(c), sources, dir)
			if err != nil {
				return cli.ExitWith(cli.ExitNo, err)
			}
			for _, file := range written {
				fmt.Fprintln(c.OutOrStdout(), "wrote", cli.Visible(file))
			}
			if filepath.Base(dir) == dir && dir[0] != '.' {
				dir = "./" + dir // a built-in protocol may have the same name
			}
			fmt.Fprintf(c.OutOrStdout(), "go.mod points to the simulator's sources. Check the protocol with go test, or:\n  %s sim --protocol %s --seeds 1..1000\n",
				simflag.Program(), cli.Quoted(dir))
			return nil
		},
	}
}

// initProtocol returns the files of the skeleton that it has written. It overwrites none.
func initProtocol(ctx context.Context, sources *rebuild.Tree, dir string) (written []string, err error) {
	if err := durable.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	name := packageName(dir)
	if err := sources.InitModule(ctx, dir, "example.com/"+name); err != nil {
		return nil, err
	}
	present, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(present, func(f os.DirEntry) bool { return filepath.Ext(f.Name()) == ".go" }) {
		return nil, err
	}
	files, _ := skeleton.ReadDir("skeleton") // the files are embedded
	for _, f := range files {
		text, _ := skeleton.ReadFile("skeleton/" + f.Name())
		file := filepath.Join(dir, strings.TrimSuffix(f.Name(), ".in"))
		if _, err := os.Lstat(file); err == nil {
			continue
		}
		if err := durable.WriteFile(file, []byte(strings.ReplaceAll(string(text), "NAME", name)), 0o644); err != nil {
			return nil, err
		}
		written = append(written, file)
	}
	return written, nil
}

// packageName derives the name of an importable package from a directory.
func packageName(dir string) string {
	dir, _ = filepath.Abs(dir) // after an error, the default name applies
	name := regexp.MustCompile(`[^a-z0-9]`).ReplaceAllString(strings.ToLower(filepath.Base(dir)), "")
	if !token.IsIdentifier(name) || slices.Contains([]string{"main", "internal", "vendor"}, name) {
		return "protocol" + name
	}
	return name
}
