package fileformat

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

func exportNested(format Format, values map[string]string) (string, error) {
	var b strings.Builder
	w := NewNestedWriter(&b, format, "p/")
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := w.Add(changeset.Entry{Key: "p/" + name, Value: values[name]}); err != nil {
			return b.String(), err
		}
	}
	err := w.Finish(7)
	return strings.TrimPrefix(b.String(), heading("p/", 7)), err
}

func TestNestedSyntax(t *testing.T) {
	values := map[string]string{"db/port": "5432", "db/hosts/0": "a", "db/hosts/1": "no", "on/1": "x", "max-conns": "[]"}
	for format, want := range map[Format]string{
		Properties: "db.hosts.0=a\ndb.hosts.1=no\ndb.port=5432\nmax-conns=\non.1=x\n",
		Env:        "DB_HOSTS_0=a\nDB_HOSTS_1=no\nDB_PORT=5432\nMAX_CONNS='[]'\nON_1=x\n",
		TOML:       "max-conns = []\n\n[db]\nhosts = ['a', 'no']\nport = '5432'\n\n[on]\n1 = 'x'\n",
		"yaml":     "db:\n  hosts:\n    - \"a\"\n    - \"no\"\n  port: \"5432\"\nmax-conns: []\n\"on\":\n  \"1\": \"x\"\n",
	} {
		if got, err := exportNested(format, values); err != nil || got != want {
			t.Errorf("%s: got %v and\n%s\nwant\n%s", format, err, got, want)
		}
	}
}

func TestNestedRoundTripIsExact(t *testing.T) {
	fixSeed()
	part := rapid.SampledFrom([]string{"a", "0", "1", "2", "01", "no", "null", "<<", "a.b", "é", "a b", "a: b", "#", "'", "\n", "~"})
	name := rapid.Map(rapid.SliceOfN(part, 1, 4), func(path []string) string { return strings.Join(path, "/") })
	for _, format := range []Format{"json", "yaml", TOML} {
		rapid.Check(t, func(t *rapid.T) {
			want, got := map[string]string{}, map[string]string{}
			values := fittingSettings(TOML).Draw(t, "values")
			for _, value := range append(slices.Sorted(maps.Values(values)), "[]", "{}") {
				n := name.Draw(t, "name")
				if !slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(old string) bool {
					return strings.HasPrefix(old, n+"/") || strings.HasPrefix(n, old+"/")
				}) {
					want[n] = value
				}
			}
			text, err := exportNested(format, want)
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
			if !maps.Equal(got, want) {
				t.Fatalf("got %q, want %q from:\n%s", got, want, text)
			}
		})
	}
}

func TestUnfitNestedNamesAreRefused(t *testing.T) {
	for _, c := range []struct {
		format      Format
		names, want string
	}{
		{Env, "db/port db_port", "collides"}, {Env, "A a", "collides"}, {Env, "a-b a.b", "collides"},
		{Properties, "db.port db/port", "collides"}, {"yaml", "db db/port", "collides"}, {TOML, "a/b a/b-c a/b/c", "collides"},
		{Env, "0/a", "not the name of a variable"}, {Env, "é", "not the name of a variable"},
		{"json", "/a", "final slash"}, {"json", "a//b", "is empty"}, {"json", "a/", "is empty"}, {"json", "\xff", "binary"},
		{"json", strings.Repeat("a/", depthMax) + "a", "deeper"},
	} {
		values := map[string]string{}
		for name := range strings.FieldsSeq(c.names) {
			values[name] = ""
		}
		text, err := exportNested(c.format, values)
		if !errors.As(err, new(*UnfitError)) || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s, %q: got %q and %v, want a refusal with %q", c.format, c.names, text, err, c.want)
		}
	}
}
