package harness

import (
	"bytes"
	"os"
	"strconv"
	"time"
)

// waits tells how long a thread was ready to run and got no processor.
type waits struct {
	file *os.File // nil if the kernel doesn't count it
	text [64]byte
}

// newWaits returns the waits of the calling thread.
func newWaits() *waits {
	f, err := os.Open("/proc/thread-self/schedstat")
	if err != nil {
		return &waits{}
	}
	return &waits{file: f}
}

// total since the thread began: the second of the file's three numbers, in nanoseconds.
func (w *waits) total() time.Duration {
	if w.file == nil {
		return 0
	}
	n, _ := w.file.ReadAt(w.text[:], 0) // the end of the file, or nothing: then there is no second number
	_, rest, _ := bytes.Cut(w.text[:n], []byte(" "))
	number, _, _ := bytes.Cut(rest, []byte(" "))
	waited, err := strconv.ParseInt(string(number), 10, 64)
	if err != nil {
		return 0
	}
	return time.Duration(waited)
}

func (w *waits) close() {
	if w.file != nil {
		w.file.Close()
	}
}
