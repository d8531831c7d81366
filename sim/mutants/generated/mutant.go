package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"
)

// kind is a rule that generates mutants.
type kind string

const (
	droppedSync  kind = "dropped sync"
	ignoredError kind = "ignored error"
	droppedGuard kind = "dropped guard"
	shiftedGuard kind = "shifted guard"

	droppedOperand    kind = "dropped operand"
	droppedCase       kind = "dropped case"
	raisedConstant    kind = "raised constant"
	deletedAssignment kind = "deleted assignment"
)

var (
	// Tests are written for the survivors of the main kinds.
	mainKinds = []kind{droppedSync, ignoredError, droppedGuard, shiftedGuard}
	// The kinds of the estimate stand for the bugs that no test was written for.
	estimateKinds = []kind{droppedOperand, droppedCase, raisedConstant, deletedAssignment}
)

// libraries are the packages that other programs import, and whose users have only the package's own tests.
var libraries = []string{"raft", "wal", "snapshot", "mvcc"}

// mutant is one mechanical change. Its identity has no line number, so that labels and results survive unrelated edits.
type mutant struct {
	kind           kind
	file, function string
	text           string // the changed source
	occurrence     int    // counts from 1 among the function's mutants of the same kind and text

	line   int
	number int // activates the mutant in this build
}

func (m *mutant) id() string {
	return digest(m.kind, m.file, m.function, m.text, m.occurrence)[:8]
}

func (m *mutant) pkg() string { return path.Dir(m.file) }

func (m *mutant) inLibrary() bool { return slices.Contains(libraries, m.pkg()) }

func (m *mutant) guard() bool { return m.kind == droppedGuard || m.kind == shiftedGuard }

func (m *mutant) forEstimate() bool { return slices.Contains(estimateKinds, m.kind) }

func (m *mutant) String() string {
	return fmt.Sprintf("%s %s:%d %s: %s: %s", m.id(), m.file, m.line, m.function, m.kind, m.text)
}

func digest(values ...any) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, values...)))[:16]
}

const (
	// mainSeed and mainGuards choose the guards that the main sample has outside the libraries.
	mainSeed   = 1
	mainGuards = 100
	// estimateSize is the number of mutants in an estimate.
	estimateSize = 200
)

// mainSample returns the libraries' mutants of the main kinds, and the other packages' disk mutants and drawn guards.
func mainSample(all []*mutant) []*mutant {
	drawable := func(m *mutant) bool { return m.guard() && !m.inLibrary() }
	drawn := draw(filter(all, drawable), mainSeed, mainGuards)
	return filter(all, func(m *mutant) bool { return !m.forEstimate() && (!drawable(m) || slices.Contains(drawn, m)) })
}

// estimateSample draws the same number of mutants of each kind, because some kinds are far more common than others.
func estimateSample(all []*mutant, seed uint64) []*mutant {
	var drawn []*mutant
	for _, k := range estimateKinds {
		candidates := filter(all, func(m *mutant) bool { return m.kind == k })
		drawn = append(drawn, draw(candidates, seed, estimateSize/len(estimateKinds))...)
	}
	return filter(all, func(m *mutant) bool { return slices.Contains(drawn, m) })
}

// selection returns the mutants that one of the comma-separated texts names. An ID selects its mutant, even outside the
// sample. Any other text selects the sample's mutants whose description contains the text.
func selection(all, sample []*mutant, texts string) []*mutant {
	list := strings.Split(texts, ",")
	described := filter(sample, func(m *mutant) bool {
		return slices.ContainsFunc(list, func(text string) bool { return strings.Contains(m.String(), text) })
	})
	return filter(all, func(m *mutant) bool { return slices.Contains(list, m.id()) || slices.Contains(described, m) })
}

// draw ranks mutants by a hash of the seed and the identity. Unlike a shuffle, the ranking changes a sample by at
// most one mutant when a mutant is added or removed.
func draw(list []*mutant, seed uint64, count int) []*mutant {
	rank := map[*mutant]string{}
	for _, m := range list {
		rank[m] = digest(seed, m.id())
	}
	ranked := slices.SortedFunc(slices.Values(list), func(a, b *mutant) int { return cmp.Compare(rank[a], rank[b]) })
	return ranked[:min(count, len(ranked))]
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(element T) bool { return !keep(element) })
}
