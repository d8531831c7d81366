package rpc

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	testpb "google.golang.org/grpc/interop/grpc_testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// waitAtMost waits until a value is at most a bound.
func waitAtMost(t *testing.T, what string, bound int, value func() int) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if got := value(); got > bound {
			return fmt.Errorf("%s: %d, want at most %d", what, got, bound)
		}
		return nil
	})
}

func heapBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// Connections that are opened, reset and dropped at arbitrary points leak no resources.
func TestNothingIsLeft(t *testing.T) {
	count := 10000
	if testing.Short() {
		count = 200
	}
	s := startServer(t, func(s *testServer) { s.web = webHandler() })
	vanish := func(i int) {
		conn, err := net.Dial("tcp", s.address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		r := &rawClient{t: t, conn: conn, framer: http2.NewFramer(conn, conn)}
		r.coder = hpack.NewEncoder(&r.block)
		if i%10 == 0 {
			return
		}
		r.conn.Write([]byte(http2.ClientPreface))
		r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(rand.IntN(3) * 1000)})
		for id := uint32(1); id < 20; id += 2 {
			switch rand.IntN(6) {
			case 0:
				r.call(id, 30_000)
			case 1:
				r.open(id)
			case 2:
				r.call(id, 30_000)
				r.framer.WriteRSTStream(id, http2.ErrCodeCancel)
			case 3:
				r.open(id, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_FullDuplexCall_FullMethodName, "content-type", "application/grpc")
				r.framer.WriteData(id, false, framed(output(30_000))[:rand.IntN(8)+1])
			case 4:
				r.open(id, ":method", "POST", ":scheme", "http", ":path", "/echo")
			case 5:
				r.open(id, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_EmptyCall_FullMethodName, "content-type", "application/grpc")
				r.framer.WriteData(id, true, framed(&testpb.Empty{}))
			}
		}
		if tcp, ok := r.conn.(*net.TCPConn); ok && i%2 == 0 {
			tcp.SetLinger(0) // close with a TCP reset
		}
	}
	vanish(1)
	goroutines, heap := runtime.NumGoroutine(), heapBytes()
	for i := range count {
		vanish(i)
	}
	waitAtMost(t, "goroutines", goroutines+2, runtime.NumGoroutine)
	waitAtMost(t, "heap", heap+4<<20, heapBytes)
	waitAtMost(t, "connections", 0, func() int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.conns)
	})
}

// The number of handlers that run for reset streams is bounded (CVE-2023-44487).
func TestRapidReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running, most atomic.Int64
		finish := make(chan struct{})
		s := startPipeServer(t, func(s *testServer) {
			s.Unary = func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
				most.Store(max(most.Load(), running.Add(1)))
				defer running.Add(-1)
				<-finish // ignores its context
				return handler(ctx, r)
			}
		})
		r := s.raw(t)
		go r.discardFrames()
		go func() {
			for id := uint32(1); id < 100_000; id += 2 {
				r.call(id, 5)
				if r.framer.WriteRSTStream(id, http2.ErrCodeCancel) != nil {
					return
				}
			}
		}()
		poll.Until(t, "the limit of abandoned handlers", func() bool { return running.Load() >= abandonedMax })
		time.Sleep(time.Second) // until the server stops reading
		if n := running.Load(); n > abandonedMax+10 {
			t.Errorf("%d handlers run", n)
		}
		r.conn.SetWriteDeadline(time.Now()) // the client sends no more
		close(finish)
		waitAtMost(t, "handlers at the end", 0, func() int { return int(running.Load()) })
	})
}

// A client that reads nothing holds a bounded amount of memory: its handlers block, and the server stops reading from
// it.
func TestSlowReader(t *testing.T) {
	s := startServer(t)
	before := heapBytes()
	r := s.raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1<<31 - 1})
	r.framer.WriteWindowUpdate(0, 1<<30)
	r.conn.SetWriteDeadline(time.Now().Add(time.Second))
	sent := 0
	for ; sent < 3_000_000; sent++ { // SETTINGS acknowledgements are not flow-controlled
		if r.framer.WriteSettings() != nil {
			break
		}
	}
	if sent == 3_000_000 {
		t.Error("the server goes on reading from a client that reads nothing")
	}
	if grown := heapBytes() - before; grown > 4<<20 {
		t.Errorf("%d bytes for a client that reads nothing", grown)
	}
}

// Streams that are reset while their responses wait for the connection's window leak no resources.
func TestResetWhileWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t)
		r := s.raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1<<31 - 1})
		id := uint32(1)
		r.call(id, 100_000) // fills the connection's window
		before := heapBytes()
		go r.discardFrames()
		for range 500 {
			for i := range uint32(100) {
				r.call(id+2+2*i, 5)
			}
			synctest.Wait() // the responses wait for the window
			for range 100 {
				id += 2
				r.framer.WriteRSTStream(id, http2.ErrCodeCancel)
			}
		}
		waitAtMost(t, "heap", before+4<<20, heapBytes)
	})
}

// Stop closes a connection whose reader is waiting for handlers that ignore their contexts.
func TestStopDoesntWaitForHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		defer close(finish)
		s := startPipeServer(t, func(s *testServer) {
			s.Unary = func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
				<-finish
				return nil, context.Canceled
			}
		})
		r := s.raw(t)
		go r.discardFrames()
		go func() {
			for id := uint32(1); id < 1000; id += 2 {
				r.call(id, 5)
				r.framer.WriteRSTStream(id, http2.ErrCodeCancel)
			}
		}()
		synctest.Wait()
		c := s.all()[0]
		c.mu.Lock()
		busy := c.isBusy()
		c.mu.Unlock()
		if !busy {
			t.Fatal("the reader doesn't wait for the handlers")
		}
		stopped := make(chan struct{})
		go func() {
			s.Stop()
			close(stopped)
		}()
		select {
		case <-stopped:
		case <-time.After(5 * time.Second):
			t.Error("it waits")
		}
	})
}

// A complete response holds memory until the client reads it. A client that keeps reading, however slowly, receives all
// of it.
func TestStalledResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, func(s *testServer) { s.StallTimeout = 300 * time.Millisecond })
		r := s.raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 10})
		r.call(1, 100)
		if got := r.outcome(1); got != "reset INTERNAL_ERROR" {
			t.Error(got)
		}
		r.call(3, 100)
		var updates sync.WaitGroup
		defer updates.Wait()
		updates.Go(func() {
			for range 12 {
				time.Sleep(100 * time.Millisecond)
				r.framer.WriteWindowUpdate(3, 20)
			}
		})
		if got := r.outcome(3); got != "status 0" {
			t.Error(got)
		}
	})
}

func TestHeaderFieldsAreLimited(t *testing.T) {
	const usual = 6 // the fields of every call
	s := startServer(t, func(s *testServer) { s.HeaderBytesMax = 64 << 10 })
	for fields, want := range map[int]string{headerFieldsMax: "status 0", headerFieldsMax + 1: "status 8"} {
		r := s.raw(t)
		r.open(1, slices.Repeat([]string{"a", "b"}, fields-usual)...)
		r.framer.WriteData(1, true, framed(&testpb.SimpleRequest{}))
		if got := r.outcome(1); got != want {
			t.Errorf("%d fields: %s, want %s", fields, got, want)
		}
	}
}

func TestSettingsAreLimited(t *testing.T) {
	s := startServer(t)
	for entries, want := range map[int]string{settingsMax: "status 0", settingsMax + 1: "goaway ENHANCE_YOUR_CALM SETTINGS has more than 100 entries"} {
		r := s.raw(t, slices.Repeat([]http2.Setting{{ID: http2.SettingInitialWindowSize, Val: 1000}}, entries)...)
		r.call(1, 5)
		if got := r.outcome(1); got != want {
			t.Errorf("%d entries: %s, want %s", entries, got, want)
		}
	}
}

// A header must be complete in time, however its client divides it. A client that finishes a divided header may stay.
func TestUnfinishedHeaderEndsConnection(t *testing.T) {
	begin := func(r *rawClient) {
		r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: r.fields()})
	}
	for name, c := range map[string]struct {
		send   func(*rawClient)
		closed bool
	}{
		"no continuation": {begin, true},
		"half a frame": {func(r *rawClient) {
			r.conn.Write([]byte{0, 0, 20, byte(http2.FrameHeaders), byte(http2.FlagHeadersEndHeaders), 0, 0, 0, 1, 0x83})
		}, true},
		"empty continuations": {func(r *rawClient) {
			begin(r)
			for i := 0; i < 20 && r.framer.WriteContinuation(1, false, nil) == nil; i++ {
				time.Sleep(time.Second)
			}
		}, true},
		"finished in time": {func(r *rawClient) {
			begin(r)
			time.Sleep(4 * time.Second)
			r.framer.WriteContinuation(1, true, nil)
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startPipeServer(t)
			r := s.raw(t)
			go r.discardFrames()
			c.send(r)
			time.Sleep(2 * s.HandshakeTimeout)
			if closed := len(s.all()) == 0; closed != c.closed {
				t.Errorf("%s: closed is %t", name, closed)
			}
		})
	}
}

// DropSlow is asked about a message that stays unsent for StallTimeout, but not about a long stream of messages that
// each take less.
func TestSlowResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, func(s *testServer) {
			s.StallTimeout = time.Second
			s.DropSlow = func(net.Conn, string) bool { return true }
		})
		r := s.raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		read := func(id uint32) string {
			done := make(chan struct{})
			var updates sync.WaitGroup
			defer updates.Wait()
			defer close(done)
			updates.Go(func() {
				for {
					select {
					case <-done:
						return
					case <-time.After(100 * time.Millisecond):
						r.framer.WriteWindowUpdate(0, 32<<10)
						r.framer.WriteWindowUpdate(id, 32<<10)
					}
				}
			})
			return r.outcome(id)
		}
		r.call(1, 1<<20)
		if got := read(1); got != "reset INTERNAL_ERROR" {
			t.Error("one large message:", got)
		}
		r.openMethod(3, testpb.TestService_StreamingOutputCall_FullMethodName)
		parts := slices.Repeat([]*testpb.ResponseParameters{{Size: 64 << 10}}, 16)
		r.framer.WriteData(3, true, framed(&testpb.StreamingOutputCallRequest{ResponseParameters: parts}))
		if got := read(3); got != "status 0" {
			t.Error("the same bytes in small messages:", got)
		}
	})
}
