package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

// escapeBytewise splits every character between writes.
func escapeBytewise(text string) string {
	var out strings.Builder
	e := &escaper{w: &out}
	for i := range len(text) {
		_, _ = e.Write([]byte{text[i]}) // a builder accepts every write
	}
	return out.String()
}

func TestEscaper(t *testing.T) {
	for text, want := range map[string]string{
		"a\tb\n\\ \"é\" 👩\u200d🔬 \ufffd": "a\tb\n\\ \"é\" 👩\u200d🔬 \ufffd",
		"\x1b[2J\a\r\x00\x7f\u009b":      `\x1b[2J\a\r\x00\u007f\u009b`,
		"\x9b\xe2\x82\n":                 `\x9b\xe2\x82` + "\n",
	} {
		if got := escapeBytewise(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestEscapedJSONKeepsItsMeaning(t *testing.T) {
	const value = "\x1b\\\x7f\u0085\u009bé"
	encoded, _ := json.Marshal(value) // a string has no error
	var got string
	if err := json.Unmarshal([]byte(escapeBytewise(string(encoded))), &got); err != nil || got != value {
		t.Errorf("got %q, %v", got, err)
	}
}
