package console

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
)

var awkward = []string{"", "plain", "a\r\nb\r\n", "a\r\nb\n", "a\rb", "\r\r\n", "\x00\xff\xfe", `c:\x41\\`, "\\\x01", "\ufeff{}", "a\u202eb", "é\xc3", "\ufffd", "\x1b[2J", "<b>&amp;"}

// FuzzText checks that keys and values survive JSON and a text area, and that an insertion changes no other byte.
func FuzzText(f *testing.F) {
	for _, raw := range awkward {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		var back struct {
			Key   key
			Value value
		}
		wire, err := json.Marshal(fields{"Key": key(raw), "Value": valueOf([]byte(raw))})
		must(t, err)
		must(t, json.Unmarshal(wire, &back))
		if string(back.Key) != raw || strings.ContainsFunc(back.Key.String(), func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("the key %q became %q, shown as %s", raw, string(back.Key), back.Key)
		}
		back.Value.Text = "<" + strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(back.Value.Text) + ">"
		if data, err := back.Value.bytes(); err != nil || string(data) != "<"+raw+">" {
			t.Errorf("the value %q became %q (%v)", raw, data, err)
		}
		_, _ = unescape(raw) // must not panic
		checkSyntax("json", []byte(raw))
		checkSyntax("yaml", []byte(raw))
		checkSyntax("toml", []byte(raw))
		guessSyntax("k", []byte(raw))
	})
}

func TestBadEscapes(t *testing.T) {
	for _, text := range []string{`\`, `a\n`, `\x4`, `\xzz`, `\x+1`} {
		if raw, err := unescape(text); err == nil {
			t.Errorf("%s was read as %q", text, raw)
		}
	}
}

func TestYAMLErrorLines(t *testing.T) {
	for _, text := range []string{ // the line with the error has the comment
		"a: b: c #!\n",
		"a: 1\nb: 2\n- c #!\nd: 3\n",
		"a:\n  b: 1\n  c: 2\n d: 3 #!\ne: 4\n",
		"x: 0\na:\n  - 1\n  - 2\n  b: 3 #!\ne: 4\n",
		"a: 1\nb: [1, 2 #!\nc: 3\n",
		"a: [1,\n  2]\nb: {c: 1,\n  d: 2,\n  e: ]} #!\nf: 1\n",
		"a: \"open #!\nb: 2\nc: 3\n",
		"a: [1,\n  2]\nb: [3, #!\n",
		"a: 1\nb #!\nc: 3\n",
		"a:\n  b: [1]\n\tc: 2 #!\nd: 3\n",
		"a: 1\nb: *unknown #!\nc: 3\n",
		"a: 1\nb: \x01 #!\nc: 3\n",
		"a: 1\n---\nb: 1\nc: 2\n- d #!",
		"\ufeff# note\r\na: 1\r\n- b #!\r\nc: 2\r\n",
	} {
		want := 1 + strings.Count(text[:strings.Index(text, "#!")], "\n")
		if bad := checkSyntax("yaml", []byte(text)); bad == nil || bad.Line != want || strings.Contains(bad.Text, "line ") {
			t.Errorf("%q: got %+v, want line %d", text, bad, want)
		}
	}
}

func TestSyntax(t *testing.T) {
	for _, c := range []struct {
		key, text, guess, syntax string
		line                     int // of the error, or 0
	}{
		{"k", `{"a": 1}`, "json", "json", 0},
		{"k", "{\n\"a\": 1,\n}", "json", "json", 3},
		{"k.json", "", "json", "json", 1},
		{"k.toml", "title = \"unclosed\n[db\n", "toml", "toml", 1},
		{"k.toml", "a = 1\r\na = 2\r\n", "toml", "toml", 2},
		{"k.toml", "", "toml", "toml", 0},
		{"k", "[db]\r\nhost = \"a\"\r\n", "toml", "toml", 0},
		{"k", "[db]\nport=1\n", "", "toml", 0},
		{"k", "host: db", "", "yaml", 0},
		{"k", "a: 1\r\nb: 2\r\n", "yaml", "yaml", 0},
		{"k.yml", "a: 1\n---\nb:\n  c: 1\n  c: 2\n", "yaml", "yaml", 5},
		{"k", "a: 1\nb: c: d\n", "", "yaml", 2},
		{"k.yml", "a: \"x\\/y\"\r\n\t\r\nb: 1\r\n", "yaml", "yaml", 0},
		{"k.yml", "a: \"x\\/y\"\n\t\nb: c: d\n", "yaml", "yaml", 3},
		{"k", "two\nlines", "", "", 0},
	} {
		bad := checkSyntax(c.syntax, []byte(c.text))
		if guess := guessSyntax(key(c.key), []byte(c.text)); guess != c.guess || (bad == nil) != (c.line == 0) || bad != nil && bad.Line != c.line {
			t.Errorf("%q: guessed %q, error %+v", c.text, guess, bad)
		}
	}
}

func TestSyntaxWarning(t *testing.T) {
	const unspaced = "a: 1\n---\ndb:\n  user:u\n  pool:5"
	if w := syntaxWarning("yaml", []byte(unspaced)); w == nil || w.Line != 4 || !strings.HasPrefix(w.Text, "user is read as a part of other text") {
		t.Errorf("got %+v", w)
	}
	for text, syntax := range map[string]string{unspaced: "", "db:\r\n  user: u\r\n": "yaml", "on": "yaml", "": "yaml"} {
		if w := syntaxWarning(syntax, []byte(text)); w != nil {
			t.Errorf("%q: got %+v", text, w)
		}
	}
}
