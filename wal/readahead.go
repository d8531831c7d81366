package wal

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// reading is a segment in memory, with what is found in it.
type reading struct {
	im    *image
	items []item
	err   error
	wait  func() // for the three above
}

// parts applies the segments in order. Where there are tasks, the next one is read meanwhile.
func (r *replay) parts() error {
	ring := make([]reading, 1)
	if r.tasks != nil {
		ring = make([]reading, 2)
	}
	ring[0].im, r.buf = &image{data: r.buf}, nil // the survey has finished with its buffer
	begun := 0
	defer func() {
		for i := range min(begun, len(ring)) {
			ring[i].wait()
		}
	}()
	for i, p := range r.walk {
		for ; begun < min(i+len(ring), len(r.walk)); begun++ {
			r.begin(&ring[begun%len(ring)], r.walk[begun])
		}
		in := &ring[i%len(ring)]
		in.wait()
		if in.err != nil {
			return in.err
		}
		if err := r.part(p, in, i == 0, i == len(r.walk)-1); err != nil {
			return err
		}
	}
	return nil
}

// begin reads a segment in place of the one that in held.
func (r *replay) begin(in *reading, p *part) {
	if r.tasks != nil {
		in.wait = r.tasks(func() { in.err = in.read(r.survey, p) })
		return
	}
	in.wait, in.err = func() {}, in.read(r.survey, p)
}

// read does what depends on no other segment.
func (in *reading) read(s *survey, p *part) (err error) {
	var buf []byte
	if in.im != nil {
		buf = in.im.data
	}
	in.im = &image{name: segmentName(p.seq), seq: p.seq}
	if !p.missing {
		if in.im, err = s.readTo(buf, p.seq, batchBytesMax); errors.Is(err, disk.ErrNotExist) {
			return fmt.Errorf("wal: %s disappeared during recovery: %w", segmentName(p.seq), err)
		} else if err != nil {
			return fmt.Errorf("wal: %w", err)
		}
	}
	if p.saltUnread {
		// The disk may read the file now. Under a wrong salt, its batches would pass for free room.
		if p.salt, _, err = in.im.salt(s.super.id.Cluster, s.super.id.Member); errors.Is(err, ErrVersion) {
			return fmt.Errorf("wal: %s: %w", segmentName(p.seq), err)
		}
	}
	end := in.im.blocks()
	if p.end > 0 {
		end = p.end
	}
	in.items = in.im.scan(p.salt, end)
	return nil
}
