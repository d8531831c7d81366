package keycmd

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/testpty"
)

// paste makes a terminal standard input, and types text there, followed by Ctrl-D.
func paste(t *testing.T, text string) {
	keyboard, terminal, err := testpty.Open()
	must(0, err)
	before := os.Stdin
	os.Stdin = terminal
	t.Cleanup(func() {
		os.Stdin = before
		terminal.Close()
		keyboard.Close()
	})
	go io.Copy(io.Discard, keyboard) // the echo
	go io.WriteString(keyboard, text+"\x04")
}

func TestLineThatTheTerminalCutsIsRefused(t *testing.T) {
	c := start(t)
	for command, input := range map[string]string{
		"txn":                                   "\nput K %s\n\n\n",
		"put K -":                               "%s\n",
		"kv import - --whole K":                 "%s\n",
		"kv import - --format env --prefix /p/": "K=%s\n",
	} {
		paste(t, fmt.Sprintf(input, strings.Repeat("x", 5000)))
		holdfast.Expect(t, command, cli.ExitData, "terminal's limit", "< FILE")
	}
	if keys := must(c.Get(t.Context(), "", clientv3.WithPrefix())).Count; keys != 0 {
		t.Errorf("%d keys were written", keys)
	}

	longest := strings.Repeat(strings.Repeat("x", 4094)+"\n", 2)
	paste(t, longest)
	holdfast.Expect(t, "put K -", 0)
	if got := string(must(c.Get(t.Context(), "K")).Kvs[0].Value); got != longest {
		t.Errorf("%d bytes were stored as %d bytes", len(longest), len(got))
	}
}

func TestInvalidTxnLeavesNothingForTheShell(t *testing.T) {
	start(t)
	paste(t, "\nput a b c\nput t3 x\ntouch ran\n\n\n")
	holdfast.Expect(t, "txn", cli.ExitData, "line 2: put has more words")
	if rest := must(io.ReadAll(os.Stdin)); len(rest) > 0 {
		t.Errorf("the shell would read %q", rest)
	}
}
