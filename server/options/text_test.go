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

// TestFilesAsPeopleSaveThem: a byte-order mark and the kind of line ends change no value.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	plain := "name: a\nclient-transport-security:\n  cert-file: x\n  key-file: ü\n"
	for name, file := range map[string]string{
		"as it was":                      plain,
		"byte-order mark":                "\ufeff" + plain,
		"UTF-16 of Windows":              inUTF16("\ufeff"+plain, binary.LittleEndian),
		"UTF-16, big-endian":             inUTF16("\ufeff"+plain, binary.BigEndian),
		"CRLF":                           strings.ReplaceAll(plain, "\n", "\r\n"),
		"CR":                             strings.ReplaceAll(plain, "\n", "\r"),
		"odd characters in comments":     "# “a”\u00a0\n" + strings.Replace(plain, "name: a", "name: a # ‘b’\u00a0", 1) + "## c:\u3000\n",
		"tab after the colon":            strings.ReplaceAll(plain, ": ", ":\t"),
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
		"name: a\nclient-transport-security:\n\tcert-file: x\n  key-file: y": "line 3: the line is indented with a tab",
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

// TestLookalikesAreRefused: most of these files are valid YAML, with another meaning than their authors see.
func TestLookalikesAreRefused(t *testing.T) {
	for file, want := range map[string]string{
		"name: a\ndata-dir: “/x”":                    "line 2, column 11: U+201C '“' is a typographic quotation mark",
		"data-dir: „/x # y“ # z":                     "line 1, column 11: U+201E",
		"data-dir: «/x»":                             "line 1, column 11: U+00AB",
		"data-dir: “/x\"":                            "line 1, column 11: U+201C",
		"'data-dir' :\t‘/x’ ":                        "line 1, column 14: U+2018",
		"log-outputs: [“stderr”]":                    "line 1, column 15: U+201C",
		"log-outputs:\n- “stderr”":                   "line 2, column 3: U+201C",
		"{“name”: “a”}":                              "line 1, column 2: U+201C",
		"discovery-password: “secret”":               "line 1, column 21: U+201C",
		"name: a\n\ufeffdata-dir: /x":                "line 2, column 1: U+FEFF is an invisible character, which YAML reads as text: remove it",
		"data-dir:\u00a0/x":                          "line 1, column 10: U+00A0 is a special space",
		"data-dir: \u3000/x":                         "line 1, column 11: U+3000",
		"data-dir\u202f: /x":                         "line 1, column 9: U+202F",
		"data-dir: /é#x\u200b ":                      "line 1, column 15: U+200B",
		"data-dir: \"/x # y\"\u00a0":                 "line 1, column 19: U+00A0",
		"data-dir: /x\n \u00a0\nname: a":             "line 2, column 2: U+00A0",
		"data-dir: /x\n\u00a0# y":                    "line 2, column 1: U+00A0",
		"data-dir: >-\n\u2028\n  /x":                 "line 2, column 1: U+2028 is an invisible line break",
		"name: a\n\f\n":                              "line 2, column 1: U+000C is a control character",
		"data-dir: >-\n  /x\n  # y":                  "line 3: the comment or blank line would be a part of the value that begins in line 1",
		"data-dir: |-\n  /x\n   \nname: a":           "line 3: the comment or blank line",
		"\n```yaml\nname: a\n```":                    "line 2: a code fence is not part of the file",
		"\tname: a":                                  "line 1: the line is indented with a tab",
		"name: a\n\t\ndata-dir: x":                   "line 2: the line is indented with a tab",
		"name: 'a'\n\n\t# b\ndata-dir: x":            "line 3: the line is indented with a tab",
		"client-transport-security:\n\tcert-file: x": "line 2: the line is indented with a tab",
		"name: a\n# caf\xe9":                         "line 2: the text is not UTF-8",
		inUTF16("name: a", binary.LittleEndian):      "line 1: the text has a NUL byte",
	} {
		_, err := parse(t, "", "", file)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}

func TestOddCharactersInsideValues(t *testing.T) {
	for value, want := range map[string]string{
		`"“/x”"`:                  "“/x”",
		"'\u00a0/x\u00a0'":        "\u00a0/x\u00a0",
		"/my\u00a0data/é":         "/my\u00a0data/é",
		"/l’état/“x”":             "/l’état/“x”",
		"«a»/x":                   "«a»/x",
		"'/x' # it's\u00a0":       "/x",
		">-\n  /x\n  \n # y\n# z": "/x",
	} {
		s, err := parse(t, "", "", "data-dir: "+value+"\n")
		if err != nil {
			t.Errorf("%q: %v", value, err)
		} else if s.Config.DataDir != want {
			t.Errorf("%q: got %q, want %q", value, s.Config.DataDir, want)
		}
	}
}
