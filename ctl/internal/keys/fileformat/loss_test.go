package fileformat

import (
	"io"
	"reflect"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

func TestImportNamesLosses(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       Losses
	}{
		{"a.yaml", "a: &n null\nb: [~, *n]\nc:\n", Losses{lostNull: {"a", "b.0", "b.1", "c"}}},
		{"a.json", `{"a": null, "b": "[]", "c": {"1": "x", "0": "y"}}`, Losses{lostNull: {"a"}, lostString: {"b"}, lostMapping: {"c"}}},
		{"a.yaml", "a: &n 0644\nb: [1_000, *n, -0x1F, 0b11]\nc: 1:30\nd: .inf\ne: !!int '010'\nf: 0.000_1\n",
			Losses{lostNumber: {"a", "b.0", "b.1", "b.2", "b.3", "c", "d", "e", "f"}}},
		{"a.yaml", "a: '0644'\nb: [0, 007, 089, 100, -1.50, 1e3, 1_a, 10.0.0.1, 2026-01-02]\nc: 80:80\nd: !!str 0644\n", Losses{}},
		{"a.toml", "a = 0o644\nb = 1_000.5\nc = '1_000'\nd = 12:30:00\ne = 10\n", Losses{lostNumber: {"a", "b"}}},
		{"a.json", `{"a": "0644"}`, Losses{}},
		{"a.properties", "a=0644\n", Losses{}},
		{"a.env", "A='[]'\nB=[1]\n", Losses{lostString: {"A"}}},
		{"a.properties", "a={}\n", Losses{lostString: {"a"}}},
		{"a.toml", "'a/b' = 1\n['c.d']\ne = 1\nf = 2\n", Losses{lostName: {"a/b", "c.d"}}},
		{"a.yaml", "a: 'null'\nb: []\nc: {}\nd: {1: x}\ne: {00: x}\nf: [x/y]\n", Losses{}},
	} {
		f, err := Parse([]byte(c.text), Options{Name: c.name, Separator: "."})
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(f.Losses, c.want) {
			t.Errorf("%q: got %q, want %q", c.text, f.Losses, c.want)
		}
	}
}

func TestEnvValueIsPortableOrNamed(t *testing.T) {
	for _, c := range []struct {
		value, literal string
		loss           Loss
	}{
		{"{\n  \"id\": \"a\\n\"\n}", "'{\n  \"id\": \"a\\n\"\n}'", ""},
		{"it's\nb", `"it's\nb"`, ""},
		{"a\nb", `"a\nb"`, ""},
		{`it's "a"`, `"it's \"a\""`, envEscaped},
		{`it's \n`, `"it's \\n"`, envEscaped},
		{"a\nB=\"1\"", `"a\nB=\"1\""`, envEscaped},
		{`C:\`, `"C:\\"`, envUnclosed},
		{"${A}", "'${A}'", envExpanded},
		{`\\host`, `'\\host'`, envExpanded},
		{"{}", "'{}'", emptyAsText},
	} {
		w, want := NewSettingsWriter(io.Discard, Env, "p/"), Losses{c.loss: {"p/A"}}
		delete(want, "")
		if err := w.Add(changeset.Entry{Key: "p/A", Value: c.value}); err != nil {
			t.Fatal(err)
		}
		if w.values["A"] != c.literal || !reflect.DeepEqual(w.Losses(), want) {
			t.Errorf("%q: got %s with %q, want %s with %q", c.value, w.values["A"], w.Losses(), c.literal, want)
		}
	}
}
