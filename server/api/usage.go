package api

import (
	"bytes"
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

const (
	// progressEvery is the interval between the reports of a scan's progress.
	progressEvery = 500 * time.Millisecond
	// scanWaitMax limits the wait for other scans and for the apply actor.
	scanWaitMax = 2 * time.Minute
)

// scanProgress counts the existing keys of a scan.
type scanProgress struct{ read, all atomic.Int64 }

// usage reports which keys fill the quota. The scan has its own goroutine, so that it never waits for its client.
func (s *Service) usage(ctx context.Context, q *diagnosis.UsageRequest, send func(any) error) error {
	var progress scanProgress
	var usage *diagnosis.Usage
	done := make(chan error, 1)
	go func() {
		var err error
		usage, err = s.scanUsage(ctx, q, &progress)
		done <- err
	}()
	for {
		select {
		case err := <-done:
			if err != nil {
				return cmp.Or(context.Cause(ctx), err)
			}
			return send(usage)
		case <-time.After(progressEvery):
			if err := send(&diagnosis.Usage{Partial: true, Total: diagnosis.Size{Keys: progress.read.Load()}, KeysToRead: progress.all.Load()}); err != nil {
				return err
			}
		}
	}
}

// scanUsage runs one scan at a time, so that scans use one CPU and retain one view.
func (s *Service) scanUsage(ctx context.Context, q *diagnosis.UsageRequest, progress *scanProgress) (*diagnosis.Usage, error) {
	waiting, cancel := context.WithTimeout(ctx, scanWaitMax)
	defer cancel()
	select {
	case s.scanning <- struct{}{}:
		defer func() { <-s.scanning }()
	case <-waiting.Done():
		return nil, waiting.Err()
	}
	view, err := s.backend.View(waiting, false)
	if err != nil {
		return nil, err
	}
	scan, visited, end := newUsageScan(q), int64(0), prefixEnd(q.Prefix)
	progress.all.Store(view.KV.Count(q.Prefix, end))
	view.KV.Sizes(q.Prefix, end, func(k mvcc.KeySize) bool {
		scan.add(k)
		if visited += 1 + k.Versions; visited >= yieldKeys {
			progress.read.Store(scan.total.Keys)
			runtime.Gosched()
			visited, err = 0, ctx.Err()
		}
		return err == nil
	})
	usage, status := scan.finish(view), s.backend.Status()
	usage.Member, usage.HasLeader, usage.QuotaBytes = status.Name, status.HasLeader, s.limits.QuotaBytes
	return usage, err
}

// prefixEnd returns the end of the range of all keys with a prefix.
func prefixEnd(prefix []byte) []byte {
	for i, p := range slices.Backward(prefix) {
		if p < 0xff {
			return append(bytes.Clone(prefix[:i]), p+1)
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
