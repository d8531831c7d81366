package serve

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// TestPrefixedLines: lines of several processes are not mixed, and JSON becomes readable.
func TestPrefixedLines(t *testing.T) {
	var out bytes.Buffer
	lines := &lineWriter{w: &out}
	one, two := lines.prefixed(0, "n1"), lines.prefixed(1, "n2")
	for _, part := range []struct {
		w    io.Writer
		text string
	}{
		{one, `{"level":"info","ts":"x","caller":"y","msg":"hel`}, {two, "plain\npart"}, {one, `lo","term":3,"a":"b"}` + "\n"}, {two, "ial\n"},
	} {
		if _, err := part.w.Write([]byte(part.text)); err != nil {
			t.Fatal(err)
		}
	}
	want := "n2 │ plain\nn1 │ info  hello a=b term=3\nn2 │ partial\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	if cli.WantColor(&out) || cli.WantColor(os.Stdin) && os.Getenv("NO_COLOR") != "" {
		t.Error("color without a terminal")
	}
}

func TestHeldLines(t *testing.T) {
	const records = `{"level":"info","msg":"starting"}
{"level":"warn","msg":"peer is unreachable"}
{"level":"warn","msg":"slow disk"}
no record
`
	for want, keep := range map[string]func(string) bool{
		"n1 │ warn  slow disk\nn1 │ no record\n":                                                      isWarning,
		"n1 │ info  starting\nn1 │ warn  peer is unreachable\nn1 │ warn  slow disk\nn1 │ no record\n": everyLine,
	} {
		var out strings.Builder
		lines := &lineWriter{w: &out, holding: true}
		member := lines.prefixed(0, "n1")
		_, _ = member.Write([]byte(records))
		if out.Len() > 0 {
			t.Errorf("printed before the release:\n%s", &out)
		}
		lines.release(keep)
		_, _ = member.Write([]byte(`{"level":"info","msg":"later"}` + "\n"))
		if want += "n1 │ info  later\n"; out.String() != want {
			t.Errorf("got\n%swant\n%s", &out, want)
		}
	}
}
