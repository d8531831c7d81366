package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	lin "github.com/holdfast-db/holdfast/linearizability"
)

// requestTimeout is how long a writer waits for an answer. A write without one by then stays ambiguous for ever.
const requestTimeout = 3 * time.Second

// afterError is how long a writer waits before it goes on with another member, so that refused requests alone don't
// keep the machine busy.
const afterError = 30 * time.Millisecond

// prefix begins all keys that writers use.
const prefix = "t/"

// writer is one client. It remembers the revisions of keys, so that its compares succeed about as often as they fail.
type writer struct {
	id      int
	round   int
	keys    int
	clients *clients
	random  *rand.Rand
	now     func() int64
	acks    *atomic.Int64
	target  int
	writes  int
	known   map[string]int64 // mod revision in the last answer
	errors  Counts           // of operations that were not acknowledged, by text
	out     []lin.Operation
	tally   Tally
	proxied int // acknowledged operations through grpc-proxy
}

// address matches the part of an error text that differs between members.
var address = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\d+(\.\d+){3}:\d+`) })

// Tally counts operations by their outcome.
type Tally struct {
	OK        int `json:"acknowledged"`
	Ambiguous int `json:"ambiguous"` // no answer, or an error after which the write may have happened
	Failed    int `json:"refused"`
}

func (t *Tally) add(o Tally) {
	t.OK, t.Ambiguous, t.Failed = t.OK+o.OK, t.Ambiguous+o.Ambiguous, t.Failed+o.Failed
}

// run sends one request after the other until ctx ends, and waits for the answer to the last one.
func (w *writer) run(ctx context.Context) {
	for ctx.Err() == nil {
		if w.random.IntN(50) == 0 {
			w.target = w.clients.drawTarget(w.random)
		}
		op := w.do(w.draw())
		switch op.Response.Outcome {
		case lin.OK:
			w.tally.OK++
			w.remember(op)
			if op.Member == grpcProxyName {
				w.proxied++
			}
			if !readOnly(op.Request) {
				w.acks.Add(1)
			}
		case lin.Failed:
			w.tally.Failed++
		default:
			w.tally.Ambiguous++
		}
		// A read that failed proves nothing and changed nothing; it would only lengthen the history.
		if op.Response.Outcome == lin.OK || !readOnly(op.Request) && op.Response.Outcome == lin.Ambiguous {
			w.out = append(w.out, op)
		}
		if op.Response.Outcome != lin.OK {
			w.errors[address().ReplaceAllString(op.Response.Error, "…")]++
			w.target = w.clients.drawTarget(w.random)
			ctxtime.Sleep(ctx, afterError)
		}
	}
}

func (w *writer) do(r lin.Request) lin.Operation {
	op := lin.Operation{Client: w.id, Call: w.now(), Member: w.clients.name(w.target), Request: r}
	// Not the round's context: the end of the round would make the request ambiguous.
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	op.Response = send(ctx, w.clients.get(w.target, w.id), r)
	op.Return = w.now()
	if op.Response.Outcome == lin.Ambiguous {
		op.Return = lin.Never
	}
	return op
}

func (w *writer) key() string { return fmt.Sprintf("%sk%05d", prefix, w.random.IntN(w.keys)) }

// value returns a value that no other write of any writer and round has.
func (w *writer) value() string {
	w.writes++
	return fmt.Sprintf("r%d.w%d.%d", w.round, w.id, w.writes)
}

// draw returns a random request.
func (w *writer) draw() lin.Request {
	switch n := w.random.IntN(100); {
	case n < 45:
		return lin.Request{Kind: lin.Put, Key: w.key(), Value: w.value()}
	case n < 60:
		return lin.Request{Kind: lin.Range, Key: w.key()}
	case n < 65:
		return w.inspect()
	case n < 70:
		from := w.key()
		return lin.Request{Kind: lin.Range, Key: from, End: rangeEnd(from)}
	case n < 76:
		return lin.Request{Kind: lin.Delete, Key: w.key()}
	case n < 90:
		return w.swap()
	default:
		return w.transfer()
	}
}

// rangeEnd returns the end of a range of up to ten keys: those that differ from this one in the last digit at most.
func rangeEnd(key string) string {
	return key[:len(key)-1] + ":" // ':' follows '9'
}

// swap writes a key if its revision is the one that this writer remembers, and reads it otherwise.
func (w *writer) swap() lin.Request {
	key := w.key()
	for k := range 20 { // look for a key whose revision is known
		if _, ok := w.known[key]; ok || k == 19 {
			break
		}
		key = w.key()
	}
	return lin.Request{
		Kind:     lin.Txn,
		Compares: []lin.Compare{{Key: key, Target: lin.TargetMod, Relation: lin.Equal, Number: w.known[key]}},
		Then:     []lin.Request{{Kind: lin.Put, Key: key, Value: w.value()}},
		Else:     []lin.Request{{Kind: lin.Range, Key: key}},
	}
}

// inspect is a transaction that only reads. It compares one key, or asks whether any key of a range has changed since
// the revision that this writer remembers of the first.
func (w *writer) inspect() lin.Request {
	key := w.key()
	compare := lin.Compare{Key: key, Target: lin.TargetMod, Relation: lin.Equal, Number: w.known[key]}
	if w.random.IntN(2) == 0 {
		compare.End, compare.Relation, compare.Number = rangeEnd(key), lin.Less, w.known[key]+1
	}
	return lin.Request{
		Kind:     lin.Txn,
		Compares: []lin.Compare{compare},
		Then:     []lin.Request{{Kind: lin.Range, Key: w.key()}},
		Else:     []lin.Request{{Kind: lin.Range, Key: key, End: compare.End}, {Kind: lin.Range, Key: w.key()}},
	}
}

// transfer writes two keys at once, deletes a third and reads the first back.
func (w *writer) transfer() lin.Request {
	n := w.random.IntN(w.keys)
	name := func(i int) string { return fmt.Sprintf("%sk%05d", prefix, (n+i)%w.keys) }
	return lin.Request{Kind: lin.Txn, Then: []lin.Request{
		{Kind: lin.Put, Key: name(0), Value: w.value()},
		{Kind: lin.Put, Key: name(1), Value: w.value()},
		{Kind: lin.Delete, Key: name(2)},
		{Kind: lin.Range, Key: name(0)},
	}}
}

// remember keeps the revisions in a reply.
func (w *writer) remember(op lin.Operation) {
	for _, kv := range op.Response.KVs {
		w.known[kv.Key] = kv.Mod
	}
	if op.Request.Kind == lin.Put {
		w.known[op.Request.Key] = op.Response.Revision
	}
	for _, r := range op.Response.Responses {
		for _, kv := range r.KVs {
			w.known[kv.Key] = kv.Mod
		}
	}
}

func readOnly(r lin.Request) bool {
	writes := func(r lin.Request) bool { return !readOnly(r) }
	return r.Kind == lin.Range || r.Kind == lin.Txn && !slices.ContainsFunc(r.Then, writes) && !slices.ContainsFunc(r.Else, writes)
}
