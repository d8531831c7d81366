package main

import (
	"fmt"
	"hash/fnv"
	"path"
	"slices"
	"strings"
)

// mutant is one deliberate mistake, or the place in the list for one that can't
// be made yet.
type mutant struct {
	// id is a number, with a letter if there are several mistakes of one class.
	id string
	// name describes the bug in a few words.
	name string
	// edits replace text that must stand exactly once in its file.
	edits []edit
	// tests is the package whose tests must fail where the simulator can't see
	// the mistake; then it isn't asked.
	tests string
	// run selects among those tests, as go test -run does; empty: all, which is slow.
	run string
	// faults, if not empty, are the only ones that the simulator lets happen,
	// separated by commas: the situation that shows the mistake is rare where
	// everything else breaks too. The table says so.
	faults string
	// harmless is why no check can tell the mutant from the original; it is then
	// only applied, not run.
	harmless string
	// waits names the feature that the mistake would be one of, and that doesn't
	// exist. Such a row has no edits.
	waits string
}

// edit is a change of a few words; the path is relative to the module.
type edit struct{ file, old, new string }

// mutants is the whole list, by area.
var mutants = slices.Concat(raftMutants, readMutants, memberMutants, logMutants, lifeMutants, checkpointMutants, addressMutants, operatorMutants, recoveryMutants, secretMutants, snapshotMutants, lateSnapshotMutants, joinerMutants,
	storeMutants, watchMutants, leaseMutants, diskMutants, mendMutants, historyMutants, lateMutants, creditMutants, shortcutMutants, requestMutants, sequenceMutants, foundingMutants, idleMutants, loadMutants, siteMutants, otherMutants)

// area returns the package of the mutant's first edit.
func (m *mutant) area() string {
	if len(m.edits) == 0 {
		return ""
	}
	return path.Dir(m.edits[0].file)
}

// packages lists the packages that the mutant changes.
func (m *mutant) packages() (list []string) {
	for _, e := range m.edits {
		list = append(list, "./"+path.Dir(e.file))
	}
	return list
}

// simulated reports whether the simulator is to notice the mutant.
func (m *mutant) simulated() bool { return m.tests == "" && m.harmless == "" && m.waits == "" }

// number is the id without its letter.
func (m *mutant) number() string { return strings.TrimRight(m.id, "abcdefghijklmnopqrstuvwxyz") }

// print returns a fingerprint of the mutant's edits, so that an old result isn't taken for the result of other edits.
func (m *mutant) print() string {
	h := fnv.New32a()
	for _, e := range m.edits {
		fmt.Fprintf(h, "%q %q %q\n", e.file, e.old, e.new)
	}
	fmt.Fprintf(h, "%q", m.tests)
	if m.faults != "" {
		fmt.Fprintf(h, "%q", m.faults)
	}
	return fmt.Sprintf("%08x", h.Sum32())
}

// choose picks mutants by ids or by numbers (all letters of one); all if none
// is named. An unknown name is an error.
func choose(all []mutant, only string) (list []mutant, err error) {
	if only == "" {
		return all, nil
	}
	for name := range strings.SplitSeq(only, ",") {
		before := len(list)
		for i := range all {
			if m := &all[i]; m.id == name || m.number() == name {
				list = append(list, *m)
			}
		}
		if len(list) == before {
			return nil, fmt.Errorf("unknown mutant %q", name)
		}
	}
	return list, nil
}
