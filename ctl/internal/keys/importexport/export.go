package importexport

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
)

// Export has the options of an export, named after the flags of "holdfast kv export".
type Export struct {
	Prefix, Format string
	Revision       int64 // 0: the latest
	Leased, Nested bool
}

// Writer writes keys in one format.
type Writer interface {
	Add(changeset.Entry) error
	Finish(revision int64) error
	Importable() bool
	Losses() fileformat.Losses
}

// NewWriter returns nil for an unknown format.
func (o Export) NewWriter(to io.Writer) Writer {
	switch format := fileformat.Format(o.Format); {
	case !slices.Contains([]fileformat.Format{"json", "yaml", fileformat.Env, fileformat.Properties, fileformat.TOML}, format):
		return nil
	case o.Nested:
		return fileformat.NewNestedWriter(to, format, o.Prefix)
	case format == "json" || format == "yaml":
		return fileformat.NewWriter(to, format == "yaml", o.Prefix)
	default:
		return fileformat.NewSettingsWriter(to, format, o.Prefix)
	}
}

// Exported describes a finished export.
type Exported struct {
	Keys     int
	Revision int64

	options                  Export
	losses                   fileformat.Losses
	leased, outside, slashed int // keys that are left out, whose name the prefix splits, and whose name begins with a slash
	firstOutside             []string
}

// Run writes the keys, all at one revision. It calls progress after each key, and stops at that function's error.
func (o Export) Run(ctx context.Context, s changeset.Store, w Writer, progress func(keys int) error) (x Exported, err error) {
	x.options = o
	x.Revision, err = s.Scan(ctx, changeset.Scope{Key: o.Prefix, Prefix: true}, o.Revision, func(e changeset.Entry) error {
		if e.Lease != 0 && !o.Leased {
			x.leased++
			return nil
		}
		x.note(e.Key)
		if err := w.Add(e); err != nil {
			return err
		}
		return progress(x.Keys)
	})
	if err != nil {
		return x, err
	}
	err = w.Finish(x.Revision)
	x.losses = w.Losses()
	return x, err
}

func (x *Exported) note(key string) {
	x.Keys++
	if safeguard.SplitsName(x.options.Prefix, key, "") {
		x.outside++
		if x.outside <= safeguard.KeysListed {
			x.firstOutside = append(x.firstOutside, key)
		}
	}
	if strings.HasPrefix(key[len(x.options.Prefix):], "/") {
		x.slashed++
	}
}

// PrintNotes prints a line for each fact about the file that could surprise its user.
func (x *Exported) PrintNotes(w io.Writer) {
	o := x.options
	if x.Keys == 0 {
		fmt.Fprintf(w, "Warning: the export is empty: check the prefix %s with holdfast ls\n", changeset.Text(o.Prefix))
	} else if o.Nested {
		fmt.Fprintln(w, "All values are strings, including numbers and Booleans.")
	}
	warnOfLosses(w, x.losses)
	if x.outside > 0 {
		fmt.Fprintf(w, "Warning: the prefix %s doesn't end with a separator, so the export also includes %s: %s\n",
			changeset.Text(o.Prefix), count(x.outside, "key"), safeguard.NameKeys(x.firstOutside, x.outside))
	}
	if x.slashed > 0 && o.Format != "json" && o.Format != "yaml" {
		fmt.Fprintf(w, "Warning: the file has %s with a leading slash: to omit the slash, export the prefix %s\n",
			count(x.slashed, "name"), changeset.Text(o.Prefix+"/"))
	}
	if x.leased > 0 {
		fmt.Fprintf(w, "Left out: %s with a lease. Pass --leased to include such keys.\n", count(x.leased, "key"))
	}
}

// warnOfLosses prints one line for each kind of loss.
func warnOfLosses(w io.Writer, losses fileformat.Losses) {
	for _, loss := range slices.Sorted(maps.Keys(losses)) {
		fmt.Fprintf(w, "Warning: %s: %s\n", nameKeys(losses[loss]), loss)
	}
}
