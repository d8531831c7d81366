package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestNewReader(t *testing.T) {
	for content, want := range map[string]string{
		"":                              "",
		"a\r\n\xe9\x00\ufffd":           "a\r\n\xe9\x00\ufffd",
		"\ufeffa\xe9\ufeff":             "a\xe9\ufeff",
		"\xff\xfea\x00\x3d\xd8\x00\xde": "a😀",
		"\xfe\xff\x00a":                 "a",
	} {
		for _, source := range []io.Reader{strings.NewReader(content), iotest.OneByteReader(strings.NewReader(content))} {
			if text, err := io.ReadAll(NewReader(source)); err != nil || string(text) != want {
				t.Errorf("%q: %q, %v; want %q", content, text, err, want)
			}
		}
	}
}

func TestNewReaderStopsAtInvalidUTF16(t *testing.T) {
	for _, content := range []string{"\xff\xfea\x00b", "\xff\xfea\x00\x3d\xd8b\x00"} {
		if text, err := io.ReadAll(NewReader(strings.NewReader(content))); err == nil || string(text) != "a" {
			t.Errorf("%q: %q, %v", content, text, err)
		}
	}
}

// A user at a prompt types the second line only after the response to the first.
func TestNewReaderReturnsAnEmptyFirstLineAtOnce(t *testing.T) {
	source := strings.NewReader("\nab")
	n, err := NewReader(iotest.OneByteReader(source)).Read(make([]byte, 8))
	if n != 1 || err != nil || source.Len() != 2 {
		t.Errorf("read %d bytes (%v), and left %d", n, err, source.Len())
	}
}
