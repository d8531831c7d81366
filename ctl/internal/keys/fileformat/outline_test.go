package fileformat

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestTooManyValuesAreRefusedBeforeParsing(t *testing.T) {
	const n = 2 * KeysMax
	list := "[" + strings.Repeat("1,", n) + "1]"
	for _, c := range []struct{ name, text string }{
		{"a.json", list},
		{"a.json", `{"a":[` + strings.Repeat(`{"b":1,"c":[]},`, n/2) + "1]}"},
		{"a.yaml", "a: " + list},
		{"a.yaml", "a:\n" + strings.Repeat("- 1\n", n)},
		{"a.yaml", strings.Repeat("a:\n", n)},
		{"a.toml", "a = " + list},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Parse([]byte(c.text), Options{Name: c.name})
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !strings.Contains(fmt.Sprint(err), tooManyValues) || used > 10*uint64(len(c.text)) {
			t.Errorf("%.20q: got %v after allocating %d bytes for %d", c.text, err, used, len(c.text))
		}
	}
}

func TestTextInsideAValueIsNotCounted(t *testing.T) {
	items := strings.Repeat(" - [1,1]\n", KeysMax)
	for _, c := range []namedFile{
		{"a.yaml", "a: |\n" + items, ""}, {"a.yaml", "a: '\n" + items + " '", ""}, {"a.yaml", "a: x\n" + items, ""}, {"a.toml", "a = '''\n" + items + "'''", ""},
	} {
		if _, err := c.parse(c.text); err != nil {
			t.Errorf("%.20q: %v", c.text, err)
		}
	}
}

// flattened returns the scalars of trees, and their number of leaves.
func flattened(nodes []*yaml.Node) (scalars string, leaves int) {
	for _, n := range nodes {
		inner, count := flattened(n.Content)
		scalars, leaves = scalars+fmt.Sprintf("(%q%s)", n.Value, inner), leaves+max(count, 1)
	}
	return scalars, leaves
}

// FuzzOutline checks the scanner against the parser: for accepted YAML, the cuts change no value, and the count of
// leaves is not too high.
func FuzzOutline(f *testing.F) {
	for _, c := range append(goodFiles, badFiles...) {
		f.Add(c.text)
	}
	f.Add("a:\n- b: |\n    \"\\/\n    \t\n  c: x\n    \"\\/\n- &x 'it''s \"\\/'\n- [a \"\\/, {b: c}]\n")
	f.Fuzz(func(t *testing.T, text string) {
		documents, err := yamlDocuments(text)
		if err != nil || len(documents) != 1 || documents[0].Kind != yaml.MappingNode || checkCharacters(text, false) != nil || strings.ContainsAny(text, "\u0085\u2028\u2029\ufeff") {
			return
		}
		o, err := scanOutline(text)
		if err != nil {
			t.Fatal(err)
		}
		repaired, err := yamlDocuments(o.repaired())
		want, leaves := flattened(documents)
		if got, _ := flattened(repaired); got != want || o.leaves > leaves {
			t.Errorf("%q: got %s, %v and %d leaves, want %s and at most %d", text, got, err, o.leaves, want, leaves)
		}
	})
}
