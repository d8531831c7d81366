package conn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// The next line of standard input has two meanings. A runbook for etcdctl pipes the password into the command, whereas
// a "while read" loop has its next item there, and expects a prompt. Only the cluster can tell the two apart.

// inputMayBelongToCaller reports whether a user could answer a prompt, and the calling process may read standard input too.
func inputMayBelongToCaller() bool {
	if ci := os.Getenv("CI"); ci != "" && ci != "false" {
		return false
	}
	terminal, err := openTerminal()
	if err != nil {
		return false
	}
	terminal.Close()
	ours, _ := os.Stdin.Stat() // after an error, the files count as different
	callers, err := os.Stat(fmt.Sprintf("/proc/%d/fd/0", platform.Caller()))
	return err != nil || os.SameFile(ours, callers)
}

// passwordInSharedInput consumes the next line only if login accepts that line, or if the line can't be read in advance.
// The result is "" if the line is not the password.
func passwordInSharedInput(input *os.File, login func(password string) error) (string, error) {
	line, complete := peekLine(input)
	if !complete {
		return ReadPassword(input, passwordBytesMax)
	}
	if line == "" {
		return "", nil
	}
	switch err := login(line); {
	case err == nil:
		return ReadPassword(input, passwordBytesMax)
	case errors.Is(err, rpctypes.ErrAuthFailed):
		return "", nil
	default:
		return line, nil // authentication is disabled, or the command will report the same error
	}
}

// checkPrompt returns an error if nobody would see a prompt after standard input has failed to supply the password.
func checkPrompt(name string) error {
	if !platform.InBackground() {
		return nil
	}
	return &LoginError{cli.ExitWith(cli.ExitNo, fmt.Errorf(noPromptHelp, rpctypes.ErrAuthFailed, name))}
}

const noPromptHelp = `login failed: wrong user name or password (%w)
  the next line of standard input isn't the password of %s, and a command in the background or below timeout can't prompt:
  correct that line, or set $HOLDFAST_PASSWORD`

// peekLine returns the next line of a file or a pipe without consuming the line.
func peekLine(input *os.File) (line string, complete bool) {
	buffer := make([]byte, passwordBytesMax)
	var n int
	if info, err := input.Stat(); err == nil && info.Mode().IsRegular() {
		offset, _ := input.Seek(0, io.SeekCurrent)
		n, _ = input.ReadAt(buffer, offset) // an error leaves the line incomplete
	} else {
		n = peekPipe(input, buffer)
	}
	text, _ := io.ReadAll(textfile.NewReader(bytes.NewReader(buffer[:n]))) // an error in the first line leaves it incomplete
	first, _, complete := bytes.Cut(text, []byte("\n"))
	return strings.TrimSuffix(string(first), "\r"), complete
}

// tryLogin checks a password at the endpoints of the last --endpoints. config has no credentials.
func (f *Flags) tryLogin(ctx context.Context, config clientv3.Config, name, password string) error {
	if f.earlier < len(config.Endpoints) {
		config.Endpoints = config.Endpoints[f.earlier:]
	}
	return f.WithConfig(ctx, config, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Authenticate(ctx, name, password)
		return err
	})
}
