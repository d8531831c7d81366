package fileformat

import (
	"encoding/json"
	"flag"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

func export(yaml bool, prefix string, entries []changeset.Entry) (text string, importable bool) {
	var b strings.Builder
	w := NewWriter(&b, yaml, prefix)
	for _, e := range entries {
		w.Add(e)
	}
	w.Finish(30_000_000_000_000)
	return b.String(), w.Importable()
}

func checkRoundTrip(t interface{ Fatalf(string, ...any) }, prefix string, entries []changeset.Entry) {
	for _, yaml := range []bool{false, true} {
		text, importable := export(yaml, prefix, entries)
		if !changeset.Printable(strings.ReplaceAll(text, "\n", "")) || !yaml && !json.Valid([]byte(text)) {
			t.Fatalf("unsafe or invalid export %q", text)
		}
		if !importable {
			continue
		}
		for how, content := range saved(text) {
			f, err := parse(content)
			if err != nil || f.Prefix != prefix || !slices.Equal(f.Entries, entries) {
				t.Fatalf("%s:\n%s\ngot %#v, %v\nwant %#v", how, text, f, err, entries)
			}
		}
	}
}

func fixSeed() {
	if seed := flag.Lookup("rapid.seed"); seed.Value.String() == "0" {
		seed.Value.Set("1")
	}
}

func TestRoundTripIsExact(t *testing.T) {
	fixSeed()
	pieces := rapid.SampledFrom([]string{
		"a", "b c", "\n", "\n", "\n", " ", "\t", "\r", "#", ": ", "- ", "---", "...", `"`, "'", `\`, "010", "no", "null", "<<", "|",
		"\x7f", "\x1b", "\u0085", "\u00a0", "\u2028", "\ufeff", "\ufffd", "\uffff", "😀", "\U000e0001",
	})
	joined := func(pieces *rapid.Generator[string]) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOf(pieces), func(s []string) string { return strings.Join(s, "") })
	}
	text := rapid.OneOf(
		joined(pieces), joined(rapid.SampledFrom([]string{"a", "\n", "\n b", "\n# c", "\n---"})), rapid.String(),
		rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }))
	rapid.Check(t, func(t *rapid.T) {
		prefix := text.Draw(t, "prefix")
		var entries []changeset.Entry
		for _, key := range rapid.SliceOfDistinct(text, rapid.ID).Draw(t, "keys") {
			if prefix+key != "" {
				entries = append(entries, changeset.Entry{Key: prefix + key, Value: text.Draw(t, "value"), Lease: rapid.Int64().Draw(t, "lease")})
			}
		}
		checkRoundTrip(t, prefix, entries)
	})
}

// With --prune, an export that lost its end would delete the missing keys.
func TestTruncatedExportLosesNoKey(t *testing.T) {
	entries := []changeset.Entry{{Key: "p/a", Value: "1\n2\n"}, {Key: "p/b", Value: "\xff"}}
	for _, yaml := range []bool{false, true} {
		text, _ := export(yaml, "p/", entries)
		for n := range len(text) {
			if f, err := parse(text[:n]); err == nil && !slices.Equal(f.Entries, entries) {
				t.Errorf("%q is accepted", text[:n])
			}
		}
	}
}
