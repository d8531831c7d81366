package changeset

import (
	"testing"
	"time"
)

func TestParsePoint(t *testing.T) {
	for text, want := range map[string]string{
		"41": "41", "050": "50", "0x50": "80", "0": "0", "10m ago": "10m0s ago", "0s ago": "0s ago", "1d12h ago": "36h0m0s ago",
		"2026-03-01T15:30:00+01:00": "2026-03-01T14:30:00.000Z", " 2026-03-01 14:30:00.1239Z ": "2026-03-01T14:30:00.123Z",
		"": "", "-1": "", "10m": "", "ago": "", "10 ago": "", "-10m ago": "", "99999d ago": "", "9223372036854775808": "",
		"2026-03-01": "", "2026-03-01T14:30:00": "", "1970-01-01T00:00:00Z": "", "Sun Mar  1 14:30:00 CST 2026": "",
	} {
		p, err := ParsePoint(text)
		if (err == nil) != (want != "") || err == nil && p.String() != want {
			t.Errorf("%q: got %v, %v; want %q", text, p, err, want)
		}
	}
}

func FuzzParsePoint(f *testing.F) {
	for _, text := range []string{"41", "1d12h ago", "2026-03-01T15:30:00+01:00", "Sun Mar  1 14:30:00 UTC 2026"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParsePoint(text)
		if err != nil || p.Time.Year() > 9999 { // a zone can move a time into a year that RFC 3339 lacks
			return
		}
		if p.Revision < 0 || p.IsTime() && (p.Revision != 0 || p.LocalTime().Before(time.UnixMilli(1))) {
			t.Errorf("accepted %+v", p)
		}
		if again, err := ParsePoint(p.String()); err != nil || again.String() != p.String() {
			t.Errorf("%v is read as %v, %v", p, again, err)
		}
	})
}
