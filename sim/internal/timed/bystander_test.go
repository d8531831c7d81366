package timed

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// The columns of the table.
const (
	columnPut = iota
	columnGet
	columnRenewal
	columnEvent
	columns
)

var columnNames = [columns]string{"put", "get", "renewal", "event"}

const (
	probeInterval = 20 * time.Millisecond
	leaseSeconds  = 1
)

// bystander is a modest client of one member. It sends at a fixed rate, also while earlier requests wait, so that a
// stall counts for as long as it lasts. The time of an event counts from the sending of its put.
type bystander struct {
	c        *Cluster
	conn     *Connection
	stream   *Stream
	key      []byte
	lease    int64
	interval time.Duration

	// Requests that are sent while measuring is set add to samples.
	measuring bool
	samples   [columns][]time.Duration
	waiting   int      // the measured responses and events that are still to come
	problems  []string // distinct, in order
	// sibling receives the responses of the stream's other watchers.
	sibling func(*mvcc.WatchResponse)
}

func newBystander(m *Member, interval time.Duration, ttl int64) *bystander {
	b := &bystander{c: m.c, conn: m.Dial(), key: fmt.Append(nil, "modest/", m.id), lease: int64(m.id), interval: interval}
	b.stream = m.OpenStream(b.watched)
	b.stream.Watch(mvcc.WatchRequest{Key: b.key, ID: 0})
	b.conn.Send(write(&state.LeaseGrantRequest{ID: b.lease, TTL: ttl}), func(replica.Reply) { b.probe() })
	return b
}

func (b *bystander) probe() {
	var sent []byte // empty unless the event is measured
	if b.measuring {
		sent = binary.AppendUvarint(nil, uint64(b.c.Now))
		b.waiting++
	}
	b.send(columnPut, write(&mvcc.PutRequest{Key: b.key, Value: sent}))
	b.send(columnGet, replica.Request{Kind: replica.Read})
	b.send(columnRenewal, replica.Request{Kind: replica.KeepAlive, Lease: b.lease})
	b.c.After(b.interval, b.probe)
}

func (b *bystander) send(column int, r replica.Request) {
	sent, measured := b.c.Now, b.measuring
	if measured {
		b.waiting++
	}
	b.conn.Send(r, func(reply replica.Reply) {
		if err := errorOf(reply); err != nil && err != replica.ErrLeaderChanged { // the server repeats such a read
			b.report(fmt.Sprintf("%s: %v", columnNames[column], err))
		} else if column == columnRenewal && reply.TTL <= 0 {
			b.report("the lease expired although it was kept alive")
		}
		if measured {
			b.record(column, sent)
		}
	})
}

func (b *bystander) watched(r *mvcc.WatchResponse) {
	if r.ID != 0 {
		b.sibling(r)
		return
	}
	if r.Canceled {
		b.report("the watch was canceled")
	}
	for _, e := range r.Events {
		if sent, n := binary.Uvarint(e.KV.Value); n > 0 {
			b.record(columnEvent, time.Duration(sent))
		}
	}
}

func (b *bystander) record(column int, sent time.Duration) {
	b.samples[column] = append(b.samples[column], b.c.Now-sent)
	b.waiting--
}

func (b *bystander) report(problem string) {
	if !slices.Contains(b.problems, problem) {
		b.problems = append(b.problems, problem)
	}
}

// takeP90 returns the 90th percentile of each column, and discards the samples.
func (b *bystander) takeP90() (p90 [columns]time.Duration) {
	for column, samples := range b.samples {
		if len(samples) == 0 {
			b.report("no " + columnNames[column] + " has completed")
			continue
		}
		slices.Sort(samples)
		p90[column], b.samples[column] = samples[(len(samples)*9+9)/10-1], nil
	}
	return p90
}

func write(body state.Body) replica.Request {
	return replica.Request{Kind: replica.Write, Body: state.AppendBody(nil, body)}
}

func errorOf(r replica.Reply) error {
	if r.Err == nil && r.Result != nil {
		return r.Result.Err
	}
	return r.Err
}
