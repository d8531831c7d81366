package historyfile

import (
	"fmt"
	"maps"
	"slices"

	lin "github.com/holdfast-db/holdfast/linearizability"
)

// A Value is the content of a register, as a history's operations have it.
type Value string

// ParseValue reads an integer, a quoted string or nil.
func ParseValue(text string) (Value, error) {
	r := &ednReader{text: text}
	f, err := r.form(0)
	value, ok := valueText(f)
	if err != nil || !ok || r.more() {
		return "", fmt.Errorf("expected an integer, a string in double quotes or nil, got %s", excerpt(text))
	}
	return Value(value), nil
}

// StartWith gives every register of a Jepsen history an initial value.
func (f *File) StartWith(value Value) {
	if value == absent {
		f.noteInitialValue()
		return
	}
	seen := map[string]bool{}
	for i := range f.History.Operations {
		if key := keyOf(&f.History.Operations[i].Request); !seen[key] {
			seen[key] = true
			f.History.Base = append(f.History.Base, lin.KeyValue{Key: key, Value: string(value), Create: 1, Mod: 1, Version: 1})
		}
	}
}

// noteInitialValue adds a note if the first successful operation on a register observes a value that no operation
// could have written yet. Jepsen's tests set the initial value outside the history.
func (f *File) noteInitialValue() {
	ops := f.History.Operations
	first := map[string]int{}
	writtenAt := map[[2]string]int64{} // by key and value, the earliest call
	for i := len(ops) - 1; i >= 0; i-- {
		op, key := &ops[i], keyOf(&ops[i].Request)
		if op.Response.Outcome == lin.OK {
			first[key] = i
		}
		put := &op.Request
		if put.Kind == lin.Txn {
			put = &put.Then[0]
		}
		writtenAt[[2]string{key, put.Value}] = op.Call // a read has the value "", which no register holds
	}
	for _, i := range slices.Sorted(maps.Values(first)) {
		value := observedBy(&ops[i])
		if at, written := writtenAt[[2]string{keyOf(&ops[i].Request), value}]; value != "" && (!written || at > ops[i].Return) {
			f.note("operation %d observes %.60s before any write of that value; if registers start with a value, set --initial-value", i, value)
			return
		}
	}
}

// observedBy returns the value that a successful operation found in its register, or "" if there is none.
func observedBy(op *lin.Operation) string {
	switch {
	case op.Request.Kind == lin.Txn:
		return op.Request.Compares[0].Value
	case len(op.Response.KVs) > 0:
		return op.Response.KVs[0].Value
	}
	return ""
}

func keyOf(r *lin.Request) string {
	if r.Kind == lin.Txn {
		return r.Compares[0].Key
	}
	return r.Key
}
