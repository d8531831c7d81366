package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// The functions in this file suggest corrections for mistyped words in a scenario.

// drawnMember matches a member as the explorer and the messages write it.
var drawnMember = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[nN]([1-9][0-9]*)$`) })

// unknownName returns the first of a statement's names for members that no name step has defined, or "".
func (w *World) unknownName(st *statement) string {
	for _, m := range st.members {
		if m.ID == 0 && m.Name != leaderName && w.scenario.names[m.Name] == 0 {
			return m.Name
		}
	}
	return ""
}

// nameHint ends the failure of a statement that has an unknown name. The parser can't refuse such a name, because released
// scenarios may have one in a step that tolerates a missing member.
func (w *World) nameHint(st *statement) string {
	name := w.unknownName(st)
	if m := drawnMember().FindStringSubmatch(name); m != nil {
		return fmt.Sprintf("; write a member as its number: %s, not %s", m[1], name)
	}
	known := append([]string{leaderName}, st.defined...)
	if slices.Contains(strings.Fields(st.text), "state") { // the condition takes every other word for a member
		known = append(known, strings.Split(stateWords, ", ")...)
	}
	return syntax.DidYouMean(name, known)
}

// checkMessageType refuses a capitalized word that is part of no message type. No frame could match the word, so a
// negated condition would always hold.
func (t *tokens) checkMessageType() error {
	word := t.Peek()
	if word == "" || word[0] < 'A' || word[0] > 'Z' {
		return nil
	}
	var types []string
	for m := raft.MessageNone + 1; m <= raft.Disown; m++ {
		types = append(types, m.String())
		if strings.Contains(m.String(), word) {
			return nil
		}
	}
	return t.WantOf("a message type", types)
}

// builtInRules are the keys of variants, in order.
func builtInRules() []string {
	return slices.DeleteFunc(append(slices.Clone(mutantIDs), jointRule), func(id string) bool { return !Rule{Bug: id}.BuiltIn() })
}

// checkRule refuses a rule line whose ID is unknown.
func checkRule(r Rule, at syntax.Place) error {
	if r.BuiltIn() || slices.Contains(mutantIDs, r.Bug) {
		return nil
	}
	return at.Fail("unknown rule %q; use a built-in rule (%s), or a mutant from \"holdfast sim --bug list\"",
		r.Bug, strings.Join(builtInRules(), ", "))
}

// mutantIDs repeats the IDs of sim/mutants, which is a program and can't be imported. TestMutantIDs compares the two.
var mutantIDs = strings.Fields(`
	1a 1b 1c 2a 2b 3a 3b 4 5 6 7 8a 8b 9a 9b 10a 10b 10c 11 12 13a 13b 14 14b 15a 15b 16 17 18a 18b 19 20 21 21b 22 22b 23
	24a 24b 24c 24d 24e 24f 24g 24h 24i 24j
	25 26 27 28 29 30a 30b 31 32a 32b 33 34a 34b 34c 35a 35b 36 37 38 39 40 41 42 43 44 45 46a 46b 46c 46d
	47a 47b 48 49a 49b 49c 50 51 51b 51c 51d 52 53 54 55 56 57 58 59a 59b 60 61a 61b 62a 62b 63a 63b 64a 64b 64c 64d 65a
	65b 66a 66b 66c 66d 66e 67a 67b 67d 68 69a 69b 69c 69d 69e 70 71 72a 72b 73a 73b 73c 73d 73e 74a 74b 74c 75a 75b 75c 76
	77a 77b 77c 78a 78b 78c 78d 78e 78f 79a 79b 79c 79d 79e 79f 80a 80b 80c 81a 81b 81c 81d 82a 82b 82c 82d 83a 83b 83c 83d
	83e 83f 83g 83h 83i 83j 83k 84a 84b 84c 84d 84e 85a 85b 85c 85d 85e 100a 100b 100c 100d 100e 101a 101b 101c 101d
	101e 101f 101g 102a 102b 102c 102d 102e 102f 102g 103a 103b 103c 103d 104a 104b 104c 105a 120 121 122 123 140a 140b 141a 141b
	141c 141d 142a
	142b 142c 142d 142e 143 144 145 146a 146b 146c 146d 146e 147 148a 148b 149a 149b 149c 149e 149f 160a 160b 160c 160d
	161a 161b 161c 161d 161e 161f 162a 162b 162c 162d 163 164 165 166
	167a 167b 167c 167d 167e 167f 167g 168a 168b 169a 169b
`)
