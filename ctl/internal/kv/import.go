package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
	"github.com/holdfast-db/holdfast/ctl/internal/keyfile"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
)

var importLimit = fmt.Sprintf("%d MiB and %d keys", keyfile.BytesMax>>20, keyfile.KeysMax)

var importHelp = `Write the keys in FILE, or in standard input if FILE is "-". Keys that already have the right
value are not written. A file with any error writes nothing. The limit is ` + importLimit + `.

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
	cmd.Flags().StringVar(&f.format, "format", string(keyfile.Auto), "format of the file: "+formatNames)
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
	file, err := f.read(cmd, name)
	if err != nil {
		return err
	}
	if err := f.move(cmd, file); err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	prune, err := f.pruned(file)
	if err != nil {
		return err
	}
	if file.Flagged > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Consul's flags are not imported; they are set on %s.\n", count(file.Flagged, "key"))
	}
	t := target{file: file, separator: f.separator, source: "the file", piped: name == "-" || name == "/dev/stdin"}
	if prune != nil {
		t.keys = keyspace.Selection{*prune}
	}
	if t.piped {
		f.ReserveInput()
	}
	return f.run(cmd, t, func(ctx context.Context, s keyspace.Store) (*keyspace.Plan, error) {
		p, err := s.PlanImport(ctx, file.Entries, prune, f.leased)
		if err == nil && prune != nil {
			p.Keep(*prune, bareKeys(file))
		}
		return p, err
	})
}

func bareKeys(file *keyfile.File) map[string]bool {
	keys := map[string]bool{}
	for _, b := range file.Bare {
		keys[b.Key] = true
	}
	return keys
}

func (f *importFlags) check(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	switch {
	case !slices.Contains(keyfile.Formats, keyfile.Format(f.format)):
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

func (f *importFlags) read(cmd *cobra.Command, name string) (*keyfile.File, error) {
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
	content, err := io.ReadAll(io.LimitReader(in, keyfile.BytesMax+1))
	if err != nil {
		return nil, err
	}
	file, err := f.parse(cmd.ErrOrStderr(), name, content)
	if err != nil {
		return nil, cli.ExitWith(cli.ExitData, &applyError{err: fmt.Errorf("%s: %w", keyspace.Text(name), err)})
	}
	return file, nil
}

// warningsMax bounds the warnings that are printed for a file.
const warningsMax = 10

// parse prints the file's warnings to w. With --prune, a warning about lost keys is an error.
func (f *importFlags) parse(w io.Writer, name string, content []byte) (*keyfile.File, error) {
	if f.whole != "" {
		return keyfile.Whole(content, f.whole)
	}
	file, err := keyfile.Parse(content, keyfile.Options{Name: name, Format: keyfile.Format(f.format), Separator: f.separator, Document: f.document})
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(file.Warnings, func(w keyfile.Warning) bool { return w.LosesKeys }); i >= 0 && f.prune {
		return nil, fmt.Errorf("%v. With --prune, a misread key would be deleted", file.Warnings[i])
	}
	for _, warning := range file.Warnings[:min(len(file.Warnings), warningsMax)] {
		fmt.Fprintf(w, "Warning: %s: %v\n", keyspace.Text(name), warning)
	}
	if more := len(file.Warnings) - warningsMax; more > 0 {
		fmt.Fprintf(w, "Warning: %s: %s\n", keyspace.Text(name), count(more, "more warning"))
	}
	warnOfLosses(w, file.Losses)
	return file, nil
}

// move gives the keys their prefix. It refuses two likely mistakes unless --strip-prefix states the intent: a prefix
// that the keys already have, and a prefix that lacks its final separator.
func (f *importFlags) move(cmd *cobra.Command, file *keyfile.File) error {
	explicit := cmd.Flags().Changed("strip-prefix")
	if !explicit {
		f.strip = file.Prefix
	}
	if !cmd.Flags().Changed("prefix") && !explicit {
		f.prefix = file.Prefix
	}
	for _, e := range file.Entries {
		if explicit || f.prefix == f.strip {
			break
		}
		rest := strings.TrimPrefix(e.Key, f.strip)
		key, moved := keyspace.Text(e.Key), keyspace.Text(f.prefix+rest)
		if f.strip == "" && strings.HasPrefix(e.Key, f.prefix) {
			return fmt.Errorf(`key %s already begins with --prefix: pass the same prefix as --strip-prefix to keep the key, or --strip-prefix "" to write %s`, key, moved)
		}
		if first, _ := utf8.DecodeRuneInString(rest); guard.EndsInWord(f.prefix) && !guard.EndsInWord(f.strip) && inWord(first) {
			return fmt.Errorf("--prefix doesn't end with a separator, so key %s would become %s: add the separator, or confirm with --strip-prefix %q", key, moved, f.strip)
		}
	}
	if err := file.Move(f.strip, f.prefix); err != nil {
		return fmt.Errorf("%w: check --strip-prefix and --prefix", err)
	}
	if f.prefix != f.strip {
		f.warnOfMangledKeys(cmd.ErrOrStderr(), file.Entries)
	}
	return nil
}

// warnOfMangledKeys names the moved keys in which the new prefix doesn't fit the rest of the key.
func (f *importFlags) warnOfMangledKeys(w io.Writer, moved []keyspace.Entry) {
	var doubled, split []string
	for _, e := range moved {
		rest := e.Key[len(f.prefix):]
		doubles := func(separator string) bool {
			return separator != "" && strings.HasSuffix(f.prefix, separator) && strings.HasPrefix(rest, separator) && !strings.HasSuffix(f.strip, separator)
		}
		if doubles("/") || doubles(f.separator) {
			doubled = append(doubled, e.Key)
		} else if guard.SplitsName(f.strip, f.strip+rest, f.separator) {
			split = append(split, e.Key)
		}
	}
	if len(doubled) > 0 {
		fmt.Fprintf(w, "Warning: --prefix %s doubles the separator in %s: %s\n", keyspace.Text(f.prefix), count(len(doubled), "key"), nameKeys(doubled))
	}
	if len(split) > 0 {
		fmt.Fprintf(w, "Warning: the replaced prefix %s ends inside a name, so the rest of that name remains in %s: %s\n",
			keyspace.Text(f.strip), count(len(split), "key"), nameKeys(split))
	}
}

func inWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// pruned returns the scope in which other keys are deleted, or nil.
func (f *importFlags) pruned(file *keyfile.File) (*keyspace.Scope, error) {
	switch {
	case !f.prune:
		return nil, nil
	case f.prefix == "" && !f.all:
		return nil, usage("the prefix is empty, so --prune would delete every other key in the store: pass --prefix, or --all")
	case file.Partial:
		return nil, cli.ExitWith(cli.ExitData, errors.New(`the file has only some of the keys ("more": true), so --prune would delete the others: run etcdctl get without --limit`))
	case len(f.strip) < len(file.Prefix):
		// The export says nothing about the keys outside its own prefix.
		return &keyspace.Scope{Key: f.prefix + strings.TrimPrefix(file.Prefix, f.strip), Prefix: true}, nil
	}
	return &keyspace.Scope{Key: f.prefix, Prefix: true}, nil
}
