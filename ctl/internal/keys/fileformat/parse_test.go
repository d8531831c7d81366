package fileformat

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

func parse(text string) (*File, error) { return Parse([]byte(text), Options{Separator: "/"}) }

// saved returns text as Windows programs save it.
func saved(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	var le, be []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + crlf)) {
		le, be = binary.LittleEndian.AppendUint16(le, unit), binary.BigEndian.AppendUint16(be, unit)
	}
	return map[string]string{"plain": text, "CRLF": crlf, "BOM": "\ufeff" + text, "UTF-16LE": string(le), "UTF-16BE": string(be)}
}

var goodFiles = []struct{ text, want string }{
	{"a: 010\nb: no\nc: 1.10\nd: ~\ne:\nf: 2026-01-02\n0x1F: 1e3\ng: 'é😀'\n", `a=010 b=no c=1.10 d=~ e="" f=2026-01-02 0x1F=1e3 g=é😀`},
	{"db:\n  hosts: [a, b]\n  none: []\n  text: |\n    x\n    y\n", `db/hosts/0=a db/hosts/1=b db/none=[] db/text="x\ny\n"`},
	{"---\nbase: &b {x: 1, y: 2}\nprod:\n  <<: *b\n  y: 3\n---\n", "base/x=1 base/y=2 prod/y=3 prod/x=1"},
	{"// note\n{\"a\": \"http://x/*y*/\", /* \"b\": 1,\n é */ \"c\": [1,],\n  //\"d\": 2\n}", "a=http://x/*y*/ c/0=1"},
	{"a: !!binary /wA=\n", `a="\xff\x00"`},
	{"{\n\t\"a\": {\"n\": 1.0, \"big\": 12345678901234567890123, \"z\": null},\n\t\"<<\": \"\\/\\ud83d\\ude00\\ufffd\"\n}", "a/n=1.0 a/big=12345678901234567890123 a/z=null <<=/😀\ufffd"},
	{`{"header":{"cluster_id":14841639068965178418,"revision":4},"kvs":[{"key":"YQ==","mod_revision":2,"value":"/w=="},{"key":"Yg==","lease":7587}],"count":2}`, `a="\xff" b=""@7587`},
	{`[{"key":"app/","flags":0,"value":""},{"key":"app/a","flags":42,"value":"MQ=="}]`, `app/="" app/a=1`},
	{"header: {title: x}\nkeys: y\n", "header/title=x keys=y"},
	{"header:\n  cluster_id: prod\ndb:\n  host: x\n", "header/cluster_id=prod db/host=x"},
	{"header: {revision: 2}\nkvs: [a]\n", "header/revision=2 kvs/0=a"},
	{"a: \"x\\/y\\\\/\"\nb: 'x\\/'\nc: x \"\\/\"\nd: |\n  \"\\/\"\n", `a=x/y\/ b=x\/ c=x "\/" d="\"\\/\"\n"`},
	{"\t\na: 1\n\t\nb: |\n  x\n  \t\n\t\n  y\nc:\n \t\n\t# note\n  d: 2\n", `a=1 b="x\n\t\n\ny\n" c/d=2`},
	{"!!com.example.Config\na: !!str 1\n", "a=1"},
	{"holdfast_export: 1\nprefix: p/\nkeys:\n- {key: p/a, value: 010, lease: ff}\nrevision: 2\n", "p/a=010@255"},
}

func listed(f *File) string {
	var list []string
	for _, e := range f.Entries {
		list = append(list, e.Key+"="+changeset.Text(e.Value)+strings.TrimSuffix(fmt.Sprint("@", e.Lease), "@0"))
	}
	return strings.Join(list, " ")
}

func TestFormats(t *testing.T) {
	for _, c := range goodFiles {
		for how, text := range saved(c.text) {
			f, err := parse(text)
			if err != nil {
				t.Errorf("%q, %s: %v", c.text, how, err)
				continue
			}
			if got := listed(f); got != c.want || len(f.Warnings) > 0 {
				t.Errorf("%q, %s:\n got %s %v\nwant %s", c.text, how, got, f.Warnings, c.want)
			}
		}
	}
}

const exportHead = "holdfast_export: 1\nprefix: p/\nkeys:\n"

var badFiles = []struct{ text, want string }{
	{"", "has no keys"},
	{"# nothing\n", "has no keys"},
	{"{}", "has no keys"},
	{"a=1\nb=2\n", "line 1, column 1: expected a mapping"},
	{"a: {x: 1}\nb: 2\na: {y: 1}\n", "line 3, column 1: duplicate key a, first defined at line 1, column 1"},
	{"a/b: 1\na:\n  b: 2\n", "line 3, column 3: duplicate key a/b, first defined at line 1"},
	{"{\"é\": 1,\n \"b\": 2, \"é\": 3}", "line 2, column 10: duplicate key é, first defined at line 1, column 2"},
	{"a:\n  b: 1\n  c: 2\n  d: 3\n e: 4\nf: 5\n", "line 5: invalid YAML"},
	{"a:\n\tb: 1\n", "line 2: invalid YAML: the line is indented with a tab"},
	{"db:\n  host:\u00a0x\n", "line 2, column 3: a no-break space"},
	{"db:\n  host:\u00a0x\n  port: 1\n", "line 2: a no-break space"},
	{"db:\n\u00a0\u00a0host: x\n", "line 2, column 1: a no-break space"},
	{"```yaml\na: 1\n```\n", "line 1, column 1: the text is in a Markdown code fence"},
	{"a: 1\nb: *missing\n", "line 2: invalid YAML: unknown anchor"},
	{"a: 1\n---\nb: 2\n", "has 2 documents: 1 (line 1), 2 (line 3)"},
	{"a: 1\n---\nspring:\n  config.activate: {on-profile: dev}\n", "2 (line 3, profile dev)"},
	{"password: !!x9Tq\n", "line 1, column 11: unknown YAML tag !!x9Tq"},
	{"password: !!map x\n", "unknown YAML tag"},
	{"host:db1\nport:1\n", "line 1, column 1: expected a mapping of names to values, as in name: value; write a plain colon"},
	{"db:\n  host：db1\n  port: 1\n", "line 2: invalid YAML: write a plain colon"},
	{"a: 1\nhost:db1\nb: 2\n", "line 2: invalid YAML: write a plain colon"},
	{"a: |\n  x\n\t# y\n", "line 3: invalid YAML: the line is indented with a tab"},
	{"[server]\nport = 1\n", "pass --format env, properties or toml"},
	{`{"header":{"cluster_id":1,"member_id":2,"revision":1,"raft_term":2}}`, "has no keys"},
	{"a: !secret x\n", "line 1, column 4: unknown YAML tag !secret"},
	{"a: 1\nb: caf\xe9\n", "line 2, column 7: the text is not UTF-8"},
	{"a: \x1b[2J\n", "line 1, column 4: control character U+001B"},
	{"a: 'x\u0085y'\n", "line 1, column 6: ambiguous line break"},
	{"'': 1\n", "line 1, column 1: the key is empty"},
	{"{/* one\ntwo */ \"a\": 1,,\n}", "line 3, column 1: invalid JSON"},
	{"{\"a\": 1} /* open", "line 1, column 10: invalid JSON: '/' starts no complete comment"},
	{"{\n# note\n}", "line 2, column 1: invalid JSON: '#' starts no complete comment"},
	{"{\"a\": \u201cx\u201d}", "line 1, column 7: invalid JSON: unexpected character '\u201c' (U+201C)"},
	{"{\"a\": 1", "ends too early"},
	{"{\"a\": 1}\n{\"b\": 2}", "line 2, column 1: invalid JSON"},
	{`{"a": "\ud83d"}`, "line 1, column 7: the string has half of a surrogate pair"},
	{"[1, 2]", "not the output of consul kv export"},
	{`[{"key": "a", "value": "text"}]`, "the field flags is missing: add it. A list is read as Consul's export"},
	{`[{"key": "a", "flags": 0, "value": "a b"}]`, "line 1, column 36: a b is not valid base64"},
	{`{"header":{"cluster_id":1},"kvs":[{"key":"YQ=="}]}`, "--keys-only"},
	{exportHead + "- {key: p/a, value: x}\n", "truncated"},
	{exportHead + "- {key: q, value: x}\nrevision: 2\n", "line 4, column 3: key q is outside"},
	{exportHead + "- {key: p/a, valeu: x}\nrevision: 2\n", "line 4, column 14: unknown field valeu"},
	{exportHead + "- {key: p/a, value: {x: 1}}\nrevision: 2\n", "line 4, column 21: found a list or mapping"},
	{"holdfast_export: 2\n", "reads only format version 1"},
	{"a: &a [*a]\n", "deeper than 64 levels"},
	{"a: &a {<<: *a}\n", "deeper than 64 levels"},
}

// bomb returns 30 levels of anchors, each of which refers to the level below nine times.
func bomb(leaf, format string) string {
	text := "l0: &l0 " + leaf + "\n"
	for i := 1; i < 30; i++ {
		text += fmt.Sprintf("l%d: &l%[1]d "+format+"\n", i, strings.Repeat(fmt.Sprintf("*l%d,", i-1), 9))
	}
	return text
}

func TestFaultsHaveAPlaceAndACause(t *testing.T) {
	large := []struct{ text, want string }{
		{bomb("x", "[%s]"), "more than 250000 keys"},
		{bomb(strings.Repeat("x", 10_000), "[%s]"), "more than 32 MiB"},
		{bomb("{a: 1}", "{<<: [%s]}"), "names and values"},
		{strings.Repeat("[", 100) + strings.Repeat("]", 100), "deeper than 64 levels"},
		{strings.Repeat("[", 100_000), "deeper than 64 levels"},
		{"a: " + strings.Repeat("[", 100_000), "deeper than 64 levels"},
		{strings.Repeat(" ", BytesMax+1), "exceeds the limit of 32 MiB"},
	}
	for _, c := range append(large, badFiles...) {
		if _, err := parse(c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// FuzzParse checks that an error is safe for a terminal, and that accepted keys survive an export.
func FuzzParse(f *testing.F) {
	for _, c := range append(goodFiles, badFiles...) {
		f.Add("", c.text)
	}
	for _, c := range append(goodSettings, badSettings...) {
		f.Add(c.name, c.text)
	}
	f.Fuzz(func(t *testing.T, name, text string) {
		file, err := Parse([]byte(text), Options{Name: name, Separator: "/"})
		if err == nil {
			if warnings := fmt.Sprint(file.Warnings); !changeset.Printable(warnings) {
				t.Errorf("unsafe warnings %q", warnings)
			}
			checkRoundTrip(t, file.Prefix, file.Entries)
		} else if !changeset.Printable(err.Error()) {
			t.Errorf("unsafe message %q", err)
		}
	})
}
