package fileformat

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

func exportSettings(format Format, values map[string]string) (string, error) {
	var b strings.Builder
	w := NewSettingsWriter(&b, format, "p/")
	for name, value := range values {
		if err := w.Add(changeset.Entry{Key: "p/" + name, Value: value}); err != nil {
			return b.String(), err
		}
	}
	err := w.Finish(7)
	return b.String(), err
}

// fittingSettings generates names and values that a format must accept.
func fittingSettings(format Format) *rapid.Generator[map[string]string] {
	joined := func(least int, pieces ...string) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(pieces), least, 6), func(s []string) string { return strings.Join(s, "") })
	}
	pieces := []string{`\`, "'", `"`, " ", "a", "\n", "$", "${A}", "#", "=", ":", "!", "B=1", "\r", "\t", "n", "u", "0", "[a]", ";", ",", "/", ".", "---",
		"export", "é", "😀", "：", "\u00a0", "\u2028", "\ufffd", "\U000e0001"}
	if format == Env {
		return rapid.MapOfN(joined(1, "A", "b", "_", "1", ".", "-", "[0]", "é", "export"), joined(0, pieces...), 1, 20)
	}
	pieces = append(pieces, "`", "\f", "\x1b", "\x7f", "\u0085", "\ufeff")
	return rapid.MapOfN(rapid.OneOf(joined(1, pieces...), joined(1, "a", "/", "/b", strings.Repeat("/c", 40))), joined(0, pieces...), 1, 20)
}

func TestSettingsRoundTripIsExact(t *testing.T) {
	fixSeed()
	for _, format := range []Format{Env, Properties, TOML} {
		rapid.Check(t, func(t *rapid.T) {
			want, got := fittingSettings(format).Draw(t, "values"), map[string]string{}
			text, err := exportSettings(format, want)
			if err != nil {
				t.Fatal(err)
			}
			f, err := Parse([]byte(text), Options{Name: "a." + string(format), Separator: "/"})
			if err != nil {
				t.Fatalf("%v:\n%s", err, text)
			}
			for _, e := range f.Entries {
				got[e.Key] = e.Value
			}
			if !maps.Equal(got, want) || slices.ContainsFunc(f.Warnings, func(w Warning) bool { return w.LosesKeys }) {
				t.Fatalf("got %q with %v from:\n%s", got, f.Warnings, text)
			}
		})
	}
}

func TestSettingsSyntax(t *testing.T) {
	for _, c := range []struct {
		format Format
		values map[string]string
		want   string
	}{
		{Env, map[string]string{"A": "db:1", "B": "$x `y`", "C": "it's $5\n", "D": `C:\`}, "A=db:1\nB='$x `y`'\n" + `C="it's \$5\n"` + "\n" + `D="C:\\"`},
		{Properties, map[string]string{"a b=": " é😀 "}, `a\ b\==\ \u00e9\ud83d\ude00\u0020`},
		{TOML, map[string]string{"db/port": "1", "z": "", "z/a": "\n"}, "z = \"\"\n\"z/a\" = \"\\n\"\n\n[db]\nport = \"1\""},
	} {
		if got, err := exportSettings(c.format, c.values); err != nil || got != "# The keys with the prefix \"p/\" at revision 7\n"+c.want+"\n" {
			t.Errorf("%s: %v\n%s", c.format, err, got)
		}
	}
}

func TestUnfitSettingsAreRefused(t *testing.T) {
	for _, c := range []struct {
		format      Format
		name, value string
	}{
		{Env, "db/host", ""}, {Env, "a:b", ""}, {Env, "A", "\x1b"}, {Env, "A", "\ufeff"}, {Env, "A", "it's `id`"},
		{Properties, "", "v"}, {Properties, "\xff", ""}, {TOML, "a", "\xff"},
	} {
		if text, err := exportSettings(c.format, map[string]string{c.name: c.value}); text != "" || !errors.As(err, new(*UnfitError)) {
			t.Errorf("%q: got %q, %v", c, text, err)
		}
	}
}
