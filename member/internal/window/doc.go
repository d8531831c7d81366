// Package window decides how much work a member keeps in flight. Too little leaves disks, links and the apply actor idle,
// and too much makes every client wait. A write meets two queues, and each queue has its own window:
//
//	admission ──── links and disks ────▶ commit ──── apply actor ────▶ result
//	├──────────── Bytes ────────────────┤
//	├──────────────────────────── Cost ───────────────────────────────┤
//
// [Cost] follows the backlog of the apply actor, which the member observes directly. [Bytes] covers the peers' links and
// disks too, which show only in the latency of commits. Neither window depends on the other stage's delays: a slow sync
// doesn't shrink Cost, and a long command doesn't shrink Bytes.
//
// Cost counts a write until the member's own apply, because only that member executes a transaction's ranges.
//
// The package is deterministic. A time is the duration since any fixed instant. The scripts in testdata show both
// windows over time.
package window

import "time"

// queue is the backlog that a full window adds to a write's latency.
const queue = 15 * time.Millisecond

func times(d time.Duration, factor float64) time.Duration { return time.Duration(float64(d) * factor) }

func ratio(a, b time.Duration) float64 { return float64(a) / float64(max(b, 1)) }
