package api

import (
	"bytes"
	"context"
	"runtime"
	"time"

	"github.com/holdfast-db/holdfast/internal/member/diagnosis"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/state"
)

// progressEvery is the interval between the reports of a scan's progress.
const progressEvery = 500 * time.Millisecond

// usage reports which keys fill the quota. A member runs one scan at a time, so scans use one CPU and retain one view.
func (s *Service) usage(ctx context.Context, q *diagnosis.UsageRequest, send func(any) error) error {
	for waiting := true; waiting; {
		select {
		case s.scanning <- struct{}{}:
			waiting = false
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(progressEvery):
			if err := send(&diagnosis.Usage{Partial: true}); err != nil {
				return err
			}
		}
	}
	usage, err := s.scanUsage(ctx, q, send)
	<-s.scanning
	if err != nil {
		return err
	}
	return send(usage)
}

func (s *Service) scanUsage(ctx context.Context, q *diagnosis.UsageRequest, send func(any) error) (*diagnosis.Usage, error) {
	view, err := s.backend.View(ctx, false)
	if err != nil {
		return nil, err
	}
	scan, visited, reported := newUsageScan(q), 0, time.Now()
	end := prefixEnd(q.Prefix)
	view.KV.Sizes(q.Prefix, end, func(k mvcc.KeySize) bool {
		scan.add(k)
		if visited += 1 + int(k.Versions); visited < yieldKeys {
			return true
		}
		runtime.Gosched()
		if visited, err = 0, context.Cause(ctx); err == nil && time.Since(reported) >= progressEvery {
			reported, err = time.Now(), send(&diagnosis.Usage{Partial: true, Total: scan.total, KeysToRead: view.KV.Count(q.Prefix, end)})
		}
		return err == nil
	})
	usage, status := scan.finish(view), s.backend.Status()
	usage.Member, usage.HasLeader, usage.QuotaBytes = status.Name, status.HasLeader, s.limits.QuotaBytes
	return usage, err
}

// prefixEnd returns the end of the range of all keys with a prefix.
func prefixEnd(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return append(bytes.Clone(prefix[:i]), prefix[i]+1)
		}
	}
	return []byte{0}
}

// usageScan sums up keys that arrive in order. The keys of a child are consecutive, so the scan holds one child at a time.
type usageScan struct {
	*diagnosis.UsageRequest
	children, largest, versions diagnosis.Ranking[diagnosis.UsageRow]

	total      diagnosis.Size
	childCount int64

	child         []byte
	childIsPrefix bool
	childSize     diagnosis.Size
}

func newUsageScan(q *diagnosis.UsageRequest) *usageScan {
	empty := diagnosis.Ranking[diagnosis.UsageRow]{Limit: q.Limit, Rows: []diagnosis.UsageRow{}}
	return &usageScan{UsageRequest: q, children: empty, largest: empty, versions: empty}
}

func (s *usageScan) add(k mvcc.KeySize) {
	if k.Versions == 0 {
		return
	}
	size := diagnosis.Size{Keys: min(k.Live, 1), Versions: k.Versions, LiveBytes: k.Live, HistoryBytes: k.History}
	row := func() diagnosis.UsageRow { return diagnosis.UsageRow{Key: diagnosis.KeyOf(k.Key), Size: size} }
	if k.Live > 0 {
		s.largest.Offer(k.Live, row)
	}
	if k.Versions > 1 {
		s.versions.Offer(k.Versions, row)
	}
	if !s.childIsPrefix || !bytes.HasPrefix(k.Key, s.child) {
		s.endChild()
		s.child, s.childIsPrefix = s.childOf(k.Key)
	}
	s.childSize.Add(size, 1)
	s.total.Add(size, 1)
}

// childOf returns the child prefix of a key, or the key itself if the key has too few separators.
func (s *usageScan) childOf(key []byte) (child []byte, isPrefix bool) {
	rest := bytes.TrimPrefix(key[len(s.Prefix):], s.Separator)
	for range s.Depth {
		if _, rest, isPrefix = bytes.Cut(rest, s.Separator); !isPrefix {
			break
		}
	}
	return key[:len(key)-len(rest)], isPrefix
}

func (s *usageScan) endChild() {
	if s.childSize.Versions > 0 {
		s.children.Offer(s.childSize.Bytes(), func() diagnosis.UsageRow {
			return diagnosis.UsageRow{Key: diagnosis.KeyOf(s.child), IsPrefix: s.childIsPrefix, Size: s.childSize}
		})
		s.childCount, s.childSize = s.childCount+1, diagnosis.Size{}
	}
}

func (s *usageScan) finish(view *state.View) *diagnosis.Usage {
	s.endChild()
	u := &diagnosis.Usage{
		Revision: view.Revision(), CompactRevision: max(view.CompactRevision(), 0),
		Children: s.children.Rows, OtherChildren: s.childCount - int64(len(s.children.Rows)), Others: s.total, Total: s.total,
		Largest: s.largest.Rows, MostVersions: s.versions.Rows,
		OutsideBytes: view.KV.Bytes() - s.total.Bytes(), UsedBytes: view.Bytes(),
		Leases: int64(view.LeaseCount()), LeaseBytes: view.Bytes() - view.KV.Bytes(),
	}
	for _, child := range u.Children {
		u.Others.Add(child.Size, -1)
	}
	return u
}
