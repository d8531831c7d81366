package access

import (
	"io"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

func TestPasswordIsOneWholeLine(t *testing.T) {
	longest := strings.Repeat("x", passwordBytesMax)
	for _, c := range []struct{ input, password, rest string }{
		{"two words\nnext\n", "two words", "next\n"},
		{"\nnext", "", "next"},
		{"é\nnext", "é", "next"},
		{"\ufeffpw\r\nnext", "pw", "next"},
		{"\xff\xfe\x0a\x4ep\x00\r\x00\n\x00next", "上p", "next"},
		{"no newline", "no newline", ""},
		{longest + "\r\nnext", longest, "next"},
		{longest + "\rxxx", longest + "\rx", "xx"}, // still too long, and not cut to a valid password
	} {
		r := strings.NewReader(c.input)
		password, err := conn.ReadPassword(r, passwordBytesMax)
		if rest, _ := io.ReadAll(r); err != nil || [2]string{password, string(rest)} != [2]string{c.password, c.rest} {
			t.Errorf("%q: got %q before %q (%v), want %q before %q", c.input, password, rest, err, c.password, c.rest)
		}
	}
}

func TestPasswordInAnotherEncodingIsRefused(t *testing.T) {
	for _, input := range []string{"caf\xe9\n", "p\x00w\x00\n\x00", "\xff\xfe\x00\x00p\x00\x00\x00", "\xff\xfep\x00\x3d\xd8\n\x00"} {
		if password, err := conn.ReadPassword(strings.NewReader(input), passwordBytesMax); err == nil || !strings.Contains(err.Error(), "save it as UTF-8") {
			t.Errorf("%q: got %q, %v", input, password, err)
		}
	}
}
