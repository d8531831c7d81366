package sim

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// acknowledgedPut runs the world until a put has succeeded, and returns that put.
func acknowledgedPut(t *testing.T, w *World) *op {
	t.Helper()
	w.runUntil(w.now+second, nil)
	for _, o := range w.load.ops {
		if _, put := o.body.(*mvcc.PutRequest); put && o.answer == AnswerOK && o.result.Err == nil {
			return o
		}
	}
	t.Fatal("no put has succeeded")
	return nil
}

// commitAgain presents a command with the ID of o to the oracle.
func commitAgain(w *World, o *op, body state.Body) {
	c := &state.Encoded{ID: replica.RequestIDOf(o.request), Caller: o.caller, Body: state.AppendBody(nil, body)}
	w.oracle.command(&raft.Entry{Index: raft.Index(len(w.oracle.log) + 1)}, c, body)
}

func TestClientChecksReportPlantedErrors(t *testing.T) {
	const sharedID = "R10 an ID names one request"
	other := &mvcc.PutRequest{Key: []byte("other")}
	for name, c := range map[string]struct {
		check string // a prefix; "" if no check may fail
		plant func(w *World, o *op)
	}{
		"a true duplicate":            {"", func(w *World, o *op) { commitAgain(w, o, o.body) }},
		"another command with the ID": {sharedID, func(w *World, o *op) { commitAgain(w, o, other) }},
		"the result of another command": {sharedID, func(w *World, o *op) {
			o.body = other
			w.checkWriteResult(o, o.result)
		}},
		"the result of an equal, earlier command": {sharedID, func(w *World, o *op) {
			o.arrived = w.now + 1
			w.checkWriteResult(o, o.result)
		}},
		"a fork alone": {"", func(w *World, _ *op) { w.endForked("planted") }},
		"an applied refusal before a fork": {"R10 a refused request has no effect", func(w *World, o *op) {
			o.serverAnswer = AnswerRefused
			w.endForked("planted")
		}},
		"a wrong revision before a fork": {"C1 history", func(w *World, o *op) {
			o.result.Revision++
			w.endForked("planted")
		}},
	} {
		got := failedCheck(t, func(w *World) { c.plant(w, acknowledgedPut(t, w)) })
		if !strings.HasPrefix(got, c.check) || (got == "") != (c.check == "") {
			t.Errorf("%s: reported by %q, want %q", name, got, c.check)
		}
	}
}
