package keycmd

import (
	"context"
	"errors"
	"fmt"
	"text/tabwriter"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// attributedRow is a key with its last change, in JSON.
type attributedRow struct {
	row
	LastChange map[string]any `json:"last_change"`
}

// printLastChanges is "get --last-change". kvs are the keys at a revision.
func (f *getFlags) printLastChanges(ctx context.Context, s changeset.Store, out *cli.Printer, kvs []*mvccpb.KeyValue, revision int64) error {
	keys := make([]string, len(kvs))
	for i, kv := range kvs {
		keys[i] = string(kv.Key)
	}
	changes, err := s.Attributions(ctx, keys, revision)
	if errors.Is(err, changeset.ErrNoTimes) {
		return fmt.Errorf("%w: omit --last-change", err)
	} else if err != nil {
		return err
	}
	if !out.JSON {
		return f.printLastChangeTable(out, kvs, changes)
	}
	for i, kv := range kvs {
		if err := out.Print(attributedRow{rowOf(kv), fileformat.AttributionJSON(changes[i])}, ""); err != nil {
			return err
		}
	}
	return nil
}

func (f *getFlags) printLastChangeTable(out *cli.Printer, kvs []*mvccpb.KeyValue, changes []changeset.Attribution) error {
	table := tabwriter.NewWriter(out.W, 0, 0, 2, ' ', 0)
	line := func(when, user string, revision any, key, value string) {
		if !f.keys {
			key += "\t" + value
		}
		fmt.Fprintf(table, "%s\t%s\t%v\t%s\n", when, user, revision, key)
	}
	line("TIME", "USER", "REVISION", "KEY", "VALUE")
	for i, kv := range kvs {
		when, user := changes[i].Cells()
		line(when, user, kv.ModRevision, changeset.Text(string(kv.Key)), changeset.Text(string(kv.Value)))
	}
	return table.Flush()
}
