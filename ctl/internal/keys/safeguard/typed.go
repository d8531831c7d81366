package safeguard

import (
	"bytes"
	"fmt"
	"runtime"
)

// terminalLineBytesMax returns the length, without the newline, at which a terminal silently drops the rest of a line.
// Systems other than Linux get the limit of macOS.
func terminalLineBytesMax() int {
	if runtime.GOOS == "linux" {
		return 4095
	}
	return 1023
}

// CheckTyped returns an error if text was read from a terminal, and the terminal may have cut a line. Call CheckTyped
// after reading the whole input, because the shell would run the unread part of a paste.
func CheckTyped(stream any, text []byte) error {
	if !IsTerminal(stream) {
		return nil
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if len(bytes.TrimSuffix(line, []byte("\n"))) >= terminalLineBytesMax() {
			return fmt.Errorf("line %d reaches the terminal's limit of %d bytes, and may have been cut: pass the input through a pipe, or from a file with < FILE",
				number, terminalLineBytesMax())
		}
	}
	return nil
}
