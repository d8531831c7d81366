package wal

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/vfs"
)

// loadedSegment is an in-memory copy of a segment file, with the batches that were found in it.
type loadedSegment struct {
	im      *segmentImage
	batches []scannedBatch
	err     error
	wait    func() // blocks until the other fields are set
}

// replaySegments replays the segments in order. If Options.Run is set, it loads the next segment while it
// replays the current one.
func (r *replay) replaySegments() error {
	ring := make([]loadedSegment, 1)
	if r.runTask != nil {
		ring = make([]loadedSegment, 2)
	}
	ring[0].im, r.buf = &segmentImage{data: r.buf}, nil // reuse the layout's buffer
	started := 0
	defer func() {
		for i := range min(started, len(ring)) {
			ring[i].wait()
		}
	}()
	for i, seg := range r.segments {
		for ; started < min(i+len(ring), len(r.segments)); started++ {
			r.startLoad(&ring[started%len(ring)], r.segments[started])
		}
		loaded := &ring[i%len(ring)]
		loaded.wait()
		if loaded.err != nil {
			return loaded.err
		}
		if err := r.replaySegment(seg, loaded, i == 0, i == len(r.segments)-1); err != nil {
			return err
		}
	}
	return nil
}

// startLoad starts reading the segment seg into loaded, replacing the segment that loaded held before.
func (r *replay) startLoad(loaded *loadedSegment, seg *segmentInfo) {
	if r.runTask != nil {
		loaded.wait = r.runTask(func() { loaded.err = loaded.load(r.layout, seg) })
		return
	}
	loaded.wait, loaded.err = func() {}, loaded.load(r.layout, seg)
}

// load reads and scans a segment. It depends on no other segment, so it may run concurrently with replay.
func (loaded *loadedSegment) load(s *layout, seg *segmentInfo) (err error) {
	var buf []byte
	if loaded.im != nil {
		buf = loaded.im.data
	}
	loaded.im = &segmentImage{name: segmentName(seg.seq), seq: seg.seq}
	if !seg.missing {
		if loaded.im, err = s.readInto(buf, seg.seq, batchBytesMax); errors.Is(err, vfs.ErrNotExist) {
			return fmt.Errorf("wal: %s disappeared during recovery: %w", segmentName(seg.seq), err)
		} else if err != nil {
			return fmt.Errorf("wal: %w", err)
		}
	}
	if seg.saltUnreadable {
		// An earlier attempt to read the segment's salt, the random number needed to recognize its
		// batches, failed with I/O errors. They may have been transient, so try again. With a wrong
		// salt, the batches would be mistaken for free space.
		if seg.salt, _, err = loaded.im.salt(s.owner); errors.Is(err, ErrVersion) {
			return fmt.Errorf("wal: %s: %w", segmentName(seg.seq), err)
		}
	}
	end := loaded.im.blocks()
	if seg.end > 0 {
		end = seg.end
	}
	loaded.batches = loaded.im.scan(seg.salt, end)
	return nil
}
