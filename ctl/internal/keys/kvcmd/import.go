package kvcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

var importHelp = `Write the keys in FILE, or in standard input if FILE is "-". Keys that already have the right
value are not written. A file with any error writes nothing, and a likely mistake needs
confirmation or --yes. The limit is ` + importexport.Limit + `.

Formats of JSON and YAML, recognized by their fields:
  export      the output of "holdfast kv export"
  nested      any mapping: {db: {port: 010}} sets db/port to 010, as typed
  etcdctl     the output of "etcdctl get -w json"
  consul      the output of "consul kv export"

Formats that are recognized by the file's name; standard input needs --format:
  properties  *.properties, as Java reads them
  env         .env, .env.*, *.env and env.*, as Docker Compose reads them
  toml        *.toml, with names joined as in a nested file

No variable is expanded. Of a file with several documents (--- in YAML, #--- in properties),
choose one with --document, or store the file as it is with --whole.

--prefix replaces the prefix of an export. In other formats, it is put before each key.` + changeHelp

type importFlags struct {
	changeFlags
	prefix, strip, format, separator, whole string
	document                                int
	prune                                   bool
}

func newImport() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Write the keys in a JSON, YAML, TOML, .properties or .env file",
		Long:  importHelp,
		Example: `  holdfast kv import app.yaml --prune --dry-run
  holdfast kv import app.yaml --prune --max-deletes 5
  holdfast kv import .env --prefix /app/
  holdfast kv import application.yml --document 2 --prefix /app/docker/
  holdfast kv import application.yml --whole /app/application.yml
  consul kv export app/ | holdfast kv import - --prefix /`,
		Args: cli.ExactArgs(1),
	}
	f.bind(cmd)
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "write the keys under this prefix (default: an export's own prefix)")
	cmd.Flags().StringVar(&f.strip, "strip-prefix", "", "remove this prefix from the file's keys before --prefix is added (default: an export's own prefix)")
	cmd.Flags().BoolVar(&f.prune, "prune", false, "delete the keys under the prefix that the file doesn't have")
	cmd.Flags().StringVar(&f.format, "format", string(fileformat.Auto), "format of the file: "+formatNames)
	cmd.Flags().StringVar(&f.separator, "separator", "/", "text between the names of a nested or TOML file")
	cmd.Flags().IntVar(&f.document, "document", 0, "read document `N` of a file with several, counting from 1")
	cmd.Flags().StringVar(&f.whole, "whole", "", "store the file's exact bytes under this `KEY`, without parsing it")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error { return f.importFile(cmd, args[0]) })
	return cmd
}

const formatNames = "auto, export, nested, etcdctl, consul, properties, env or toml"

func (f *importFlags) importFile(cmd *cobra.Command, name string) error {
	if err := f.check(cmd); err != nil {
		return err
	}
	o := &importexport.Import{
		Prefix: f.prefix, HasPrefix: cmd.Flags().Changed("prefix"), Strip: f.strip, HasStrip: cmd.Flags().Changed("strip-prefix"),
		Format: fileformat.Format(f.format), Separator: f.separator, Whole: f.whole, Document: f.document, Prune: f.prune, All: f.all, Leased: f.leased,
	}
	file, err := readImport(cmd, o, name)
	if err != nil {
		return err
	}
	placed, err := o.Place(cmd.ErrOrStderr(), file)
	if err != nil {
		return err
	}
	t := target{Target: placed, piped: name == "-" || name == "/dev/stdin"}
	if t.piped {
		f.ReserveInput()
	}
	return f.run(cmd, t, func(ctx context.Context, s changeset.Store) (*changeset.Plan, error) {
		return o.Plan(ctx, s, placed, 0)
	})
}

func (f *importFlags) check(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	switch {
	case !slices.Contains(fileformat.Formats, fileformat.Format(f.format)):
		return usage("--format must be %s (got %q)", formatNames, f.format)
	case given("document") && f.document < 1:
		return usage("--document counts from 1 (got %d)", f.document)
	case given("whole") && f.whole == "":
		return usage("--whole is empty: pass the name of a key")
	}
	for _, name := range []string{"prune", "format", "document", "separator"} {
		if given("whole") && given(name) {
			return usage("--whole writes one key and doesn't parse the file: remove --%s", name)
		}
	}
	return nil
}

func readImport(cmd *cobra.Command, o *importexport.Import, name string) (*fileformat.File, error) {
	in := cmd.InOrStdin()
	if name == "-" {
		name = "standard input"
	} else {
		file, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	}
	content, err := io.ReadAll(io.LimitReader(in, fileformat.BytesMax+1))
	if err != nil {
		return nil, err
	}
	if err := safeguard.CheckTyped(in, content); err != nil {
		return nil, cli.ExitWith(cli.ExitData, &applyError{err: fmt.Errorf("%s: %w", changeset.Text(name), err)})
	}
	file, err := o.Parse(cmd.ErrOrStderr(), name, content)
	if err != nil {
		return nil, cli.ExitWith(cli.ExitData, &applyError{err: fmt.Errorf("%s: %w", changeset.Text(name), err)})
	}
	return file, nil
}
