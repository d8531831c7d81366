package etcdctl

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"google.golang.org/protobuf/proto"
)

// The end-to-end tests compare accepted input with etcdctl.
var refusedTxns = map[string]string{
	// etcdctl sends another transaction than the input describes.
	"\nput k hello world\n\n\n":                   "line 2: put has more words",
	"\nput k \"open\n\n\n":                        "quote is not closed",
	"\nput 'k'v\n\n\n":                            "quote is not closed",
	"\nput k \"\xff\"\n\n\n":                      "binary data",
	"\ndel k\u00a0\n\n\n":                         "line 2 begins or ends with a special space",
	"\nput k v\u3000\r\n\n\n":                     "line 2 begins or ends with a special space",
	"\ndel a z\n\n\n":                             "add --range",
	"\nget k --rev 010\n\n\n":                     "leading zeros",
	"\nget k --rev=-1\n\n\n":                      "without a sign",
	"\nget a b c\n\n\n":                           "has 3 keys",
	"\nget k --print-value-only\n\n\n":            "unknown flag",
	"\n\nput a 1\n\nput b 2\n\n":                  "line 5 follows",
	"\nput a 1\n\n\nput b 2":                      "line 5 follows",
	`mod("a") = "1" && c("b") = "0"` + "\n\n\n\n": "line 1: not a comparison",

	// etcdctl fails or crashes.
	"\nput k\n\n\n":                           "put has no value",
	`mod("a") >= "1"` + "\n\n\n\n":            "unknown operator",
	`mod("a") = "x"` + "\n\n\n\n":             "decimal number",
	`age("a") = "1"` + "\n\n\n\n":             "unknown target",
	`lease("a") = "x"` + "\n\n\n\n":           "not a lease ID",
	"put k v\n\n\n\n":                         "begin with an empty line",
	"\nput k -5\n\n\n":                        `put "--" before`,
	"\nput k -hello\n\n\n":                    "unknown flag: -h",
	"\nput --help\n\n\n":                      `put "--" before`,
	"\nput k \"\\q\"\n\n\n":                   "unknown escape",
	"\nput k v --ignore-value\n\n\n":          "pass only KEY",
	"\ndel k --prefix --from-key\n\n":         "only one of them",
	"\n\x00p\x00u\x00t\x00\n\x00\n\x00\n\x00": "line 2 has a NUL byte",
	"\xff\xfe\n\x00\x3d\xd8\n\x00":            "line 2: the text starts in UTF-16",
	"\rput k v\r\r\r":                         "end with CR alone",
	"\ndelete k\n\n\n":                        "get, put or del",
	"\nput k v\n\n":                           "after 2 of 3",
	"":                                        "after 0 of 3",
}

func TestTxnAsWindowsSavesIt(t *testing.T) {
	const text = "mod(\"é\") = \"0\"\r\n\r\nput é 上\r\n\r\n\r\n"
	want, err := ReadTxn(strings.NewReader(strings.ReplaceAll(text, "\r", "")), nil)
	if err != nil {
		t.Fatal(err)
	}
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	for _, input := range []string{text, "\ufeff" + text, utf16} {
		if got, err := ReadTxn(strings.NewReader(input), nil); err != nil || !proto.Equal(got, want) {
			t.Errorf("%q: got %v, %v", input, got, err)
		}
	}
}

func TestAmbiguousTxnIsRefused(t *testing.T) {
	for input, want := range refusedTxns {
		if _, err := ReadTxn(strings.NewReader(input), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", input, err, want)
		}
	}
}

// Any bytes survive in quotes, and no input that is cut off gives another transaction than the whole input.
func FuzzReadTxn(f *testing.F) {
	for input := range refusedTxns {
		f.Add(input, uint(len(input)/2))
	}
	f.Add("val(`a`) != \"\\x00\"\r\n\nput 'a b' {\"c\":1} --lease=1f\nget '' --prefix --order descend\n\ndel a b --range\n\n\n", uint(70))
	f.Fuzz(func(t *testing.T, text string, cut uint) {
		quoted, err := ReadTxn(strings.NewReader(fmt.Sprintf("value(%q) = %[1]q\n\nput -- %[1]q %[1]q\n\n\n", text)), nil)
		if err != nil {
			t.Fatal(err)
		}
		put := quoted.Success[0].GetRequestPut()
		for _, got := range [][]byte{quoted.Compare[0].Key, quoted.Compare[0].GetValue(), put.Key, put.Value} {
			if string(got) != text {
				t.Errorf("%q became %q", text, got)
			}
		}
		whole, err := ReadTxn(strings.NewReader(text), nil)
		if err != nil {
			return
		}
		lines := 0
		for line := range strings.Lines(text) {
			lines += min(1, len(strings.TrimSpace(line)))
		}
		if items := len(whole.Compare) + len(whole.Success) + len(whole.Failure); items != lines {
			t.Errorf("%d lines gave %d items", lines, items)
		}
		part, err := ReadTxn(strings.NewReader(text[:cut%uint(len(text))]), nil)
		if err == nil && !proto.Equal(part, whole) {
			t.Errorf("the start of the input gives %v, and the whole input %v", part, whole)
		}
	})
}

func TestLongTxnIsRefusedEarly(t *testing.T) {
	for _, line := range []string{"put k v\n", "invalid\n", "\n"} {
		input := strings.NewReader("\n" + strings.Repeat(line, 2*txnLinesMax))
		if _, err := ReadTxn(input, nil); err == nil || input.Len() == 0 {
			t.Errorf("%q: got %v, with %d bytes left", line, err, input.Len())
		}
	}
}
