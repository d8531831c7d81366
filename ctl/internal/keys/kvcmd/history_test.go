package kvcmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

func TestHistoryShowsChangesInLongValues(t *testing.T) {
	pad := strings.Repeat("é", 100)
	h := &changeset.History{}
	for _, settings := range [][2]string{{"port=2", "tls=on"}, {"port=2", "tls=off"}, {"port=1", "tls=off"}} {
		h.Events = append(h.Events, changeset.Event{Entry: changeset.Entry{Value: pad + settings[0] + pad + settings[1]}})
	}
	other := changeset.Event{Entry: changeset.Entry{Key: "other", Value: "short"}}
	rows := strings.Split((&history{}).liveTable(&changeset.History{Events: slices.Insert(h.Events, 1, other)}), "\n")[1:]
	rows = slices.Delete(rows, 1, 2)
	for i, want := range []string{"étls=on (412 bytes)", "éport=2é", "éport=1é"} {
		if !strings.Contains(rows[i], "  ...é") || !strings.Contains(rows[i], want) {
			t.Errorf("row %q lacks %q", rows[i], want)
		}
	}
}
