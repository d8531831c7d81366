package keyfile

import (
	"io"
	"reflect"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
)

func TestImportNamesLosses(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       Losses
	}{
		{"a.yaml", "a: &n null\nb: [~, *n]\nc:\n", Losses{lostNull: {"a", "b.0", "b.1", "c"}}},
		{"a.json", `{"a": null, "b": "[]", "c": {"1": "x", "0": "y"}}`, Losses{lostNull: {"a"}, lostString: {"b"}, lostMapping: {"c"}}},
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
		if err := w.Add(keyspace.Entry{Key: "p/A", Value: c.value}); err != nil {
			t.Fatal(err)
		}
		if w.values["A"] != c.literal || !reflect.DeepEqual(w.Losses(), want) {
			t.Errorf("%q: got %s with %q, want %s with %q", c.value, w.values["A"], w.Losses(), c.literal, want)
		}
	}
}
