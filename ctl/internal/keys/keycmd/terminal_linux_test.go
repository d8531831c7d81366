package keycmd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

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

// screen runs a command whose output is a terminal, and returns the lines up to the first one with the word "title".
func screen(t *testing.T, command, input string) string {
	display, terminal, err := testpty.Open()
	must(0, err)
	defer display.Close()
	ctx, cancel := context.WithCancel(t.Context())
	root := holdfast.Root()
	root.SetArgs(strings.Fields(command))
	root.SetIn(strings.NewReader(input))
	root.SetOut(terminal)
	root.SetErr(io.Discard)
	done := make(chan error)
	go func() {
		err := root.ExecuteContext(ctx)
		terminal.Close()
		done <- err
	}()
	var text string
	for lines := bufio.NewScanner(display); !strings.Contains(text, "title") && lines.Scan(); {
		text += lines.Text() + "\n"
	}
	cancel()
	commandErr := <-done
	if !strings.Contains(text, "title") {
		t.Errorf("%s: %v, after %q", command, commandErr, text)
	}
	return text
}

func TestTerminalGetsNoControlCodes(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	const codes = "\x1b]0;title\a\u009b2J\r."
	c := start(t)
	must(c.Put(t.Context(), "/v", codes))
	must(c.Put(t.Context(), "/k/"+codes, codes+"\x9b"))
	for _, command := range []string{
		"get /v", "get /v -o json", "get /v --print-value-only", "get /v -o fields", "get --prefix /k/", "get --prefix /k/ --keys-only",
		"watch --prefix /k/ --initial", "watch /v --revision 1 -o json", "txn", "ls /k/", "ls /k/ -o json", "del --prefix /k/ --dry-run",
		"kv export /v", "kv export /v -o yaml", "kv history /v", "kv diff /k/ --from 1", "kv diff /v --from 1 -o json",
	} {
		got := screen(t, command, "\nget /v\n\n\n")
		if !utf8.ValidString(got) || strings.ContainsAny(got, "\x1b\a\u009b\r") {
			t.Errorf("%s sends %q to a terminal", command, got)
		}
	}
	for name, got := range map[string]string{"--raw": screen(t, "get /v --raw", ""), "a pipe": holdfast.Expect(t, "get /v", 0)} {
		if got != codes+"\n" {
			t.Errorf("%s gets %q instead of the exact bytes", name, got)
		}
	}
}
