package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/course/service"
)

// sequence is the history of one client and one key. An entry's index is also its time.
type sequence struct {
	ops []*operation
	now int64
}

// perform adds an operation with one entry. A value in brackets is a mark.
func (s *sequence) perform(kind service.Kind, value, result string) *operation {
	op := &operation{Operation: service.Operation{Kind: kind, Key: "x", Value: value}, client: &client{name: "c1"}, known: true, result: result}
	if strings.HasPrefix(value, "[") {
		op.mark = value
	}
	s.log(op, "write "+value)
	op.answer = &response{request: op.entries[0].request}
	op.call = 2 * s.now
	op.ret = op.call + 1
	op.ended = time.Duration(s.now)
	s.ops = append(s.ops, op)
	return op
}

func (s *sequence) log(op *operation, text string) {
	s.now++
	op.entries = append(op.entries, &entry{Entry: service.Entry{Index: uint64(s.now), Request: text},
		request: &request{op: op, text: text}, appliedAt: time.Duration(s.now)})
}

func (s *sequence) requireEnding(t *testing.T, want string) {
	t.Helper()
	if f := judgeHistory(s.ops); f == nil || !strings.HasSuffix(f.reason, want) {
		t.Errorf("got %+v, want a reason that ends with %s", f, want)
	}
}

func TestEntriesOfSecondEffect(t *testing.T) {
	var s sequence
	write := s.perform(service.Append, "[1]", "")
	s.log(write, "write [1]")
	s.log(write, "write [1]")
	s.perform(service.Get, "", "[1][1]")
	s.requireEnding(t, `ran twice (its requests, including any ignored copies, are entries 1, 2, 3): c1's Get("x") returned "[1][1]"`)
}

func TestSuspectWithoutMark(t *testing.T) {
	for result, want := range map[string]string{
		"a": `a second effect of c1's Put("x", "a") would explain the result, and entry 3 is a copy of that request`,
		"c": "which no order of the operations explains (entry 7)",
	} {
		var s sequence
		first := s.perform(service.Put, "a", "")
		second := s.perform(service.Put, "b", "a")
		s.log(first, "write a")
		s.log(second, "write b")
		s.log(first, "register")
		s.log(first, "register")
		s.perform(service.Get, "", result)
		s.requireEnding(t, want)
	}
}
