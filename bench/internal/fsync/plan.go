package fsync

import (
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
)

// setting is one combination of all choices.
type setting struct {
	method  method
	layout  layout
	records int  // in one sync
	writers int  // each with a file of its own, as members that share a disk
	busy    bool // other programs compute on all processors
}

var (
	recordCounts = []int{1, 8, 64, recordsMax}
	writerCounts = []int{1, 3}
)

const recordsMax = 512

// usual is the setting that matches the writes of Holdfast's WAL for a single client.
var usual = setting{methods[0], recycled, 1, 1, false}

// busyOne is the usual setting on a machine whose processors are busy.
var busyOne = setting{usual.method, usual.layout, usual.records, usual.writers, true}

// Quick varies one choice at a time, from the usual setting.
func Quick() (list []setting) {
	vary := func(change func(*setting)) {
		s := usual
		change(&s)
		list = append(list, s)
	}
	for _, m := range methods {
		vary(func(s *setting) { s.method = m })
	}
	for _, l := range layouts[1:] {
		vary(func(s *setting) { s.layout = l })
	}
	for _, n := range recordCounts[1:] {
		vary(func(s *setting) { s.records = n })
	}
	for _, n := range writerCounts[1:] {
		vary(func(s *setting) { s.writers = n })
	}
	return append(list, busyOne)
}

// Full has all combinations without a load, and each number of records and writers with one.
func Full() (list []setting) {
	for _, m := range methods {
		for _, l := range layouts {
			for _, records := range recordCounts {
				for _, writers := range writerCounts {
					list = append(list, setting{m, l, records, writers, false})
				}
			}
		}
	}
	for _, records := range recordCounts {
		for _, writers := range writerCounts {
			list = append(list, setting{usual.method, usual.layout, records, writers, true})
		}
	}
	return list
}

// Cases returns the settings as the cases of a plan.
func (d *Disk) Cases(settings []setting) []harness.Case {
	cases := make([]harness.Case, len(settings))
	for i, s := range settings {
		cases[i] = harness.Case{
			Params: s.params(), Note: s.method.lossy, Workers: s.writers, Records: s.records,
			Open: func(worker int) (harness.Worker, error) { return d.writer(s, worker) },
		}
	}
	return cases
}

// writeBytes is the size of one write: the records, in whole blocks.
func (s setting) writeBytes() int {
	return (s.records*recordBytes + blockBytes - 1) / blockBytes * blockBytes
}

func (s setting) params() []harness.Param {
	load := "none"
	if s.busy {
		load = "processors"
	}
	return []harness.Param{
		{Name: "sync", Value: s.method.name}, {Name: "layout", Value: string(s.layout)},
		{Name: "records", Value: strconv.Itoa(s.records)}, {Name: "writers", Value: strconv.Itoa(s.writers)},
		{Name: "load", Value: load},
	}
}

// Expect returns how long a plan takes: its slices, and the files that have to be filled for them.
func (d *Disk) Expect(settings []setting, rounds int, slice time.Duration) time.Duration {
	files := 0
	for _, s := range settings {
		if s.layout == zeroFilled {
			files += s.writers
		}
	}
	return time.Duration(rounds) * (time.Duration(len(settings))*slice + time.Duration(files)*d.fill)
}

// Space returns the most disk space that a measurement needs: for each writer a file to recycle, and one of another layout.
func Space() int64 { return 2 * int64(writerCounts[len(writerCounts)-1]) * fileBytes }
