package logpipe

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestPipeWithoutReader: writers never wait for a pipe that is not read; when it is
// read again, all that fitted comes in order, and then the number of the rest.
func TestPipeWithoutReader(t *testing.T) { synctest.Test(t, testPipeWithoutReader) }

func testPipeWithoutReader(t *testing.T) {
	r, out := io.Pipe() // without a buffer, which could take lines late and make room after the first drop
	defer r.Close()
	var w *Writer
	w = New(out, func(dropped int) { fmt.Fprintf(w, "dropped %d\n", dropped) })
	const lines = 50_000
	filler := strings.Repeat("x", 50)
	began := time.Now()
	for i := range lines {
		fmt.Fprintf(w, "%d %s\n", i, filler)
		if i == 0 {
			synctest.Wait() // the output blocks on the first line, so that all drops share one report
		}
	}
	w.Flush()
	if took := time.Since(began); took > flushTimeout {
		t.Errorf("%d lines took %v", lines, took)
	}
	text := make(chan string)
	go func() {
		var got bytes.Buffer
		_, _ = got.ReadFrom(r)
		text <- got.String()
	}()
	synctest.Wait() // until the reader has taken every line
	out.Close()
	got := strings.Split(strings.TrimSuffix(<-text, "\n"), "\n")
	written := len(got) - 1
	for i, line := range got[:written] {
		if line != fmt.Sprintf("%d %s", i, filler) {
			t.Fatalf("line %d is %q", i, line)
		}
	}
	if want := fmt.Sprintf("dropped %d", lines-written); got[written] != want || written < 10_000 {
		t.Errorf("after %d lines: %q, want %q", written, got[written], want)
	}
}

// TestLinesStayWhole: lines of many goroutines are written one after the other, and
// Flush returns when all are. In virtual time, Flush can't give up on an output that only lacks a CPU.
func TestLinesStayWhole(t *testing.T) { synctest.Test(t, testLinesStayWhole) }

func testLinesStayWhole(t *testing.T) {
	var out bytes.Buffer
	w := New(&out, nil)
	var writers sync.WaitGroup
	for i := range 20 {
		writers.Go(func() {
			for range 100 {
				fmt.Fprintf(w, "%s\n", strings.Repeat(string(rune('a'+i)), 40))
			}
		})
	}
	writers.Wait()
	w.Flush()
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 2000 {
		t.Errorf("%d lines", len(lines))
	}
	for _, line := range lines {
		if line != strings.Repeat(line[:1], 40) {
			t.Errorf("%q", line)
		}
	}
}
