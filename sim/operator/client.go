package operator

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Every write has a key of its own, by which the oracle finds the write in a log entry.
const (
	keyPrefix = "write-"
	keyDigits = 6
	// clientTimeout is ample for a cluster that has a leader.
	clientTimeout = 3 * tick
)

func keysIn(data []byte) (keys []string) {
	for {
		_, rest, found := bytes.Cut(data, []byte(keyPrefix))
		if !found {
			return keys
		}
		keys, data = append(keys, keyPrefix+string(rest[:keyDigits])), rest
	}
}

// accessible lists the processes that let clients in and know a leader.
func (w *world) accessible() []*process {
	return slices.DeleteFunc(w.running(), func(p *process) bool { return !p.published || p.Replica.Core.Status().Leader == 0 })
}

func (p *process) write(value []byte, done func(ok bool)) {
	p.w.writes++
	key := fmt.Sprintf("%s%0*d", keyPrefix, keyDigits, p.w.writes)
	body := state.AppendBody(nil, &mvcc.PutRequest{Key: []byte(key), Value: value})
	p.submit(replica.Request{Kind: replica.Write, Body: body}, func(r replica.Reply) {
		ok := r.Err == nil && r.Result.Err == nil
		if ok {
			p.w.observeAck(p, key)
		}
		done(ok)
	})
}

func (p *process) read(done func(ok bool)) {
	before, seen := p.w.acks, p.w.shown
	p.submit(replica.Request{Kind: replica.Read}, func(r replica.Reply) {
		if r.Err == nil {
			p.w.checkRead(p, r.View, before)
			p.w.checkReadOrder(p, r.View, seen)
		}
		done(r.Err == nil)
	})
}

// probe reads and writes through every member, and notes which members serve.
func (w *world) probe() {
	for _, p := range w.running() {
		p.ready, p.serves = false, false
		p.checkConditions()
	}
	pending := 0
	for _, p := range w.accessible() {
		pending++
		p.read(func(read bool) {
			p.ready = read
			p.write(nil, func(written bool) {
				p.serves = read && written
				pending--
			})
		})
	}
	w.runUntil(clientTimeout, func() bool { return pending == 0 })
}

// request sends an operator's request to one member, and reports whether it succeeded.
func (p *process) request(r replica.Request) bool {
	reply, responded := replica.Reply{Err: replica.ErrTimeout}, false
	p.submit(r, func(got replica.Reply) { reply, responded = got, true })
	p.w.runUntil(3*time.Second, func() bool { return responded })
	if reply.Err != nil {
		p.w.logf("the request to %v fails: %v", p, reply.Err)
	}
	return reply.Err == nil
}
