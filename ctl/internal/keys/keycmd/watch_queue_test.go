package keycmd

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
)

func TestFullOutputQueueWaitsAndDropsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newOutputQueue(3 * (1 + lineOverhead))
		r, w := io.Pipe()
		ended := errors.New("the watch has ended")
		written := 0
		go func() {
			w.CloseWithError(q.relay(w, func() error {
				for ; written < 10; written++ {
					fmt.Fprint(q, written)
				}
				return ended
			}))
		}()
		synctest.Wait()
		if written != 4 {
			t.Errorf("%d lines were accepted, want 3 in the queue and 1 at the reader", written)
		}
		if got, err := io.ReadAll(r); string(got) != "0123456789" || err != ended {
			t.Errorf("got %q, then %v", got, err)
		}
	})
}

func TestFailedOutputEndsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newOutputQueue(1)
		r, w := io.Pipe()
		full := errors.New("the disk is full")
		r.CloseWithError(full)
		got := q.relay(w, func() (err error) {
			for err == nil {
				_, err = fmt.Fprint(q, "line")
			}
			return err
		})
		if got != full {
			t.Errorf("got %v, want %v", got, full)
		}
	})
}

func TestOutputQueueFitsTheMemoryLimit(t *testing.T) {
	for limit, want := range map[int64]int{0: 256 << 20, 64 << 20: 4 << 20, 64 << 30: 256 << 20} {
		if got := queueBytesFor(limit); got != want {
			t.Errorf("a limit of %d bytes: a queue of %d bytes, want %d", limit, got, want)
		}
	}
}
