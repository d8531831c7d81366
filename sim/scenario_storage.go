package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// noteView: the scenario chooses what the explorer shows. Note.What names the view.
const noteView NoteKind = "view"

var viewNames = []string{"cluster", "wal", "mvcc", "snapshot", "history"}

// viewStep is "view NAME [MEMBER]". The counters of the WAL view start at the first one.
type viewStep struct {
	name string
	of   Target
}

func (t *tokens) viewStep() (step, error) {
	t.Next()
	if !slices.Contains(viewNames, t.Peek()) {
		return nil, t.WantOf("a view", viewNames)
	}
	d := &viewStep{name: t.Next()}
	if t.Done() {
		return d, nil
	}
	var err error
	d.of, err = t.target()
	return d, err
}

func (d *viewStep) run(w *World, s *statement) {
	note := Note{Kind: noteView, What: d.name, Line: s.line, Text: s.text}
	if d.of != (Target{}) {
		n := w.target(d.of)
		if n == nil {
			w.scenarioFails(s, "there is no member %s to show", d.of)
			return
		}
		note.Node = uint8(n.id)
	}
	if w.scenario.viewedAt == 0 {
		w.scenario.viewedAt = w.now
		for _, n := range w.nodes {
			n.disk.viewed = viewBase{n.disk.wal.syncCount, n.checker.shadow.last()}
		}
	}
	w.observer.note(note)
}

// changeStep is "delete KEY" or "compact REVISION", with the options of a put. The scenario
// continues when the request is acknowledged, or with "compact REVISION refused REASON" when it is refused.
type changeStep struct {
	kind    opKind
	body    state.Body
	ask     putStep
	refusal error // the expected error; nil: the request must succeed
}

// compactRefusals are the reasons that may follow "refused".
var compactRefusals = map[string]error{"future": mvcc.ErrFutureRevision, "compacted": mvcc.ErrCompacted}

func (t *tokens) changeStep() (step, error) {
	d := &changeStep{}
	d.ask.value = t.Next()
	d.ask.label = t.Peek()
	if d.ask.value == "delete" {
		if t.Done() {
			return nil, t.Want("a key")
		}
		d.kind, d.body = opDelete, &mvcc.DeleteRangeRequest{Key: []byte(t.Next())}
		return d, d.ask.more(t)
	}
	revision, err := t.Number()
	if err != nil {
		return nil, err
	}
	d.kind, d.body = opCompact, &state.CompactRequest{Revision: revision}
	if err := d.ask.more(t); err != nil || !t.Take("refused") {
		return d, err
	}
	if d.refusal = compactRefusals[t.Peek()]; d.refusal == nil {
		return nil, t.WantOf("the reason for the refusal", []string{"future", "compacted"})
	}
	t.Next()
	return d, d.ask.more(t)
}

func (d *changeStep) run(w *World, s *statement) {
	o := &op{kind: d.kind, given: true, by: d.ask.by, body: d.body}
	w.scenario.labels[d.ask.label] = o
	if d.refusal == nil {
		w.askAndWait(s, o, d.ask.on)
		return
	}
	w.askMember(s, o, d.ask.on)
	w.runUntil(w.now+stepTimeout, func() bool { return o.answer != AnswerPending })
	if !errors.Is(o.why(), d.refusal) {
		w.scenarioFails(s, "the compaction %s", foundOutcome(w, o))
	}
}

// repeatedValueMax bounds the value of a put with "repeat", in bytes.
const repeatedValueMax = 1 << 20

// repeat reads the N of "put KEY VALUE repeat N".
func (d *putStep) repeat(t *tokens) error {
	times, err := t.NumberIn(1, int64(max(1, repeatedValueMax/len(d.value))), "repetitions")
	if err == nil {
		d.value = strings.Repeat(d.value, int(times))
	}
	return err
}

// storageText is op.short for the requests that this file adds; "" for the others.
func (o *op) storageText() string {
	if !o.given {
		return ""
	}
	switch body := o.body.(type) {
	case *mvcc.DeleteRangeRequest:
		return "deletes " + shortened(string(body.Key), 24)
	case *state.CompactRequest:
		return fmt.Sprint("compacts at revision ", body.Revision)
	}
	if o.query != nil && o.query.Revision != 0 {
		return fmt.Sprintf("reads %s at revision %d", shortened(string(o.query.Key), 24), o.query.Revision)
	}
	return ""
}
