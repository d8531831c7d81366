package lint

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// A raw system call that blocks stops the garbage collector, and with it the whole process. Only non-blocking sockets
// may use such calls.
func TestNoRawCallWaitsForADisk(t *testing.T) {
	for _, p := range list(t) {
		if p.name() == "internal/base/socket" {
			continue
		}
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if bytes.Contains(source, []byte(".RawSyscall")) {
				t.Errorf("%s/%s makes a raw system call; want syscall.Syscall, which Go's scheduler knows about", p.name(), file)
			}
		}
	}
}
