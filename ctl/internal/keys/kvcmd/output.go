package kvcmd

import (
	"encoding/json"
	"io"
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// object is a JSON object.
type object map[string]any

// with adds a key or value exactly, in the form that an export uses.
func (o object) with(name, s string) object {
	name, value := fileformat.JSONField(name, s)
	o[name] = json.RawMessage(value)
	return o
}

// changeObject returns a change for JSON. by is the author of the key's last change, or nil.
func changeObject(c changeset.Change, by *author) object {
	o := object{"type": c.Kind()}.with("key", c.Key)
	if by != nil {
		o["last_change"] = by.addTo(object{})
	}
	if c.Old != nil {
		o.with("old", c.Old.Value)
	}
	if c.New != nil {
		o.with("new", c.New.Value)
	}
	return o
}

// colors are the terminal's codes for the lines of a diff; 0 stands for the line with the key.
var colors = map[byte]string{0: "1", '-': "31", '+': "32", '@': "36"}

// printChange prints the kind of a change, its key, and the diff of its values.
func printChange(w io.Writer, c changeset.Change, by *author) error {
	var b strings.Builder
	color := cli.WantColor(w)
	line := func(op byte, text string) {
		if color && colors[op] != "" {
			text = "\x1b[" + colors[op] + "m" + text + "\x1b[0m"
		}
		b.WriteString(text + "\n")
	}
	heading := c.Kind() + " " + changeset.Text(c.Key)
	if by != nil {
		heading += " (last change: " + by.String() + ")"
	}
	line(0, heading)
	for _, l := range changeset.DiffLines(c) {
		line(l.Op, "  "+string(l.Op)+" "+l.Text)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// tally counts changes by kind.
type tally map[string]int

func tallyOf(changes []changeset.Change) tally {
	t := tally{}
	for _, c := range changes {
		t[c.Kind()]++
	}
	return t
}

func (t tally) String() string {
	var parts []string
	for _, kind := range [][2]string{{"add", "addition"}, {"change", "change"}, {"delete", "deletion"}} {
		if n := t[kind[0]]; n > 0 {
			parts = append(parts, count(n, kind[1]))
		}
	}
	if parts == nil {
		return "no differences"
	}
	return strings.Join(parts, ", ")
}
