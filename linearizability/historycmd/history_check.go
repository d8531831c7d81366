package historycmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	lin "github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/linearizability/historycmd/internal/historyfile"
)

// The values of --failed-cas.
const (
	casNoEffect = "no-effect"
	casMismatch = "mismatch"
)

// checkedHistory is a parsed file with its report, or the parser's error.
type checkedHistory struct {
	file    *historyfile.File
	history *lin.History // the reading of the file that the report describes
	report  *lin.Report
	err     error
}

func (f *historyFlags) check(ctx context.Context, content []byte, initial historyfile.Value) checkedHistory {
	file, err := historyfile.Parse(content)
	switch {
	case err != nil:
		return checkedHistory{err: err}
	case file.Format != historyfile.NDJSON:
		file.StartWith(initial)
	case f.failedCAS != "" || f.initialValue != "nil":
		return checkedHistory{err: errors.New("the history is NDJSON, but --failed-cas and --initial-value apply only to Jepsen's formats; remove them")}
	}
	r := f.searchReadings(ctx, file)
	if file.CutLine > 0 && historyVerdict(r.report) != verdictViolated {
		reason := fmt.Sprintf("the verdict depends on line %d, which may be cut off; end the line with a line break if it is complete, or else remove it", file.CutLine)
		r.report.Verdicts = append(r.report.Verdicts, lin.Verdict{Check: "last-line", Result: lin.Unknown, Reason: reason})
	}
	return r
}

// searchReadings checks the file under the meanings of a failed :cas that the flags allow.
func (f *historyFlags) searchReadings(ctx context.Context, file *historyfile.File) checkedHistory {
	mismatches := file.WithMismatches()
	if mismatches != nil && f.failedCAS == casMismatch {
		return f.search(ctx, file, mismatches)
	}
	// Mismatches only add observations, so a violation without them is a violation under both readings.
	r := f.search(ctx, file, file.History)
	if mismatches == nil || f.failedCAS == casNoEffect || historyVerdict(r.report) != verdictLinearizable {
		return r
	}
	strict := f.search(ctx, file, mismatches)
	if historyVerdict(strict.report) != verdictLinearizable {
		r.history, r.report.Verdicts = mismatches, append(r.report.Verdicts, dependsOnFailedCAS(strict.report))
	}
	return r
}

func (f *historyFlags) search(ctx context.Context, file *historyfile.File, h *lin.History) checkedHistory {
	if len(file.Versions) > 0 && !f.ignoreRevisions {
		return checkedHistory{file: file, history: h, report: &lin.Report{Verdicts: []lin.Verdict{lin.CheckVersions(ctx, h, file.Versions)}}}
	}
	// No windows: they only cross-check the witness, and don't finish with many concurrent clients.
	report := lin.Check(h, lin.Options{
		Context: ctx, PerKeyTimeout: math.MaxInt64, // ctx ends the search
		LeasesExpire: true, Windows: -1, IgnoreRevisions: f.ignoreRevisions,
	})
	report.Verdicts = slices.DeleteFunc(report.Verdicts, func(v lin.Verdict) bool { return v.Check == "window" })
	return checkedHistory{file: file, history: h, report: report}
}

// dependsOnFailedCAS explains a history that is linearizable with casNoEffect, given the report for casMismatch.
func dependsOnFailedCAS(strict *lin.Report) lin.Verdict {
	v := *strict.First()
	v.Check, v.Result = "failed-cas", lin.Unknown
	v.Reason = "the history does not say why a :cas failed; choose a meaning with --failed-cas\n" +
		"with no-effect (the operation did not happen, as in Knossos), the history is linearizable\n" +
		"with mismatch (the register held another value), the history is " + historyVerdict(strict) + ":\n" + v.Reason
	return v
}
