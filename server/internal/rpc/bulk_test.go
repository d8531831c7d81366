package rpc

import (
	"bytes"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
	testpb "google.golang.org/grpc/interop/grpc_testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Clients that stop reading hold all bulk buffers, but no more. Other clients still get intact responses, and the
// buffers return when the stalled clients disconnect.
func TestBulkBuffersAreBounded(t *testing.T) {
	const limit = 2
	s := startServer(t, func(s *testServer) { s.bulkLent = make(chan struct{}, limit) })
	var stalled []*rawClient
	for range limit + 1 {
		r := s.raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		r.conn.SetDeadline(time.Now().Add(time.Minute))
		r.framer.WriteWindowUpdate(0, 1<<30)
		r.call(1, 8<<20) // more than the sockets' buffers hold
		stalled = append(stalled, r)
	}
	poll.Until(t, "the stalled clients to hold exactly all bulk buffers", func() bool {
		writing, bulk := s.writers()
		return writing == len(stalled) && bulk == limit
	})
	readLargeResponses(t, s)
	for _, r := range stalled {
		r.conn.Close()
	}
	readLargeResponses(t, s)
	poll.Until(t, "the return of the bulk buffers", func() bool { return len(s.bulkLent) == 0 })
}

// writers counts the connections that are writing, and those that hold a bulk buffer.
func (s *testServer) writers() (writing, bulk int) {
	s.mu.Lock()
	var conns []*conn
	for c := range s.conns {
		conns = append(conns, c)
	}
	s.mu.Unlock()
	for _, c := range conns {
		c.mu.Lock()
		if c.writing {
			writing++
		}
		if c.bulk != nil {
			bulk++
		}
		c.mu.Unlock()
	}
	return writing, bulk
}

func readLargeResponses(t *testing.T, s *testServer) {
	var clients sync.WaitGroup
	for i := range int32(3) {
		client, size := s.client(t), 1<<20+i
		clients.Go(func() {
			want := payload(size).Body
			for range 2 {
				r, err := client.UnaryCall(within(t, time.Minute), &testpb.SimpleRequest{ResponseSize: size})
				if err != nil || !bytes.Equal(r.Payload.Body, want) {
					t.Errorf("the response of %d bytes is wrong: %v", size, err)
				}
			}
		})
	}
	clients.Wait()
}
