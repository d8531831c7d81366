package options

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// TestFilesAsPeopleSaveThem: what editors, web pages and chats make of a file is
// read as the file that it was.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	plain := "name: a\nclient-transport-security:\n  cert-file: x\n  key-file: ü\n"
	for name, file := range map[string]string{
		"as it was":                      plain,
		"byte-order mark":                "\ufeff" + plain,
		"UTF-16 of Windows":              inUTF16("\ufeff"+plain, binary.LittleEndian),
		"UTF-16, big-endian":             inUTF16("\ufeff"+plain, binary.BigEndian),
		"CRLF":                           strings.ReplaceAll(plain, "\n", "\r\n"),
		"CR":                             strings.ReplaceAll(plain, "\n", "\r"),
		"no-break spaces":                strings.ReplaceAll(plain, " ", "\u00a0"),
		"no-break space at the end":      strings.Replace(plain, "name: a", "name: a\u00a0", 1),
		"ideographic spaces":             strings.ReplaceAll(plain, ": ", ":\u3000"),
		"code fence":                     "\n```yaml\n" + plain + "```\n\n",
		"typographic quotation marks":    strings.Replace(plain, "name: a", "name: “a” # a name", 1),
		"tabs":                           strings.ReplaceAll(plain, "  ", "\t"),
		"tab after the colon":            strings.ReplaceAll(plain, ": ", ":\t"),
		"tab in an empty line":           strings.Replace(plain, "  key", "\t\n\t# x\n  key", 1),
		"indented as a whole":            "  " + strings.TrimSuffix(strings.ReplaceAll(plain, "\n", "\n  "), "  "),
		"begin and end of a document":    "---\n" + plain + "...\n",
		"JSON indented with tabs":        "{\n\t\"name\": \"a\",\n\t\"client-transport-security\": {\n\t\t\"cert-file\": \"x\", \"key-file\": \"ü\"\n\t}\n}",
		"no line end after the last key": strings.TrimSuffix(plain, "\n"),
	} {
		s, err := parse(t, "", "", file)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if c := s.Config; c.Name != "a" || c.ClientTLS.CertFile != "x" || c.ClientTLS.KeyFile != "ü" || len(c.Warnings) > 0 {
			t.Errorf("%s: name %q, TLS %+v, warnings %q", name, c.Name, c.ClientTLS, c.Warnings)
		}
	}
}

// TestFileErrorsNameCauseAndLine: where a file can't be taken, the message says which
// line is to be changed, and how.
func TestFileErrorsNameCauseAndLine(t *testing.T) {
	for file, want := range map[string]string{
		"name: a\ndata-dir: caf\xe9\n":                                       "line 2: the text is not UTF-8",
		"name: a\nclient-transport-security:\n\tcert-file: x\n  key-file: y": `line 3: tabs and spaces are mixed in the indentation: use spaces: "cert-file: x"`,
		"name: a\nEOF":                           `line 2: could not find expected ':': "EOF"`,
		"name: a\ndata-dir:/x\nwal-dir: x":       `line 2: a space is missing after the colon: "data-dir:/x"`,
		"name:a":                                 "line 1: a space is missing after the colon",
		"# x\nETCD_NAME=a\nETCD_DATA_DIR=\"/x\"": "line 2: this is a list of environment variables, not a configuration file",
		"name: {{ hostname }}":                   "line 1: a template placeholder was not substituted",
		"data-dir: x\nname: \"a\nwal-dir: x":     "line 2: the quotation mark is not closed",
		"name = a":                               `line 1: write "key: value", with a colon`,
		"--name=a":                               `line 1: this is a flag; in a file, write "key: value"`,
		"name: a\n\n  data-dir: x":               "line 3: indented more than line 1",
		"  name: a\ndata-dir: x":                 "line 2: indented less than the first setting, so the line would be ignored",
		"name: a\n---\ndata-dir: x":              "line 3: settings after line 2",
		"name: a\nname: b":                       `line 2: key "name" already set in map`,
		"data-dir: x\nname: @a":                  "line 2: the value must be quoted",
		"name: a: b":                             "line 1: the value must be quoted",
		"username: root: p":                      `a colon and a space: "username:…"`,
		"--discovery-password p":                 `"key: value": "--discovery-password …"`,
		"name：a":                                 `line 1: write the colon as ":"`,
		"\"discovery-password\": p: q":           "line 1: mapping values are not allowed in this context: \"\\\"discovery-password\\\":…\"",
		"\xff\xfen\x00a":                         "line 1: the text starts in UTF-16 but has an invalid character",
	} {
		_, err := parse(t, "", "", file)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}
