package diskfaults

import (
	"io"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/test/runner"
)

// writeTables prints, in Markdown, the faults that both servers can have beside each other, then the others.
func writeTables(w io.Writer, results []result) {
	var both, own, beyond, alone [][]string
	for _, f := range logFaults {
		both = append(both, []string{f.Name,
			cell(results, oursName, last, f.Name), cell(results, oursName, middle, f.Name), cell(results, theirsName, last, f.Name), cell(results, theirsName, middle, f.Name)})
	}
	for _, group := range []struct {
		where  where
		faults []fault
	}{{last, formatFaults}, {middle, formatFaults}, {super, superFaults}, {snapshot, snapshotFaults}} {
		for _, f := range group.faults {
			own = append(own, []string{string(group.where) + ": " + f.Name, cell(results, oursName, group.where, f.Name)})
		}
	}
	for _, f := range diskFaults {
		beyond = append(beyond, []string{f.Name, cell(results, oursName, whole, f.Name), cell(results, theirsName, whole, f.Name)})
	}
	for _, restored := range []bool{false, true} {
		name := (&pair{restored: restored}).name()
		beyond = append(beyond, []string{name, cell(results, oursName, twoDisks, name), cell(results, theirsName, twoDisks, name)})
	}
	for _, f := range quorumFaults {
		alone = append(alone, []string{f.Name, cell(results, oursName, noQuorum, f.Name)})
	}
	runner.WriteTable(w, []string{"fault in the WAL", "Holdfast, last segment", "Holdfast, middle", "etcd, last segment", "etcd, middle"}, both)
	runner.WriteTable(w, []string{"fault in a Holdfast-specific structure", "Holdfast"}, own)
	runner.WriteTable(w, []string{"whole-disk or multi-member fault", "Holdfast", "etcd"}, beyond)
	runner.WriteTable(w, []string{"fault that leaves no quorum", "Holdfast"}, alone)
}

// cell has the verdicts after a stop and after a kill; if all is well after both, the slower one.
func cell(results []result, server string, where where, fault string) string {
	var found []result
	for _, r := range results {
		if r.Server == server && r.Where == where && r.Fault == fault {
			found = append(found, r)
		}
	}
	if len(found) == 2 && found[0].good() && found[1].good() {
		slices.SortFunc(found, func(a, b result) int { return int(b.Seconds) - int(a.Seconds) })
		found = found[:1]
	}
	var verdicts []string
	for _, r := range found {
		verdicts = append(verdicts, r.verdict())
	}
	return strings.Join(slices.Compact(verdicts), "; killed: ")
}
