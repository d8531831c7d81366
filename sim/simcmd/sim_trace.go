package simcmd

import (
	"cmp"
	"os"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// traceFile is the file of --trace. It keeps the first error, because the simulator ignores the errors of its trace.
type traceFile struct {
	file *os.File
	err  error
}

func (t *traceFile) Write(p []byte) (int, error) {
	n, err := t.file.Write(p)
	if !platform.Is(err, syscall.EPIPE) { // a reader such as head may leave early
		t.err = cmp.Or(t.err, err)
	}
	return n, err
}

// close returns an error unless the trace is complete and durable.
func (t *traceFile) close() error { return cmp.Or(t.err, durable.Close(t.file)) }
