package load

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

const watchCall = "/etcdserverpb.Watch/Watch"

// fanOut puts one key that many watch. A request ends when the last of the watchers has its event.
type fanOut struct {
	*Pool
	watchers int
	put      *template
	mark     [8]byte // stands before a put's number, in its value

	mu      sync.Mutex
	number  uint64
	pending map[uint64]*event
	created int
	ready   chan error // hears when all watchers are there, or an error before that
}

// event is a put whose event some watchers have yet to receive.
type event struct {
	done grpcclient.Receiver
	left int
}

// FanOut creates the watchers, on one stream for each connection, and returns a Sender that puts their key.
func (t *Target) FanOut(ctx context.Context, watchers int) (Sender, error) {
	keys := t.Keys
	keys.Count, keys.ValueBytes = 1, max(keys.ValueBytes, 16) // a mark and a number have to find room
	f := &fanOut{
		Pool: t.Pool, watchers: watchers, pending: map[uint64]*event{}, ready: make(chan error, t.Connections()+1),
		put: keys.template(kv+"Put", &etcdserverpb.PutRequest{Key: keys.sample(), Value: keys.value()}),
	}
	binary.BigEndian.PutUint64(f.mark[:], rand.Uint64())
	create, err := proto.Marshal(&etcdserverpb.WatchRequest{RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{
		CreateRequest: &etcdserverpb.WatchCreateRequest{Key: keys.key(0)}}})
	if err != nil {
		return nil, err
	}
	for i := range t.Connections() {
		stream, err := t.Open(i, watchCall, f)
		if err != nil {
			return nil, err
		}
		for range (watchers + i) / t.Connections() { // so that the sum is right
			if err := stream.Send(create); err != nil {
				return nil, err
			}
		}
		t.Flush(i)
	}
	select {
	case err := <-f.ready:
		return f, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (f *fanOut) Start(connection int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	from := len(buf)
	method, buf := f.put.make(buf, 0)
	f.mu.Lock()
	f.number++
	number := f.number
	f.pending[number] = &event{done, f.watchers}
	f.mu.Unlock()
	value := buf[from+f.put.values[0]:]
	copy(value, f.mark[:])
	binary.BigEndian.PutUint64(value[len(f.mark):], number)
	err := f.Call(connection, method, buf, &putAnswer{f, number})
	if err != nil {
		f.take(number)
	}
	f.Flush(connection) // the last event of the put before may have come on another connection
	return buf, err
}

// take removes a pending put, and returns the put's receiver, or nil if the put was already removed.
func (f *fanOut) take(number uint64) grpcclient.Receiver {
	f.mu.Lock()
	defer f.mu.Unlock()
	e := f.pending[number]
	if e == nil {
		return nil
	}
	delete(f.pending, number)
	return e.done
}

// putAnswer ends a request whose put has failed, because no watcher will get an event for that put.
type putAnswer struct {
	fan    *fanOut
	number uint64
}

func (*putAnswer) Message([]byte) {}

func (p *putAnswer) End(err error) {
	if err == nil {
		return
	}
	if done := p.fan.take(p.number); done != nil {
		done.End(err)
	}
}

// Message handles a watch response, which confirms the watch's creation or carries events.
func (f *fanOut) Message(m []byte) {
	at := bytes.Index(m, f.mark[:])
	if at < 0 {
		f.count(m)
		return
	}
	for ; at >= 0; at = bytes.Index(m, f.mark[:]) {
		m = m[at+len(f.mark):]
		f.heard(binary.BigEndian.Uint64(m))
	}
}

func (f *fanOut) heard(number uint64) {
	f.mu.Lock()
	e := f.pending[number]
	if e == nil { // its run is over
		f.mu.Unlock()
		return
	}
	e.left--
	last := e.left == 0
	if last {
		delete(f.pending, number)
	}
	f.mu.Unlock()
	if last {
		e.done.End(nil)
	}
}

// count waits for the watchers to be created.
func (f *fanOut) count(m []byte) {
	var response etcdserverpb.WatchResponse
	if err := proto.Unmarshal(m, &response); err != nil || response.Canceled {
		f.End(errors.Join(err, errors.New("a watch was refused: "+response.CancelReason)))
		return
	}
	if !response.Created {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.created++; f.created == f.watchers {
		f.ready <- nil
	}
}

// End handles the end of a connection's watch stream. The pending puts fail.
func (f *fanOut) End(err error) {
	if err == nil {
		err = errStreamEnded
	}
	select {
	case f.ready <- err:
	default:
	}
	f.mu.Lock()
	pending := f.pending
	f.pending = map[uint64]*event{}
	f.mu.Unlock()
	for _, e := range pending {
		e.done.End(err)
	}
}
