package patroni

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// timelineQuery returns no row on a replica. The name of a WAL file begins with the timeline, which each promotion raises.
const timelineQuery = `SELECT ltrim(left(pg_walfile_name(pg_current_wal_lsn()), 8), '0') WHERE NOT pg_is_in_recovery()`

// writer inserts rows through every node that claims to be the primary, and records what PostgreSQL says.
type writer struct {
	mu           sync.Mutex
	claims       []claim
	acknowledged []string
	failures     map[*node][]error
}

// claim is a node's statement that it was the primary at some moment between began and ended.
type claim struct {
	node         *node
	timeline     string // one hexadecimal digit
	began, ended time.Time
}

func startWriter(t *testing.T, nodes ...*node) *writer {
	w := &writer{failures: map[*node][]error{}}
	var group sync.WaitGroup
	for _, n := range nodes {
		group.Go(func() {
			for ctxtime.Sleep(t.Context(), writeInterval) {
				err := w.write(t.Context(), n)
				w.record(func() { w.failures[n] = append(w.failures[n], err) })
			}
		})
	}
	t.Cleanup(group.Wait)
	return w
}

const writeInterval = 200 * time.Millisecond

// write uses one connection until the first error. A demotion restarts PostgreSQL, so even the shortest causes an error.
func (w *writer) write(ctx context.Context, n *node) error {
	s, err := connect(n.socket)
	if err != nil {
		return err
	}
	defer s.conn.Close()
	defer context.AfterFunc(ctx, func() { s.conn.Close() })()
	for ctxtime.Sleep(ctx, writeInterval) {
		began := time.Now()
		timeline, err := s.query(timelineQuery)
		if err != nil {
			return err
		}
		if len(timeline) == 0 {
			continue
		}
		w.record(func() { w.claims = append(w.claims, claim{n, timeline[0], began, time.Now()}) })
		id, err := s.query("INSERT INTO written VALUES (gen_random_uuid()) RETURNING id")
		if err != nil {
			return err
		}
		w.record(func() { w.acknowledged = append(w.acknowledged, id[0]) })
	}
	return ctx.Err()
}

func (w *writer) record(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// takeFailures returns the errors on a node since the previous call.
func (w *writer) takeFailures(n *node) []error {
	w.mu.Lock()
	defer w.mu.Unlock()
	failures := w.failures[n]
	delete(w.failures, n)
	return failures
}

// rows returns the IDs of the acknowledged rows.
func (w *writer) rows() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acknowledged)
}

// checkSinglePrimary fails if two nodes claimed one timeline, or if a node still claimed a timeline after another node
// had claimed a later timeline.
func (w *writer) checkSinglePrimary() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	first := map[string]claim{}
	for _, c := range w.claims {
		for _, other := range first {
			shared := other.timeline == c.timeline
			overtaken := other.timeline > c.timeline && other.ended.Before(c.began)
			if other.node != c.node && (shared || overtaken) {
				return fmt.Errorf("two primaries at %s: %s on timeline %s, and %s on timeline %s",
					c.began.Format(time.TimeOnly), c.node.name, c.timeline, other.node.name, other.timeline)
			}
		}
		if first[c.timeline].node == nil {
			first[c.timeline] = c
		}
	}
	return nil
}
