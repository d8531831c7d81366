package cluster

import (
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/course/service"
)

// texts selects the keys and values of a run.
type texts int

const (
	plainTexts    texts = iota
	oddTexts            // any characters, and empty values
	repeatedTexts       // equal operations
	largeTexts          // up to three values of largeBytes
	hugeTexts           // one value of hugeBytes
)

// oddKeys has groups of keys that a careless encoding confuses.
var oddKeys = [][]string{
	{"k", "K", "k "}, {"1", "01", "1.0"}, {"a b", "a", "a\nb"}, {"a:b", "a|b", "a,b=c;"}, {"é", "e\u0301", "键🔑"},
	{"sessions", "__proto__", "null"}, {`"`, `\`, "\x00"}, {strings.Repeat("k", 1023) + "1", strings.Repeat("k", 1023) + "2"},
}

var oddValues = []string{
	" ", "a b", "\n", "\r\n", "\t", "\x00", "\x1f", ":", "|", ",", ";", "=", "/", "#", `"`, "'", `\`, `\n`, "%s", "{}", "<&>", "é", "值🙂", "\u2028",
}

// wholeValues look like a design's own words for the absence of a value, or for an error.
var wholeValues = []string{"", "", "", "", "0", "null", "None", "ok", "OK", "error", "expired", "unknown"}

const (
	largeBytes = 70_000
	hugeBytes  = 1_040_000
	// Each unmarked write without a result doubles Porcupine's work, so a run stops making such writes.
	unmarkedUnknownMax = 3
)

// workload is the state of the generator of operations.
type workload struct {
	keyNames        []string
	marks           int
	largeValues     int
	unmarkedUnknown int
}

func (w *world) chooseKeys() {
	w.keyNames = []string{"x", "y"}[:w.keys]
	if w.texts == oddTexts {
		w.keyNames = pick(w.dice, oddKeys...)
	}
}

// someKey sometimes returns a key that no client writes.
func (w *world) someKey(kind service.Kind) string {
	if kind == service.Get && w.chance(10) {
		return fmt.Sprint("absent", w.IntN(1000))
	}
	return pick(w.dice, w.keyNames...)
}

func (w *world) someKind(c *client) service.Kind {
	switch {
	case !c.steady && w.chance(w.gets):
		return service.Get
	case w.chance(w.puts):
		return service.Put
	}
	return service.Append
}

// nextOperation returns an operation, and the text in its value that no other operation has, if any.
func (w *world) nextOperation(c *client) (op service.Operation, mark string) {
	if len(c.planned) > 0 {
		op = c.planned[0]
		c.planned = c.planned[1:]
		return op, ""
	}
	op.Kind = w.someKind(c)
	op.Key = w.someKey(op.Kind)
	unmarked := w.unmarkedUnknown < unmarkedUnknownMax && !c.visitor
	switch {
	case op.Kind == service.Get:
		return op, ""
	case unmarked && w.texts == repeatedTexts:
		op.Value = pick(w.dice, "a", "a", "b")
		return op, ""
	case unmarked && w.texts == oddTexts && w.chance(30):
		op.Value = pick(w.dice, wholeValues...)
		return op, ""
	}
	w.marks++
	mark = fmt.Sprintf("[%d]", w.marks)
	op.Value = w.valueWith(mark)
	return op, mark
}

func (w *world) valueWith(mark string) string {
	switch {
	case w.texts == oddTexts:
		return pick(w.dice, oddValues...) + mark + pick(w.dice, oddValues...)
	case w.texts == largeTexts && (w.largeValues == 0 || w.largeValues < 3 && w.chance(20)):
		w.largeValues++
		return mark + strings.Repeat("v", largeBytes)
	case w.texts == hugeTexts && w.largeValues == 0:
		w.largeValues++
		return mark + strings.Repeat("v", hugeBytes)
	}
	return mark
}
