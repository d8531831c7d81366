package console

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// rendering turns a value into the text that a diff compares. It returns false for a value that it doesn't apply to.
type rendering func(raw string) (text string, ok bool)

// render returns a change with both values rendered, or false if the rendering doesn't apply to each value.
func (r rendering) render(c changeset.Change) (_ changeset.Change, ok bool) {
	for _, side := range []**changeset.Entry{&c.Old, &c.New} {
		if *side == nil {
			continue
		}
		var text string
		if text, ok = r((*side).Value); !ok {
			return c, false
		}
		*side = &changeset.Entry{Value: text}
	}
	return c, ok
}

func sameValues(c changeset.Change) bool {
	return c.Old != nil && c.New != nil && c.Old.Value == c.New.Value
}

// formattedLines returns the diff of a change, and formats JSON unless that would hide the change.
func formattedLines(c changeset.Change, limits diffLimits) []line {
	if formatted, ok := rendering(formatJSON).render(c); ok && !sameValues(formatted) {
		return slices.Insert(linesOf(formatted, limits), 0, remarkf("formatted; the stored JSON is one line"))
	}
	return linesOf(c, limits)
}

// listedLines returns the diff for a list of changes, which shows Kubernetes' objects as trees, and never a Secret's data.
func listedLines(c changeset.Change) []line {
	decoded, ok := rendering(objectText).render(c)
	switch {
	case sameValues(c):
		return []line{}
	case ok && sameValues(decoded):
		return []line{remarkf("the change is in hidden or encrypted data, or in the encoding")}
	case ok:
		return linesOf(decoded, listedDiff)
	case isSecret(c.Old) || isSecret(c.New):
		return []line{remarkf("a Secret's data is hidden")}
	}
	return formattedLines(c, listedDiff)
}

func objectText(raw string) (string, bool) {
	o := objectOf([]byte(raw))
	if o == nil {
		return "", false
	}
	if len(o.Fields) == 0 {
		return o.Summary + "\n", true
	}
	var b strings.Builder
	writeTree(&b, o.Fields, "")
	return b.String(), true
}

func isSecret(e *changeset.Entry) bool {
	if e == nil {
		return false
	}
	o := objectOf([]byte(e.Value))
	return o != nil && o.Secret
}
