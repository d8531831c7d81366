package walbench

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/wal"
)

// Other is the log of another program.
type Other struct {
	Name string
	Open func(dir string) (Appender, error) // a new log; its folder isn't there yet
}

// Appender is an open log of another program.
type Appender interface {
	// Append returns when all records are durable, after as few syncs as the log needs.
	Append(records [][]byte) error
	Close() error
}

// Compared returns the settings in which other logs are compared with Holdfast's. In each setting, all waiting records
// share one sync.
func Compared() (list []setting) {
	for _, batch := range batches {
		s := usual
		s.batch = batch
		list = append(list, s)
	}
	return list
}

// Others are the cases of another log.
func (d *Disk) Others(o Other) (cases []harness.Case) {
	for _, s := range Compared() {
		params := s.params(o.Name)
		params[len(params)-1].Value = "its own"
		cases = append(cases, harness.Case{Params: params, Workers: 1, Records: s.batch, Open: func(int) (harness.Worker, error) {
			dir := filepath.Join(d.dir, "other")
			log, err := o.Open(dir)
			if err != nil {
				return nil, err
			}
			w := &otherWriter{log: log, dir: dir, left: 16 * wal.SegmentBytesDefault}
			for range s.batch {
				w.records = append(w.records, randomBytes(s.entry))
			}
			return w, nil
		}})
	}
	return cases
}

// Ratio compares Holdfast's log with another one.
type Ratio struct {
	Log   string  `json:"log"`
	Batch int     `json:"batch"`
	P50   float64 `json:"p50"` // ours, divided by the other's
}

// compare sets our log beside each of the others.
func (v *Verdict) compare(results []harness.Result) {
	for i := range results {
		r := &results[i]
		name := r.Case.Params[0].Value
		if name == ours || len(r.Rounds) == 0 {
			continue
		}
		s := usual
		s.batch = r.Case.Records
		if own := find(results, ours, s); own != nil {
			ratio := Ratio{name, s.batch, float64(own.Percentile(50)) / float64(r.Percentile(50))}
			v.Ratios = append(v.Ratios, ratio)
			v.Say("Batches of %d: %s takes %s, Holdfast %s; %s.", s.batch, name, short(r), short(own), v.Compare(own, r).P50.Of("p50 latency"))
		}
	}
}

// otherWriter is a writer for the log of another program. It may grow as much as one of ours with fresh segments.
type otherWriter struct {
	log     Appender
	dir     string
	records [][]byte
	left    int
}

func (w *otherWriter) Step() error {
	if w.left -= len(w.records) * len(w.records[0]); w.left < 0 {
		return harness.ErrFull
	}
	return w.log.Append(w.records)
}

func (w *otherWriter) Close() error { return errors.Join(w.log.Close(), os.RemoveAll(w.dir)) }
