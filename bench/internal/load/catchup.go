package load

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

// catchUp begins a watch in the past. The request ends with the newest event.
type catchUp struct {
	*Pool
	create []byte
	last   []byte // the newest value
}

// CatchUp writes events, and returns a Sender whose every request replays all of those events with a new watcher.
func (t *Target) CatchUp(ctx context.Context, events int) (Sender, error) {
	var before etcdserverpb.RangeResponse
	if err := t.Ask(ctx, kv+"Range", &etcdserverpb.RangeRequest{Key: t.Keys.key(0)}, &before); err != nil {
		return nil, err
	}
	if err := all(ctx, t.Calls(t.Keys.Put()), int64(events-1)); err != nil {
		return nil, err
	}
	c := &catchUp{Pool: t.Pool, last: binary.BigEndian.AppendUint64([]byte("the last event"), rand.Uint64())}
	if err := t.Ask(ctx, kv+"Put", &etcdserverpb.PutRequest{Key: t.Keys.key(0), Value: c.last}, &etcdserverpb.PutResponse{}); err != nil {
		return nil, err
	}
	var err error
	c.create, err = proto.Marshal(&etcdserverpb.WatchRequest{RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{
		CreateRequest: &etcdserverpb.WatchCreateRequest{Key: []byte(t.Keys.Prefix), RangeEnd: t.Keys.end(), StartRevision: before.Header.Revision + 1}}})
	return c, err
}

func (c *catchUp) Start(connection int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	w := &watcher{last: c.last, done: done}
	var err error
	if w.stream, err = c.Open(connection, watchCall, w); err != nil {
		return buf, err
	}
	return buf, w.stream.Send(c.create)
}

// watcher is one request of a catchUp.
type watcher struct {
	stream *grpcclient.Stream
	last   []byte
	heard  bool // of the last event
	done   grpcclient.Receiver
}

func (w *watcher) Message(m []byte) {
	if !w.heard && bytes.Contains(m, w.last) {
		w.heard = true
		w.stream.Cancel()
	}
}

func (w *watcher) End(err error) {
	switch {
	case w.heard:
		err = nil
	case err == nil:
		err = errStreamEnded
	}
	w.done.End(err)
}
