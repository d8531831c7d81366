package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// versionBytes is the allowance for a version's header and index entry.
const versionBytes = 64

// The factors leave room for two generations of a snapshot and its log, or for two copies of everything.
func spaceLimit(live int64) int64   { return 512<<10 + 8*live }
func restartLimit(live int64) int64 { return 256<<10 + 6*live }

func (c change) size() int64 { return int64(len(c.key) + len(c.value) + versionBytes) }

// retention tracks the live data: the size of the versions that a read may still need.
type retention struct {
	live  int64
	total int64 // the size of all changes so far
	peaks []peak
	// base has the values that were current at the revision counted, so that recount needs only the later writes.
	base    write
	counted uint64
}

// peak is an earlier size of the live data. It determines the limits until retention.total reaches until, because an
// engine reclaims space only as it writes.
type peak struct{ live, until int64 }

func (r *retention) add(w write) {
	for _, c := range w {
		r.live, r.total = r.live+c.size(), r.total+c.size()
	}
}

// allowed returns the size that determines the limits.
func (r *retention) allowed() int64 {
	live := r.live
	for _, p := range r.peaks {
		if p.until > r.total {
			live = max(live, p.live)
		}
	}
	return live
}

// recount computes the live data after a compaction.
func (m *model) recount() {
	m.peaks = slices.DeleteFunc(slices.Clone(m.peaks), func(p peak) bool { return p.live <= m.live })
	m.peaks, m.live = append(m.peaks, peak{m.live, m.total + spaceLimit(m.live)}), 0
	var base write
	seen := map[string]bool{}
	visit := func(w write, compacted bool) {
		for _, c := range slices.Backward(w) {
			if !compacted {
				m.live += c.size()
			} else if !seen[c.key] && !c.deletes {
				m.live, base = m.live+c.size(), append(base, c)
			}
			seen[c.key] = compacted
		}
	}
	for s := m.current; s.revision > m.counted; s = s.parent {
		visit(s.write, s.revision <= m.compacted)
	}
	visit(m.base, true)
	m.base, m.counted = base, m.compacted
}

func (w *world) files() []fileSize { return listFiles(w.mem, ".", "/") }

func (w *world) checkSpace() {
	used := w.host.heldBytes()
	for _, f := range w.files() {
		used += max(1, (f.size+blockBytes-1)/blockBytes) * blockBytes
	}
	w.checkBytes("the files occupy", used, spaceLimit(w.allowed()))
}

func (w *world) checkRestart() {
	w.checkBytes("Open read", w.host.bytesRead, restartLimit(w.allowed()))
}

func (w *world) checkBytes(subject string, bytes, limit int64) {
	if bytes <= limit {
		return
	}
	files := w.files()
	slices.SortStableFunc(files, func(a, b fileSize) int { return cmp.Compare(b.size, a.size) })
	lines := []string{fmt.Sprintf("The largest files, of %d:", len(files))}
	for _, f := range files[:min(len(files), 8)] {
		lines = append(lines, fmt.Sprintf("%9d bytes  %s", f.size, brief(f.name)))
	}
	if held := w.host.heldBytes(); held > 0 {
		lines = append(lines, fmt.Sprintf("%9d bytes  in files that are removed or replaced, but not closed", held))
	}
	panic(&failure{verdict: wrong, rule: ruleCost, detail: strings.Join(lines, "\n"),
		reason: fmt.Sprintf("%s %d KiB, but the limit for %d KiB of live data is %d KiB", subject, (bytes+1023)>>10, w.allowed()>>10, limit>>10)})
}
