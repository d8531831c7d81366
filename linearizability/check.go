package linearizability

import (
	"context"
	"time"
)

// Options configures a check. The zero value selects the defaults.
type Options struct {
	// LeasesExpire allows revisions without an operation if they delete exactly
	// the keys of one lease. Set it if the workload uses leases.
	LeasesExpire bool
	// PerKeyTimeout bounds each search of the per-key and values checks. The default is 20 s.
	PerKeyTimeout time.Duration
	// Windows is how many full-state windows are checked, spread over the
	// history. The default is 4, and a negative number means none.
	Windows int
	// WindowOperations bounds the operations of a window. The default is 500.
	WindowOperations int
	// WindowTimeout bounds the search in one window. The default is 10 s.
	WindowTimeout time.Duration
	// NoSearch skips all of Porcupine's searches. The remaining checks visit each operation once.
	NoSearch bool
	// IgnoreRevisions checks the history by its values alone, as if it had no
	// revisions and no log. NoSearch overrides it.
	IgnoreRevisions bool
	// Context, if not nil, stops the per-key and values checks when it is
	// canceled. Their verdict is then Unknown, and quotes the context's cause.
	Context context.Context
}

func (o *Options) setDefaults() {
	if o.Context == nil {
		o.Context = context.Background()
	}
	if o.PerKeyTimeout <= 0 {
		o.PerKeyTimeout = 20 * time.Second
	}
	if o.Windows == 0 {
		o.Windows = 4
	}
	if o.WindowOperations <= 0 {
		o.WindowOperations = 500
	}
	if o.WindowTimeout <= 0 {
		o.WindowTimeout = 10 * time.Second
	}
}

// Check runs all checks. If the witness finds no order, Check skips the checks that need that order (real time,
// watches, windows), but still runs the per-key search. The values check runs if the history has no log and its
// revisions don't decide. For a history without revisions, the report has only the two searches. The timeouts are in
// real time, also for a history in virtual time.
func Check(h *History, options Options) *Report {
	options.setDefaults()
	report := &Report{}
	if options.NoSearch || !options.IgnoreRevisions {
		checkRevisions(h, &options, report)
	}
	if options.NoSearch {
		return report
	}
	byValues := options.IgnoreRevisions || h.Log == nil && report.Result() == Unknown
	if byValues && !h.hasRevisions() {
		report.Verdicts = nil
	}
	k, verdict := checkPerKey(h, &options)
	if byValues && verdict.Result == Violated && len(verdict.Operations) > 1 {
		k.search(verdict.Key).locate(options.Context, h, &verdict)
	}
	report.Verdicts = append(report.Verdicts, verdict)
	if byValues && verdict.Result != Violated {
		report.Verdicts = append(report.Verdicts, checkValues(h, k, &options))
	}
	return report
}

// checkRevisions adds the verdicts of the checks that rely on revisions.
func checkRevisions(h *History, options *Options, report *Report) {
	replay, verdict := checkWitness(h, options)
	verdicts := []Verdict{verdict}
	if !verdict.Failed() {
		verdicts = append(verdicts, checkRealTime(h, replay), checkWatches(h, replay))
		if !options.NoSearch {
			verdicts = append(verdicts, checkWindows(h, replay, options, report))
		}
	}
	for _, v := range verdicts {
		report.Verdicts = append(report.Verdicts, discount(h, replay, v))
	}
}

// Reconstruct replays the history by its revisions, as the witness does. The
// error is the witness's verdict; the replay then reaches as far as it holds.
func Reconstruct(h *History, options Options) (*Replay, error) {
	options.setDefaults()
	replay, verdict := checkWitness(h, &options)
	report := Report{Verdicts: []Verdict{discount(h, replay, verdict)}}
	return replay, report.Err()
}
