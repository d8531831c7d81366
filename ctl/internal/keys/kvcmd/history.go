package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// history is the command "kv history".
type history struct {
	conn.ClientFlags
	archive  archiveFlags
	patterns patterns
	prefix   bool
	from, to point
	limit    int

	out  *cli.Printer
	keys changeset.Selection
}

func newHistory() *cobra.Command {
	var c history
	cmd := &cobra.Command{
		Use:   "history KEY...",
		Short: "List the changes of keys, with their times and authors",
		Long: `List the changes of keys, prefixes or a pattern, newest first, including deletions and the
values before them. Each change has its time and its user, or the lease that expired. Both are
"unknown" for a change that the cluster hasn't recorded, such as an imported change. Against
etcd, the command lists only single keys, without times and users.

The last line says where compaction or --limit cuts the list off. The table shortens a long
value to the part where it first differs from the previous one; -o json has values in full.
With --archive, the command reads only the archive.` + pointHelp + patternHelp,
		Example: `  holdfast kv history /app/db/host
  holdfast kv history /app/ --prefix --from "10m ago"
  holdfast kv history /app/db/host --limit 0 -o json`,
		RunE: cli.Run(c.run),
	}
	c.Bind(cmd)
	c.patterns.bind(cmd)
	c.archive.bind(cmd)
	c.from.bind(cmd, "from", "list only the changes after this `POINT`")
	c.to.bind(cmd, "to", "list the changes up to this `POINT` (default: the latest revision)")
	cmd.Flags().BoolVar(&c.prefix, "prefix", false, "list the changes of all keys that begin with a KEY")
	cmd.Flags().IntVar(&c.limit, "limit", 100, "maximum number of changes to list (0: all)")
	return cmd
}

func (c *history) run(cmd *cobra.Command, args []string) (err error) {
	if c.out, err = cli.NewPrinter(cmd.OutOrStdout(), c.Output); err != nil {
		return err
	}
	if c.keys, err = c.patterns.selection(args, c.prefix); err != nil {
		return err
	}
	if c.limit < 0 {
		return usage("--limit must not be negative")
	}
	if err := c.archive.open(cmd); err != nil {
		return err
	}
	if c.archive.Reader != nil {
		return c.printArchived()
	}
	return withStore(cmd, &c.Flags, func(ctx context.Context, s changeset.Store) error { return c.printLive(ctx, cmd, s) })
}

// oneKey reports whether the selection is a single key, whose name the output needn't repeat.
func (c *history) oneKey() bool { return len(c.keys) == 1 && !c.keys[0].Prefix }

func (c *history) printLive(ctx context.Context, cmd *cobra.Command, s changeset.Store) (err error) {
	status := cli.NewStatusLine(cmd.ErrOrStderr())
	q := changeset.Query{Ranges: c.keys.Bounds(), Match: c.keys.Index().Has, Limit: c.limit}
	q.Progress = func(events int) { status.Show("read "+count(events, "change"), false) }
	if q.After, q.UpTo, err = spanForReading(ctx, cmd, s, c.keys, &c.from, &c.to); err != nil {
		return err
	}
	h, err := s.Changes(ctx, q)
	status.Clear()
	switch {
	case errors.Is(err, changeset.ErrNoTimes):
		return errors.New("the server can't list the changes of a prefix, because it is etcd or an older Holdfast: pass single keys, or use holdfast kv diff")
	case err != nil:
		return err
	case q.After >= h.Compacted:
		h.Compacted = 0 // no listed revision is compacted
	}
	if c.out.JSON {
		err = c.out.Print(c.object(h, q.After), "")
	} else if len(h.Events) > 0 {
		err = c.out.Print(nil, "%s%s", c.liveTable(h), cutOff(h))
	}
	if err != nil || len(h.Events) > 0 {
		return err
	}
	return c.noChanges(h, q.After)
}

// noChanges returns the error for an empty list.
func (c *history) noChanges(h *changeset.History, after int64) error {
	advice := adviceForEmpty(c.keys[0])
	switch {
	case after > h.Revision:
		return fmt.Errorf("--from (revision %d) is later than --to (revision %d): swap the two", after, h.Revision)
	case after != 0 && h.Compacted == 0:
		return fmt.Errorf("no change after revision %d and up to revision %d: pass an earlier --from, or %s", after, h.Revision, advice)
	case h.Compacted != 0:
		return fmt.Errorf("no such key in the remaining history (changes before revision %d are compacted): %s", h.Compacted, advice)
	}
	return fmt.Errorf("no such key at any revision up to %d: %s", h.Revision, advice)
}

// object returns the history for JSON. after is the revision of --from, or 0.
func (c *history) object(h *changeset.History, after int64) object {
	events := []object{}
	for _, e := range h.Events {
		o := object{"revision": e.Mod, "type": "delete"}
		if !e.Deleted {
			o = object{"revision": e.Mod, "type": "put", "version": e.Version, "create_revision": e.Create}.with("value", e.Value)
		}
		if e.Lease != 0 {
			o["lease"] = strconv.FormatInt(e.Lease, 16)
		}
		if h.Attributed {
			maps.Copy(o, fileformat.AttributionJSON(e.Attribution))
		}
		if !c.oneKey() {
			o.with("key", e.Key)
		}
		events = append(events, o)
	}
	o := object{"revision": h.Revision, "events": events, "more": h.More, "compact_revision": h.Compacted}
	if after != 0 {
		o["from_revision"] = after
	}
	if c.oneKey() {
		o.with("key", c.keys[0].Key)
	}
	return o
}

func (c *history) liveTable(h *changeset.History) string {
	if !h.Attributed {
		return eventTable(h.Events, !c.oneKey(), "REVISION", func(i int) string { return fmt.Sprint(h.Events[i].Mod) })
	}
	return eventTable(h.Events, !c.oneKey(), "TIME\tUSER\tREVISION", func(i int) string {
		when, user := h.Events[i].Cells()
		return fmt.Sprintf("%s\t%s\t%d", when, user, h.Events[i].Mod)
	})
}

// cutOff returns the line that says why a list of events ends, or "".
func cutOff(h *changeset.History) string {
	switch oldest := h.Events[len(h.Events)-1].Mod; {
	case h.Split:
		return fmt.Sprintf("Revision %d has more changes: pass a higher --limit. For older revisions, pass --to %d.\n", oldest, oldest-1)
	case h.More:
		return fmt.Sprintf("Older changes exist: pass --to %d, or a higher --limit.\n", oldest-1)
	case oldest < h.Compacted:
		return fmt.Sprintf("Other changes before revision %d are compacted. To refer to the oldest value, use revision %[1]d.\n", h.Compacted)
	case h.Compacted != 0:
		return fmt.Sprintf("Changes before revision %d are compacted.\n", h.Compacted)
	}
	return ""
}
