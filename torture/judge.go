package torture

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
	lin "github.com/holdfast-db/holdfast/linearizability"
)

// judge runs all checks, the simple ones of check.go first, and returns the verdict of each and those that failed.
func (t *runner) judge(number int, r *record) (verdicts, failures []string) {
	note := func(name string, failed bool, verdict string) {
		verdicts = append(verdicts, name+": "+verdict)
		if failed {
			failures = append(failures, name+": "+verdict)
		}
	}
	for _, c := range checks {
		if err := c.check(r); err != nil {
			note(c.name, true, err.Error())
		} else {
			note(c.name, false, "ok")
		}
	}
	h := r.history()
	// No windows: a search over the whole state ends with a handful of clients, not with 64 at once. The witness order
	// and the search by key judge all operations.
	report := lin.Check(h, lin.Options{PerKeyTimeout: time.Minute, Windows: -1})
	for _, v := range report.Verdicts {
		verdicts = append(verdicts, v.String())
		if v.Failed() {
			failures = append(failures, v.String())
		}
	}
	if len(failures) > 0 && t.config.KeepDir != "" {
		if err := saveHistory(t.config.KeepDir, t.config.Seed, number, h, report); err != nil {
			failures = append(failures, fmt.Sprintf("cannot save the history: %v", err))
		}
	}
	return verdicts, failures
}

// history translates a record for package linearizability. Each stream of a watcher is a watch of its own there;
// checkWatchers checks that the streams join without a gap. Only the last stream must reach the end.
func (r *record) history() *lin.History {
	h := &lin.History{Base: r.Base, BaseRevision: r.BaseRevision, Operations: r.Operations, Log: r.Members[0].Log}
	if h.Log == nil {
		h.Log = []lin.Change{} // nil would mean that the log is unknown
	}
	for i, w := range r.Watchers {
		for j, s := range w.streams {
			watch := lin.Watch{Client: i, Key: w.key, End: w.end, Start: s.Start, PrevKV: true, Created: s.Created}
			if j == len(w.streams)-1 {
				watch.MustReach = r.Last
			}
			for _, one := range s.Responses {
				watch.Responses = append(watch.Responses, lin.WatchResponse{Time: one.Time, Revision: one.Revision, Events: one.Changes})
			}
			h.Watches = append(h.Watches, watch)
		}
	}
	return h
}

// saveHistory writes a failed history as NDJSON, its explanation as text, and Porcupine's drawing of it.
func saveHistory(dir string, seed uint64, round int, h *lin.History, report *lin.Report) error {
	if err := durable.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	name := func(kind string) string {
		return filepath.Join(dir, fmt.Sprintf("seed%d-round%d.%s", seed, round, kind))
	}
	for kind, write := range map[string]func(io.Writer) error{
		"ndjson": func(f io.Writer) error { return lin.Write(f, h) },
		"txt":    func(f io.Writer) error { return lin.Explain(f, h, report) },
		"html":   func(f io.Writer) error { return lin.Render(f, h, report) },
	} {
		if kind == "html" && report.OK() {
			continue // only the checks of check.go failed: there is nothing to draw
		}
		if err := create(name(kind), write); err != nil {
			return err
		}
	}
	return nil
}

// longestGap returns the longest time within the round in which no client got a write acknowledged.
func longestGap(r *record) time.Duration {
	var returns []int64
	for _, op := range r.Operations {
		if op.Response.Outcome == lin.OK && !readOnly(op.Request) {
			returns = append(returns, op.Return)
		}
	}
	slices.SortFunc(returns, cmp.Compare[int64])
	var gap int64
	for i := 1; i < len(returns); i++ {
		gap = max(gap, returns[i]-returns[i-1])
	}
	return time.Duration(gap)
}
