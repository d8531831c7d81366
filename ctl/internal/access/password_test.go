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
