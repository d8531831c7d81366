package safeguard

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// ErrUnconfirmed refuses a deletion that looks like a mistake.
var ErrUnconfirmed = errors.New("the change looks like a mistake, and is not confirmed: check it with --dry-run; if it is intended, pass --yes, or in a script --max-deletes N")

// Confirm asks a question at a result of OpenTerminal, and closes the terminal. unattended is the answer without a terminal.
func Confirm(cmd *cobra.Command, terminal io.ReadCloser, question string, unattended bool) bool {
	if terminal == nil {
		return unattended
	}
	defer terminal.Close()
	fmt.Fprint(cmd.ErrOrStderr(), question, " [y/N] ")
	line, err := bufio.NewReader(terminal).ReadString('\n')
	if err != nil {
		fmt.Fprintln(cmd.ErrOrStderr())
	}
	line = strings.ToLower(strings.TrimSpace(line))
	return line == "y" || line == "yes"
}

// OpenTerminal returns the user's keyboard, or nil if the command runs unattended. Some CI services give their jobs a
// terminal at which nobody responds; they set $CI. piped means that standard input has the command's data.
func OpenTerminal(cmd *cobra.Command, piped bool) io.ReadCloser {
	if ci := os.Getenv("CI"); ci != "" && ci != "false" || !IsTerminal(cmd.ErrOrStderr()) || !piped && !IsTerminal(cmd.InOrStdin()) {
		return nil
	}
	if !piped {
		return io.NopCloser(cmd.InOrStdin())
	}
	device := "/dev/tty"
	if runtime.GOOS == "windows" {
		device = "CONIN$"
	}
	terminal, err := os.Open(device)
	if err != nil {
		return nil
	}
	return terminal
}

// IsTerminal reports whether a stream is a terminal. cli.IsTerminal also accepts /dev/null.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
