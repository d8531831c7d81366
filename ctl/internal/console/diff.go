package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// line is a line of a diff; Op is that of changeset.Line.
type line struct {
	Op    string   `json:"op"`
	Parts []string `json:"parts"` // of the text: unmarked and marked in turn
}

func remarkf(format string, args ...any) line {
	return line{`\`, []string{fmt.Sprintf(format, args...)}}
}

// diffLimits bound the diff of one value.
type diffLimits struct {
	lines     int // of each side, so that removed lines never displace the added ones
	lineBytes int
}

var (
	listedDiff = diffLimits{200, 4000}               // one of many in a response
	editDiff   = diffLimits{10_000, requestBytesMax} // of the value in the editor
)

// linesOf returns the diff of a change. A remark stands wherever lines or bytes are omitted.
func linesOf(c changeset.Change, limits diffLimits) []line {
	lines, shown := []line{}, map[byte]int{}
	var removed, added int // lines that are omitted since the last remark
	flush := func() {
		if removed+added > 0 {
			lines = append(lines, remarkf("%d removed and %d added lines are not shown", removed, added))
		}
		removed, added = 0, 0
	}
	for _, l := range changeset.DiffLines(c) {
		shown[l.Op]++
		switch {
		case l.Op == '-' && shown['-'] > limits.lines:
			removed++
		case l.Op == '+' && shown['+'] > limits.lines:
			added++
		case (l.Op == ' ' || l.Op == '@') && max(shown['-'], shown['+']) > limits.lines: // context of omitted lines
		default:
			flush()
			end := changeset.CharacterStart(l.Text, limits.lineBytes)
			lines = append(lines, line{string(l.Op), partsOf(l, end)})
			if end < len(l.Text) {
				lines = append(lines, remarkf("the rest of this line is not shown; holdfast kv diff prints every change"))
			}
		}
	}
	flush()
	return lines
}

// partsOf splits the first end bytes of a line at its marks.
func partsOf(l changeset.Line, end int) (parts []string) {
	text, done := strings.Clone(l.Text[:end]), 0 // the value is not kept alive
	for _, m := range l.Marks {
		if m.Start < min(m.End, end) {
			parts, done = append(parts, text[done:m.Start], text[m.Start:min(m.End, end)]), min(m.End, end)
		}
	}
	return append(parts, text[done:])
}

// change is the difference in one key.
type change struct {
	Key   key    `json:"key"`
	Kind  string `json:"kind"` // "add", "change" or "delete"
	Lines []line `json:"lines"`
}

func changeOf(c changeset.Change) change { return change{key(c.Key), c.Kind(), listedLines(c)} }

// The limits of each group of a comparison.
const (
	diffsMax     = 100
	namesMax     = 10_000
	nameBytesMax = 64 << 20
)

// comparison is the differences between two states.
type comparison struct {
	Groups   []*group `json:"groups"`   // deletions, changes and additions, in this order
	Count    int      `json:"count"`    // of all differences
	Revision int64    `json:"revision"` // the newer revision
}

// group is the differences of one kind.
type group struct {
	Kind      string   `json:"kind"`
	Count     int      `json:"count"`
	Changes   []change `json:"changes"` // the first keys
	Names     []key    `json:"names"`   // the next keys
	nameBytes int
}

func newComparison(revision int64) comparison {
	c := comparison{Revision: revision}
	for _, kind := range []string{"delete", "change", "add"} {
		c.Groups = append(c.Groups, &group{Kind: kind, Changes: []change{}, Names: []key{}})
	}
	return c
}

func (c *comparison) add(next changeset.Change) {
	g := c.Groups[slices.IndexFunc(c.Groups, func(g *group) bool { return g.Kind == next.Kind() })]
	c.Count, g.Count, g.nameBytes = c.Count+1, g.Count+1, g.nameBytes+len(next.Key)
	if g.Count <= diffsMax {
		g.Changes = append(g.Changes, changeOf(next))
	} else if g.Count <= namesMax && g.nameBytes <= nameBytesMax {
		g.Names = append(g.Names, key(next.Key))
	}
}
