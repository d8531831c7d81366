package kvcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// archivedHistory is a key's history with the author of each event.
type archivedHistory struct {
	changeset.History
	authors []*author
}

// printHistory is "kv history --archive", which needs no cluster.
func (f *archiveFlags) printHistory(out *cli.Printer, key string, to int64, limit int) error {
	h, err := f.keyHistory(key, to, limit)
	if err != nil {
		return err
	}
	damage := f.Finish(f.Err())
	spans := slices.DeleteFunc(f.Spans(), func(s *archive.Span) bool { return f.history != "" && s.History.ID != f.history })
	if len(spans) == 0 {
		return damage
	}
	first, end := spans[0], spans[len(spans)-1]
	h.Revision = min(cmp.Or(to, end.To.Revision), end.To.Revision)
	covered := fmt.Sprintf("from revision %d (%v) to revision %d (%v)", first.From.Revision, first.From.Received, end.To.Revision, end.To.Received)
	o := historyObject(key, &h.History)
	for i, event := range o["events"].([]object) {
		h.authors[i].addTo(event)
	}
	if len(h.Events) == 0 {
		return errors.Join(out.Print(o, ""), errors.New("no such key in the archive, which reaches "+covered), damage)
	}
	if out.JSON {
		f.PrintPeriod(archive.Filter{History: f.history})
	}
	return errors.Join(out.Print(o, "%sThe archive reaches %s. For later changes, omit --archive.\n", h.table(first.History != end.History), covered), damage)
}

func (f *archiveFlags) keyHistory(key string, to int64, limit int) (*archivedHistory, error) {
	h := &archivedHistory{}
	err := f.Changes(archive.Filter{History: f.history, Key: key, ToRevision: to, Bases: true}, func(c *archive.Change) error {
		for _, kv := range c.Keys {
			h.Events = append(h.Events, changeset.Event{Entry: entryOf(kv), Deleted: kv.Version == 0})
			h.authors = append(h.authors, &author{Point: c.Point, user: c.User})
			if limit > 0 && len(h.Events) > limit {
				h.Events, h.authors, h.More = h.Events[1:], h.authors[1:], true
			}
		}
		return nil
	})
	slices.Reverse(h.Events)
	slices.Reverse(h.authors)
	return h, err
}

func (h *archivedHistory) table(withHistories bool) string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	row := func(cells ...string) {
		if !withHistories {
			cells = cells[1:]
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	row("HISTORY", "REVISION", "TIME", "USER", "EVENT", "VALUE")
	for i, a := range h.authors {
		event, value := eventCells(h.Events, i)
		row(a.History, fmt.Sprint(a.Revision), a.Time.String(), changeset.UserText(a.user), event, value)
	}
	table.Flush()
	if h.More {
		b.WriteString("Older changes exist: pass a higher --limit.\n")
	}
	return b.String()
}
