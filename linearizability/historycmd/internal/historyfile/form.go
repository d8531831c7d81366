package historyfile

import (
	"fmt"
	"strconv"
	"strings"
)

// A form is a value of EDN or JSON, reduced to the distinctions that a history needs.
type form struct {
	kind   formKind
	text   string // an integer in canonical form, a string's content, or a keyword without its colon
	items  []form // of a sequence; of a map, keys and values alternate
	source string // as the file spells the form
}

type formKind uint8

const (
	nilForm formKind = iota
	integerForm
	stringForm
	keywordForm
	sequenceForm
	mapForm
	otherForm // a symbol, Boolean, fraction, set or tagged value
)

const (
	depthMax = 200     // bounds the readers' recursion
	formsMax = 100_000 // bounds the memory for one operation
)

// formCounter enforces the limits on an outermost form.
type formCounter struct{ forms int }

// enter is called before a form is read.
func (c *formCounter) enter(depth int) error {
	if depth == 0 {
		c.forms = 0
	}
	switch c.forms++; {
	case depth > depthMax:
		return fmt.Errorf("a value is nested more than %d levels deep", depthMax)
	case c.forms > formsMax:
		return fmt.Errorf("an operation contains more than %d values", formsMax)
	}
	return nil
}

// name returns a keyword without its colon, or "" for another form. JSON has strings in place of keywords.
func (f form) name() string {
	if f.kind != keywordForm && f.kind != stringForm {
		return ""
	}
	return strings.TrimPrefix(f.text, ":")
}

func (f form) pair() (first, second form, ok bool) {
	if f.kind != sequenceForm || len(f.items) != 2 {
		return form{}, form{}, false
	}
	return f.items[0], f.items[1], true
}

func (f form) integer() (int64, bool) {
	if f.kind != integerForm {
		return 0, false
	}
	n, err := strconv.ParseInt(f.text, 10, 64)
	return n, err == nil
}
