package archiveflag

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
)

func TestTime(t *testing.T) {
	for text, want := range map[string]string{
		"2026-03-01T15:30:00+01:00": "2026-03-01T14:30:00.000Z", "2026-03-01 14:30:00.1239Z": "2026-03-01T14:30:00.123Z",
		"2026-03-01T14:30:00": "", "10m": "", "-10m ago": "", "1970-01-01T00:00:00Z": "", "": "", "99999d ago": "",
	} {
		var got Time
		if err := got.Set(text); got.String() != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v; want %q", text, got.String(), err, want)
		}
	}
	var got Time
	then := func() Time { return Time(archive.TimeOf(time.Now().Add(-36 * time.Hour))) }
	if before, err := then(), got.Set("1d12h ago"); err != nil || got < before || got > then() {
		t.Errorf("1d12h ago: %v, %v", got.String(), err)
	}
}

// An accepted time must never be 0, which would select the end of the archive.
func FuzzTime(f *testing.F) {
	f.Add("2026-03-01T15:30:00+01:00")
	f.Add("1d12h ago")
	f.Fuzz(func(t *testing.T, text string) {
		var v Time
		if err := v.Set(text); (err == nil) != (v > 0) {
			t.Errorf("%d, %v", v, err)
		}
	})
}
