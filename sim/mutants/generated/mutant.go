package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
)

// kind is a rule that generates mutants.
type kind string

const (
	droppedSync  kind = "dropped sync"
	ignoredError kind = "ignored error"
	droppedGuard kind = "dropped guard"
	shiftedGuard kind = "shifted guard"
)

var kinds = []kind{droppedSync, ignoredError, droppedGuard, shiftedGuard}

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

func (m *mutant) guard() bool { return m.kind == droppedGuard || m.kind == shiftedGuard }

func (m *mutant) String() string {
	return fmt.Sprintf("%s %s:%d %s: %s: %s", m.id(), m.file, m.line, m.function, m.kind, m.text)
}

func digest(values ...any) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, values...)))[:16]
}

// mainSeed draws the sample that the checks and tests were improved against.
const mainSeed = 1

// draw returns a sample in the order of the source. The main seed's sample has every sync and every error, and some
// guards. Another seed's sample has only guards, and none of the main seed's.
func draw(all []*mutant, seed uint64, guards int) []*mutant {
	candidates := slices.DeleteFunc(slices.Clone(all), func(m *mutant) bool { return !m.guard() })
	drawn, rest := lowest(candidates, mainSeed, guards)
	if seed != mainSeed {
		drawn, _ = lowest(rest, seed, guards)
	}
	return slices.DeleteFunc(slices.Clone(all), func(m *mutant) bool {
		return !slices.Contains(drawn, m) && (m.guard() || seed != mainSeed)
	})
}

// lowest ranks mutants by a hash of the seed and the identity. Unlike a shuffle, the ranking changes a sample by at
// most one mutant when a guard is added or removed.
func lowest(list []*mutant, seed uint64, count int) (drawn, rest []*mutant) {
	rank := map[*mutant]string{}
	for _, m := range list {
		rank[m] = digest(seed, m.id())
	}
	slices.SortFunc(list, func(a, b *mutant) int { return cmp.Compare(rank[a], rank[b]) })
	count = min(count, len(list))
	return list[:count], list[count:]
}
