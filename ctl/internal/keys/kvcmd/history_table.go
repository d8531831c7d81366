package kvcmd

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// eventTable returns a table of events. header and lead have the first columns, separated by tabs.
func eventTable(events []changeset.Event, withKeys bool, header string, lead func(i int) string) string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	row := func(lead, key, event, value string) {
		if withKeys {
			lead += "\t" + key
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", lead, event, value)
	}
	row(header, "KEY", "EVENT", "VALUE")
	for i, other := range neighbors(events) {
		e, value := events[i], ""
		if !e.Deleted {
			value = shortened(e.Value, other)
		}
		row(lead(i), changeset.Text(e.Key), kindOf(e), value)
	}
	table.Flush()
	return b.String()
}

func kindOf(e changeset.Event) string {
	kind := "update"
	switch {
	case e.ExpiredLease != 0:
		return fmt.Sprintf("delete (lease %x expired)", e.ExpiredLease)
	case e.Deleted:
		kind = "delete"
	case e.Version == 1:
		kind = "create"
	}
	if e.Lease != 0 {
		kind += fmt.Sprintf(" (lease %x)", e.Lease)
	}
	return kind
}

// neighbors returns for each event the value that it replaced. A key's oldest value is compared with the value that
// replaced it.
func neighbors(events []changeset.Event) []string {
	values := make([]string, len(events))
	type puts struct{ oldest, last int }
	seen := map[string]puts{}
	for i, e := range slices.Backward(events) {
		if e.Deleted {
			continue
		}
		p, found := seen[e.Key]
		if !found {
			seen[e.Key] = puts{i, i}
			continue
		}
		if p.oldest == p.last {
			values[p.oldest] = e.Value
		}
		values[i], seen[e.Key] = events[p.last].Value, puts{p.oldest, i}
	}
	return values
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
