package historyfile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// In history.edn and its JSON equivalent, each event is a map:
//
//	{:index 7, :time 1250, :type :ok, :process 3, :f :cas, :value [1 2]}
//	{"index": 7, "time": 1250, "type": "ok", "process": 3, "f": "cas", "value": [1, 2]}

var errAfterHistory = errors.New("unexpected text after the history; check each history separately")

// knownFields are the fields that the reader interprets.
var knownFields = []string{"process", "type", "f", "value", "key", "error", "exception", "index", "time"}

// ignoredMax bounds the ignored fields that a note names.
const ignoredMax = 10

// records passes the maps of a file to a jepsenHistory.
type records struct {
	*jepsenHistory
	text    string
	offset  int // of the current record, which is on jepsenHistory.line
	count   int
	index   int64 // the last :index, or -1
	latest  int64 // the highest :time of a completion
	early   int   // the first line with an invocation whose :time precedes latest
	ignored map[string]bool
}

// readRecords takes readEDN or readJSON.
func (j *jepsenHistory) readRecords(text string, read func(string, func(form, int) error) (int, error)) error {
	r := &records{jepsenHistory: j, text: text, index: -1, ignored: map[string]bool{}}
	j.line = 1
	offset, err := read(text, func(f form, offset int) error {
		r.advance(offset)
		return r.addRecord(f)
	})
	if err != nil {
		if offset != r.offset || r.count == 0 { // the record could not be read
			r.advance(offset)
		}
		if r.sharesLines {
			return fmt.Errorf("line %d, record %d: %w", j.line, r.count, err)
		}
		return fmt.Errorf("line %d: %w", j.line, err)
	}
	if len(r.ignored) > 0 {
		j.note("these fields of the operations were ignored: %s", strings.Join(slices.Sorted(maps.Keys(r.ignored)), ", "))
	}
	if r.early > 0 {
		j.note("the order of the file was used, although the invocation on line %d has an earlier time than a preceding completion", r.early)
	}
	return nil
}

// advance moves to the next record.
func (r *records) advance(offset int) {
	lines := strings.Count(r.text[r.offset:offset], "\n")
	r.sharesLines = r.sharesLines || lines == 0 && r.count > 0
	r.line, r.offset, r.count = r.line+lines, offset, r.count+1
}

func fieldsOf(record form) (map[string]form, error) {
	if record.kind != mapForm || len(record.items)%2 != 0 {
		return nil, fmt.Errorf("expected a map with a process, type, f and value, got %s", excerpt(record.source))
	}
	fields := map[string]form{}
	for field := range slices.Chunk(record.items, 2) {
		name := field[0].name()
		if name == "" {
			name = field[0].source
		}
		if _, repeated := fields[name]; repeated {
			return nil, fmt.Errorf("the field %s appears twice", excerpt(name))
		}
		fields[name] = field[1]
	}
	return fields, nil
}

func (r *records) addRecord(record form) error {
	fields, err := fieldsOf(record)
	if err != nil {
		return err
	}
	if logger, logged := fields["logger_name"]; logged && fields["message"].kind == stringForm { // Jepsen's log as JSON
		_, err := r.addLine(logger.text+" "+fields["message"].text, true)
		return err
	}
	e := event{process: fields["process"], kind: fields["type"], function: fields["f"], key: fields["key"], value: fields["value"]}
	if e.byNemesis() {
		return nil
	}
	required := knownFields[:3]
	if e.kind.name() == "ok" && e.function.name() == "read" { // otherwise the read would claim nil
		required = knownFields[:4]
	}
	for _, name := range required {
		if _, present := fields[name]; !present {
			return fmt.Errorf("the operation has no field %q: %s", name, excerpt(record.source))
		}
	}
	for _, name := range []string{"exception", "error"} {
		if failure := fields[name]; failure.kind != nilForm {
			e.failure = fmt.Sprintf("%.100s", failure.source)
		}
	}
	for field := range slices.Chunk(record.items, 2) {
		if !slices.Contains(knownFields, field[0].name()) && len(r.ignored) < ignoredMax {
			r.ignored[fmt.Sprintf("%.40s", field[0].source)] = true
		}
	}
	if err := r.checkOrder(e, fields["index"], fields["time"]); err != nil {
		return err
	}
	return r.add(e)
}

// checkOrder detects files that were sorted or concatenated. As in Jepsen, the order of the events is the clock. Times
// may contradict that order slightly in a valid history, so they lead only to a note.
func (r *records) checkOrder(e event, index, time form) error {
	if n, ok := index.integer(); ok && n >= 0 { // Jepsen uses -1 for an unassigned index
		if n <= r.index {
			return fmt.Errorf("index %d follows index %d; the file must contain one history, in its original order", n, r.index)
		}
		r.index = n
	}
	switch n, ok := time.integer(); {
	case !ok:
	case e.kind.name() != "invoke":
		r.latest = max(r.latest, n)
	case n >= 0 && n < r.latest && r.early == 0:
		r.early = r.line
	}
	return nil
}
