package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

func newHistory() *cobra.Command {
	var f conn.ClientFlags
	var limit int
	var to int64
	var past archiveFlags
	cmd := &cobra.Command{
		Use:   "history KEY",
		Short: "List the changes of a key, including deletions",
		Long: `List the changes of a key, newest first, including deletions and the values before them.
The last line says where compaction or --limit cuts the list off. The table shortens a long
value to the part where it first differs from the previous one; -o json has values in full.

With --archive, the command reads only the archive, and adds each change's time and user.`,
		Example: `  holdfast kv history /app/db/host
  holdfast kv history /app/db/host --limit 0 -o json`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	past.bind(cmd)
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum number of changes to list (0: all)")
	cmd.Flags().Int64Var(&to, "to", 0, "list the changes up to this revision (0: the latest)")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		switch {
		case err != nil:
			return err
		case args[0] == "":
			return errEmptyKey
		case limit < 0 || to < 0:
			return usage("--limit and --to must not be negative")
		}
		if err := past.open(cmd); err != nil {
			return err
		}
		if past.Reader != nil {
			return past.printHistory(out, args[0], to, limit)
		}
		return withStore(cmd, &f.Flags, func(ctx context.Context, s changeset.Store) error {
			h, err := s.History(ctx, args[0], to, limit)
			if err != nil {
				return err
			}
			return printHistory(out, args[0], h)
		})
	})
	return cmd
}

func printHistory(out *cli.Printer, key string, h *changeset.History) (err error) {
	if out.JSON {
		err = out.Print(historyObject(key, h), "")
	} else if len(h.Events) > 0 {
		err = printEvents(out.W, h)
	}
	switch {
	case err != nil || len(h.Events) > 0:
		return err
	case h.Compacted != 0:
		return fmt.Errorf("no such key in the remaining history: changes before revision %d are compacted", h.Compacted)
	}
	return errors.New("no such key at any revision up to " + strconv.FormatInt(h.Revision, 10))
}

func historyObject(key string, h *changeset.History) object {
	events := []object{}
	for _, e := range h.Events {
		o := object{"revision": e.Mod, "type": "delete"}
		if !e.Deleted {
			o = object{"revision": e.Mod, "type": "put", "version": e.Version, "create_revision": e.Create}.with("value", e.Value)
		}
		if e.Lease != 0 {
			o["lease"] = strconv.FormatInt(e.Lease, 16)
		}
		events = append(events, o)
	}
	return object{"revision": h.Revision, "events": events, "more": h.More, "compact_revision": h.Compacted}.with("key", key)
}

func printEvents(w io.Writer, h *changeset.History) error {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "REVISION\tEVENT\tVALUE")
	for i, e := range h.Events {
		event, value := eventCells(h.Events, i)
		fmt.Fprintf(table, "%d\t%s\t%s\n", e.Mod, event, value)
	}
	table.Flush()
	switch oldest := h.Events[len(h.Events)-1].Mod; {
	case h.More:
		fmt.Fprintf(&b, "Older changes exist: pass --to %d, or a higher --limit.\n", oldest-1)
	case oldest < h.Compacted:
		fmt.Fprintf(&b, "Other changes before revision %d are compacted. To refer to the oldest value, use revision %[1]d.\n", h.Compacted)
	case h.Compacted != 0:
		fmt.Fprintf(&b, "Changes before revision %d are compacted.\n", h.Compacted)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// eventCells returns the kind and the value of event i, for a table.
func eventCells(events []changeset.Event, i int) (event, value string) {
	e := events[i]
	event, value = "update", shortened(e.Value, neighbor(events, i))
	if e.Deleted {
		event, value = "delete", ""
	} else if e.Version == 1 {
		event = "create"
	}
	if e.Lease != 0 {
		event += fmt.Sprintf(" (lease %x)", e.Lease)
	}
	return event, value
}

// neighbor returns the value that event i replaced. The oldest value is compared with the value that replaced it.
func neighbor(events []changeset.Event, i int) string {
	for _, e := range events[i+1:] {
		if !e.Deleted {
			return e.Value
		}
	}
	for _, e := range slices.Backward(events[:i]) {
		if !e.Deleted {
			return e.Value
		}
	}
	return ""
}

// shortened returns a value for one line of a table. The excerpt of a long value has its first difference from other.
func shortened(value, other string) string {
	const width, lead = 80, 30 // bytes in all, and before the difference
	if len(value) <= width {
		return changeset.Text(value)
	}
	start, before, after := 0, "", ""
	if same, _ := changeset.CommonEnds(value, other); value != other && same > width-lead {
		start, before = changeset.CharacterStart(value, same-lead), "..."
	}
	end := changeset.CharacterStart(value, start+width)
	if end < len(value) {
		after = "..."
	}
	return fmt.Sprintf("%s%s%s (%d bytes)", before, changeset.Text(value[start:end]), after, len(value))
}
