package wal

import (
	"fmt"
	"sync"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// Segments that are read while others are judged give the same log, also where one of them is damaged.
func TestOpenReadsAhead(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	all := entries(1, 100, 1, SegmentBytesMin/8)
	for i := range all {
		appendEntries(t, l, all[i:i+1])
	}
	must(t, l.Close())
	if n := len(l.segments); n < 10 {
		t.Fatalf("only %d segments", n)
	}
	damaged := fs.Clone()
	f, err := damaged.Open(l.o.Dir + "/" + segmentName(l.segments[5].seq))
	must(t, err)
	_, err = f.WriteAt([]byte("damage"), SegmentBytesMin/2)
	must(t, err)
	must(t, f.Close())
	for _, fs := range []*disk.Mem{fs, damaged} {
		found := map[bool]string{}
		for _, parallel := range []bool{false, true} {
			o := testOptions(fs.Clone())
			tasks := 0
			if parallel {
				o.Run = func(task func()) func() {
					tasks++
					var wg sync.WaitGroup
					wg.Go(task)
					return wg.Wait
				}
			}
			l, rec, err := Open(o)
			if parallel && tasks == 0 {
				t.Error("Open has started no task")
			}
			if err != nil {
				found[parallel] = err.Error()
				continue
			}
			found[parallel] = fmt.Sprintf("%+v", rec)
			wantEntries(t, l, all)
			must(t, l.Close())
		}
		if found[true] != found[false] {
			t.Errorf("read ahead: %.300s\nin order:   %.300s", found[true], found[false])
		}
	}
}
