package archive

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/raft"
)

// batch is the stored form of one response. A batch without entries records that the cluster was idle. Each block of a
// segment holds whole batches.
type batch struct {
	earliest Time // no entry of the batch had been acknowledged by then
	end      Mark
	entries  []raft.Entry
}

func (b *batch) interval() Interval { return Interval{b.earliest, b.end.Received} }

func (b *batch) append(dst []byte) []byte {
	return feed.AppendEntries(feed.AppendFixed(feed.AppendFixed(dst, b.earliest), &b.end), b.entries)
}

func cutBatch(data []byte) (b batch, rest []byte, err error) {
	if data, err = feed.CutFixed(data, &b.earliest); err != nil {
		return b, nil, err
	}
	if data, err = feed.CutFixed(data, &b.end); err != nil {
		return b, nil, err
	}
	b.entries, rest, err = feed.CutEntries(data, b.end.Index)
	return b, rest, err
}

// checkFollows returns an error unless the batch directly follows the mark, in the same history.
func (b *batch) checkFollows(m *Mark) error {
	term, ordered := m.Term, true
	for _, e := range b.entries {
		term, ordered = uint64(e.Term), ordered && uint64(e.Term) >= term
	}
	if end := &b.end; !ordered || end.Term != term || end.Index != m.Index+uint64(len(b.entries)) ||
		end.Cluster != m.Cluster || end.Lineage != m.Lineage || end.Received < m.Received {
		return fmt.Errorf("the entries up to %d don't follow entry %d", end.Index, m.Index)
	}
	return nil
}

// errStop ends an iteration early.
var errStop = errors.New("stop")

// eachBatch calls visit for the batches of a segment or journal. It returns the end of the last batch that visit accepted.
func (f *blockFile) eachBatch(h header, visit func(*batch) error) (end Mark, err error) {
	end = h.From
	err = f.eachBlock(func(data []byte) error {
		for len(data) > 0 {
			b, rest, err := cutBatch(data)
			if err == nil {
				err = b.checkFollows(&end)
			}
			if err == nil {
				err = visit(&b)
			}
			if err != nil {
				return err
			}
			data, end = rest, b.end
		}
		return nil
	})
	if err == nil && !f.journal && end != h.To {
		err = errTruncated
	}
	return end, err
}
