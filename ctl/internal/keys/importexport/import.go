package importexport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// Limit describes the largest import.
var Limit = fmt.Sprintf("%d MiB and %d keys", fileformat.BytesMax>>20, fileformat.KeysMax)

// ErrPruneAll is wrapped by the error for an import that would prune the whole store.
var ErrPruneAll = errors.New("the prefix is empty, so --prune would delete every other key in the store: pass --prefix")

// Import has the options of an import, named after the flags of "holdfast kv import". It serves one file.
type Import struct {
	Prefix, Strip       string // Place fills in the defaults
	HasPrefix, HasStrip bool   // the user has given the option, which may be empty
	Format              fileformat.Format
	Separator, Whole    string
	Document            int
	Prune, All, Leased  bool
}

// Place gives a parsed file's keys their prefix, and prints the warnings to w.
func (o *Import) Place(w io.Writer, file *fileformat.File) (Target, error) {
	if err := o.move(file); err != nil {
		return Target{}, cli.ExitWith(cli.ExitUsage, err)
	}
	prune, err := o.pruned(file)
	if err != nil {
		return Target{}, err
	}
	if file.Flagged > 0 {
		fmt.Fprintf(w, "Consul's flags are not imported; they are set on %s.\n", count(file.Flagged, "key"))
	}
	t := Target{Source: "the file", file: file, separator: o.Separator}
	mangled := o.Prefix != o.Strip && o.warnOfMangledKeys(w, file.Entries)
	t.Misread = mangled || slices.ContainsFunc(file.Warnings, func(w fileformat.Warning) bool { return !w.Harmless })
	if prune != nil {
		t.Keys = changeset.Selection{*prune}
	}
	return t, nil
}

// Plan plans the import of a result of Place, from the state at a revision (0: the latest).
func (o *Import) Plan(ctx context.Context, s changeset.Store, t Target, at int64) (*changeset.Plan, error) {
	if t.Keys == nil {
		return s.PlanImportAt(ctx, t.file.Entries, nil, at, o.Leased)
	}
	p, err := s.PlanImportAt(ctx, t.file.Entries, &t.Keys[0], at, o.Leased)
	if err == nil {
		p.Keep(t.Keys[0], bareKeys(t.file))
	}
	return p, err
}

func bareKeys(file *fileformat.File) map[string]bool {
	keys := map[string]bool{}
	for _, b := range file.Bare {
		keys[b.Key] = true
	}
	return keys
}

// warningsMax bounds the warnings that are printed for a file.
const warningsMax = 10

// Parse prints the file's warnings to w. A warning about lost keys is an error.
func (o *Import) Parse(w io.Writer, name string, content []byte) (*fileformat.File, error) {
	if o.Whole != "" {
		return fileformat.Whole(content, o.Whole)
	}
	file, err := fileformat.Parse(content, fileformat.Options{Name: name, Format: o.Format, Separator: o.Separator, Document: o.Document})
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(file.Warnings, func(w fileformat.Warning) bool { return w.LosesKeys }); i >= 0 {
		return nil, errors.New(file.Warnings[i].String())
	}
	for _, warning := range file.Warnings[:min(len(file.Warnings), warningsMax)] {
		fmt.Fprintf(w, "Warning: %s: %v\n", changeset.Text(name), warning)
	}
	if more := len(file.Warnings) - warningsMax; more > 0 {
		fmt.Fprintf(w, "Warning: %s: %s\n", changeset.Text(name), count(more, "more warning"))
	}
	warnOfLosses(w, file.Losses)
	return file, nil
}

// move gives the keys their prefix. It refuses two likely mistakes unless --strip-prefix states the intent: a prefix
// that the keys already have, and a prefix that lacks its final separator.
func (o *Import) move(file *fileformat.File) error {
	if !o.HasStrip {
		o.Strip = file.Prefix
	}
	if !o.HasPrefix && !o.HasStrip {
		o.Prefix = file.Prefix
	}
	for _, e := range file.Entries {
		if o.HasStrip || o.Prefix == o.Strip {
			break
		}
		rest := strings.TrimPrefix(e.Key, o.Strip)
		key, moved := changeset.Text(e.Key), changeset.Text(o.Prefix+rest)
		if o.Strip == "" && strings.HasPrefix(e.Key, o.Prefix) {
			return fmt.Errorf(`key %s already begins with --prefix: pass the same prefix as --strip-prefix to keep the key, or --strip-prefix "" to write %s`, key, moved)
		}
		if first, _ := utf8.DecodeRuneInString(rest); safeguard.EndsInWord(o.Prefix) && !safeguard.EndsInWord(o.Strip) && inWord(first) {
			return fmt.Errorf("--prefix doesn't end with a separator, so key %s would become %s: add the separator, or confirm with --strip-prefix %q", key, moved, o.Strip)
		}
	}
	if err := file.Move(o.Strip, o.Prefix); err != nil {
		return fmt.Errorf("%w: check --strip-prefix and --prefix", err)
	}
	return nil
}

// warnOfMangledKeys names the moved keys in which the new prefix doesn't fit the rest of the key, and reports
// whether there are any.
func (o *Import) warnOfMangledKeys(w io.Writer, moved []changeset.Entry) bool {
	var doubled, split []string
	for _, e := range moved {
		rest := e.Key[len(o.Prefix):]
		doubles := func(separator string) bool {
			return separator != "" && strings.HasSuffix(o.Prefix, separator) && strings.HasPrefix(rest, separator) && !strings.HasSuffix(o.Strip, separator)
		}
		if doubles("/") || doubles(o.Separator) {
			doubled = append(doubled, e.Key)
		} else if safeguard.SplitsName(o.Strip, o.Strip+rest, o.Separator) {
			split = append(split, e.Key)
		}
	}
	if len(doubled) > 0 {
		fmt.Fprintf(w, "Warning: --prefix %s doubles the separator in %s: %s\n", changeset.Text(o.Prefix), count(len(doubled), "key"), nameKeys(doubled))
	}
	if len(split) > 0 {
		fmt.Fprintf(w, "Warning: the replaced prefix %s ends inside a name, so the rest of that name remains in %s: %s\n",
			changeset.Text(o.Strip), count(len(split), "key"), nameKeys(split))
	}
	return len(doubled)+len(split) > 0
}

func inWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// pruned returns the scope in which other keys are deleted, or nil.
func (o *Import) pruned(file *fileformat.File) (*changeset.Scope, error) {
	switch {
	case !o.Prune:
		return nil, nil
	case o.Prefix == "" && !o.All:
		return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%w, or --all", ErrPruneAll))
	case file.Partial:
		return nil, cli.ExitWith(cli.ExitData, errors.New(`the file has only some of the keys ("more": true), so --prune would delete the others: run etcdctl get without --limit`))
	case len(o.Strip) < len(file.Prefix):
		// The export says nothing about the keys outside its own prefix.
		return &changeset.Scope{Key: o.Prefix + strings.TrimPrefix(file.Prefix, o.Strip), Prefix: true}, nil
	}
	return &changeset.Scope{Key: o.Prefix, Prefix: true}, nil
}
