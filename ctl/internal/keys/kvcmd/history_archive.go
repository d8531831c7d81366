package kvcmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// archivedHistory is a key's history with the author of each event.
type archivedHistory struct {
	changeset.History
	authors []*author
}

// printArchived is "kv history --archive", which needs no cluster.
func (c *history) printArchived() error {
	f, out := &c.archive, c.out
	h, err := c.readArchived()
	if err != nil {
		return err
	}
	damage := f.Finish(f.Err())
	spans := slices.DeleteFunc(f.Spans(), func(s *archive.Span) bool { return f.history != "" && s.History.ID != f.history })
	if len(spans) == 0 {
		return damage
	}
	first, end := spans[0], spans[len(spans)-1]
	h.Revision = min(cmp.Or(c.to.Revision, end.To.Revision), end.To.Revision)
	covered := fmt.Sprintf("from revision %d (%v) to revision %d (%v)", first.From.Revision, first.From.Received, end.To.Revision, end.To.Received)
	o := c.object(&h.History, c.from.Revision)
	for i, event := range o["events"].([]object) {
		h.authors[i].addTo(event)
	}
	if len(h.Events) == 0 {
		missing := "no such key"
		if !c.from.isZero() {
			missing = "no change after --from"
		}
		return errors.Join(out.Print(o, ""), errors.New(missing+" in the archive, which reaches "+covered), damage)
	}
	if out.JSON {
		f.PrintPeriod(archive.Filter{History: f.history})
	}
	return errors.Join(out.Print(o, "%sThe archive reaches %s. For later changes, omit --archive.\n", h.table(!c.oneKey(), first.History != end.History), covered), damage)
}

// readArchived returns the selected changes. A time selects the changes that may be on its side, so none is omitted.
func (c *history) readArchived() (*archivedHistory, error) {
	h, scope, index := &archivedHistory{}, c.keys.Hull(), c.keys.Index()
	filter := archive.Filter{History: c.archive.history, Key: scope.Key, Prefix: scope.Prefix, Bases: c.from.isZero(),
		Since: c.from.target().Time, Until: c.to.target().Time, ToRevision: c.to.Revision}
	if c.from.Revision != 0 {
		filter.FromRevision = min(c.from.Revision, math.MaxInt64-1) + 1
	}
	err := c.archive.Changes(filter, func(change *archive.Change) error {
		for _, kv := range change.Keys {
			if !index.Has(string(kv.Key)) {
				continue
			}
			h.Events = append(h.Events, changeset.Event{Entry: entryOf(kv), Deleted: kv.Version == 0})
			h.authors = append(h.authors, &author{Point: change.Point, user: change.User})
			if c.limit > 0 && len(h.Events) > c.limit {
				h.Events, h.authors, h.More = h.Events[1:], h.authors[1:], true
			}
		}
		return nil
	})
	slices.Reverse(h.Events)
	slices.Reverse(h.authors)
	return h, err
}

func (h *archivedHistory) table(withKeys, withHistories bool) string {
	lead := func(cells ...string) string {
		if !withHistories {
			cells = cells[1:]
		}
		return strings.Join(cells, "\t")
	}
	table := eventTable(h.Events, withKeys, lead("HISTORY", "REVISION", "TIME", "USER"), func(i int) string {
		a := h.authors[i]
		return lead(a.History, fmt.Sprint(a.Revision), a.Time.String(), changeset.UserText(a.user))
	})
	if h.More {
		table += "Older changes exist: pass a higher --limit.\n"
	}
	return table
}
