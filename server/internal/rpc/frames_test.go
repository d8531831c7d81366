package rpc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/protobuf/proto"
)

// rawClient sends arbitrary frames.
type rawClient struct {
	t      testing.TB
	conn   net.Conn
	framer *http2.Framer
	block  bytes.Buffer
	coder  *hpack.Encoder
}

// rawConnect connects without a preface.
func (s *testServer) rawConnect(t testing.TB) *rawClient {
	t.Helper()
	conn, err := s.connect(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(hangLimit))
	r := &rawClient{t: t, conn: conn, framer: http2.NewFramer(conn, conn)}
	r.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	r.coder = hpack.NewEncoder(&r.block)
	return r
}

// raw connects and sends the preface.
func (s *testServer) raw(t testing.TB, settings ...http2.Setting) *rawClient {
	t.Helper()
	r := s.rawConnect(t)
	io.WriteString(r.conn, http2.ClientPreface)
	r.framer.WriteSettings(settings...)
	return r
}

// discardFrames reads until the connection is closed. Unlike a socket, a pipe has no buffer for unread frames.
func (r *rawClient) discardFrames() { io.Copy(io.Discard, r.conn) }

// fields encodes a header. Names and values alternate; the usual ones come first, unless the
// first name is a pseudo header.
func (r *rawClient) fields(more ...string) []byte {
	r.block.Reset()
	all := more
	if len(more) == 0 || more[0][0] != ':' {
		all = append([]string{":method", "POST", ":scheme", "http", ":path", testpb.TestService_UnaryCall_FullMethodName,
			":authority", "x", "content-type", "application/grpc", "te", "trailers"}, more...)
	}
	for i := 0; i < len(all); i += 2 {
		r.coder.WriteField(hpack.HeaderField{Name: all[i], Value: all[i+1]})
	}
	return r.block.Bytes()
}

// open opens a stream without ending it.
func (r *rawClient) open(id uint32, more ...string) {
	r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: r.fields(more...), EndHeaders: true})
}

// call sends a complete request for a response of the given size.
func (r *rawClient) call(id uint32, size int32) {
	r.open(id)
	r.framer.WriteData(id, true, framed(&testpb.SimpleRequest{ResponseSize: size}))
}

func framed(m proto.Message) []byte {
	body, _ := proto.Marshal(m)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

// outcome reads until a stream or the connection ends, and describes the end: "reset CODE", "goaway CODE TEXT", "status
// N" for a gRPC or HTTP status, or the read error.
func (r *rawClient) outcome(id uint32) string {
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			return err.Error()
		}
		switch f := f.(type) {
		case *http2.RSTStreamFrame:
			if f.StreamID == id {
				return "reset " + f.ErrCode.String()
			}
		case *http2.GoAwayFrame:
			return "goaway " + f.ErrCode.String() + " " + string(f.DebugData())
		case *http2.MetaHeadersFrame:
			if f.StreamID == id && f.StreamEnded() {
				for _, field := range f.Fields {
					if field.Name == "grpc-status" {
						return "status " + field.Value
					}
				}
				return "status " + f.PseudoValue("status")
			}
		}
	}
}

// Each violation of RFC 9113 gets the specified error. The connection stays usable after a stream error.
func TestBrokenRules(t *testing.T) {
	s := startServer(t)
	const stream, connection = true, false
	for _, c := range []struct {
		rule   string
		broken func(*rawClient)
		goesOn bool
		want   string
	}{
		{"§4.2 a frame of more than 16 KiB", func(r *rawClient) { r.open(1); r.framer.WriteData(1, false, make([]byte, frameBytes+1)) }, connection, "goaway FRAME_SIZE_ERROR"},
		{"§4.3 a header that can't be decompressed", func(r *rawClient) {
			r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0xff, 0xff, 0xff, 0xff, 0xff}, EndHeaders: true})
		}, connection, "goaway COMPRESSION_ERROR"},
		{"§5.1 DATA on an idle stream", func(r *rawClient) { r.framer.WriteData(1, true, nil) }, connection, "goaway PROTOCOL_ERROR"},
		{"§5.1 RST_STREAM on an idle stream", func(r *rawClient) { r.framer.WriteRSTStream(1, http2.ErrCodeCancel) }, connection, "goaway PROTOCOL_ERROR"},
		{"§5.1 WINDOW_UPDATE on an idle stream", func(r *rawClient) { r.framer.WriteWindowUpdate(1, 1) }, connection, "goaway PROTOCOL_ERROR"},
		{"§5.1 DATA after the end", func(r *rawClient) {
			r.open(1, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_EmptyCall_FullMethodName, "content-type", "application/grpc")
			r.framer.WriteData(1, true, framed(&testpb.Empty{}))
			r.framer.WriteData(1, true, nil)
		}, stream, "reset STREAM_CLOSED"},
		{"§5.1.1 an even stream", func(r *rawClient) { r.open(2) }, connection, "goaway PROTOCOL_ERROR"},
		{"§5.1 HEADERS after the end", func(r *rawClient) {
			r.call(1, 5)
			r.outcome(1)
			r.open(1)
		}, connection, "goaway STREAM_CLOSED"},
		{"§5.1.1 a lower stream than before", func(r *rawClient) { r.open(1); r.open(5); r.open(3) }, connection, "goaway PROTOCOL_ERROR"},
		{"§6.2 another frame within a header", func(r *rawClient) {
			r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: r.fields()})
			r.framer.WritePing(false, [8]byte{})
		}, connection, "goaway PROTOCOL_ERROR"},
		{"§6.5.2 a window of 2^31", func(r *rawClient) {
			r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 31})
		}, connection, "goaway FLOW_CONTROL_ERROR"},
		{"§6.5.2 frames of 1 byte", func(r *rawClient) { r.framer.WriteSettings(http2.Setting{ID: http2.SettingMaxFrameSize, Val: 1}) }, connection, "goaway PROTOCOL_ERROR"},
		{"§6.9 an update by 0", func(r *rawClient) { r.framer.AllowIllegalWrites = true; r.framer.WriteWindowUpdate(0, 0) }, connection, "goaway PROTOCOL_ERROR"},
		{"§6.9.1 the connection's window exceeds 2^31-1", func(r *rawClient) { r.framer.WriteWindowUpdate(0, 1<<31-1) }, connection, "goaway FLOW_CONTROL_ERROR"},
		{"§6.9.1 a stream's window exceeds 2^31-1", func(r *rawClient) { r.open(1); r.framer.WriteWindowUpdate(1, 1<<31-1) }, stream, "reset FLOW_CONTROL_ERROR"},
		{"§8.1 trailers that don't end the request", func(r *rawClient) { r.open(1); r.open(1) }, stream, "reset PROTOCOL_ERROR"},
		{"§8.1.1 a wrong content-length", func(r *rawClient) { r.open(1, "content-length", "3"); r.framer.WriteData(1, true, []byte("12")) }, stream, "reset PROTOCOL_ERROR"},
		{"§8.2.1 a name in capitals", func(r *rawClient) { r.open(1, "Name", "x") }, stream, "reset PROTOCOL_ERROR"},
		{"§8.2.2 a field of HTTP/1.1", func(r *rawClient) { r.open(1, "connection", "close") }, stream, "reset PROTOCOL_ERROR"},
		{"§8.2.2 another te than trailers", func(r *rawClient) { r.open(1, "te", "gzip") }, stream, "reset PROTOCOL_ERROR"},
		{"§8.3.1 no path", func(r *rawClient) { r.open(1, ":method", "POST", ":scheme", "http") }, stream, "reset PROTOCOL_ERROR"},
		{"§8.3 two methods", func(r *rawClient) { r.open(1, ":method", "POST", ":method", "POST", ":scheme", "http", ":path", "/") }, stream, "reset PROTOCOL_ERROR"},
		{"§8.4 PUSH_PROMISE", func(r *rawClient) {
			r.framer.WritePushPromise(http2.PushPromiseParam{StreamID: 1, PromiseID: 2, EndHeaders: true})
		}, connection, "goaway PROTOCOL_ERROR"},
		{"gRPC: GET", func(r *rawClient) {
			r.open(1, ":method", "GET", ":scheme", "http", ":path", "/a/b", "content-type", "application/grpc")
		}, stream, "status 13"},
		{"gRPC: a bad timeout", func(r *rawClient) { r.open(1, "grpc-timeout", "1x") }, stream, "status 13"},
		{"gRPC: an unknown compression", func(r *rawClient) { r.open(1, "grpc-encoding", "lzw") }, stream, "status 12"},
		{"gRPC: half a message", func(r *rawClient) { r.open(1); r.framer.WriteData(1, true, []byte{0, 0, 0, 0, 9, 1}) }, stream, "status 13"},
		{"gRPC: two messages", func(r *rawClient) { r.open(1); r.framer.WriteData(1, false, make([]byte, 10)) }, stream, "status 13"},
		{"gRPC: compressed without a compression", func(r *rawClient) { r.open(1); r.framer.WriteData(1, true, []byte{1, 0, 0, 0, 1, 0}) }, stream, "status 13"},
		{"gRPC: a message of 4 GiB", func(r *rawClient) { r.open(1); r.framer.WriteData(1, false, []byte{0, 255, 255, 255, 255}) }, stream, "status 8"},
		{"not gRPC, where nothing else is served", func(r *rawClient) { r.open(1, ":method", "GET", ":scheme", "http", ":path", "/") }, stream, "status 3"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			t.Parallel() // the server waits a second for a client that is disconnected
			r := s.raw(t)
			c.broken(r)
			if got := r.outcome(1); !strings.HasPrefix(got, c.want) {
				t.Fatalf("%s, want %s", got, c.want)
			}
			if c.goesOn {
				r.call(11, 5)
				if got := r.outcome(11); got != "status 0" {
					t.Errorf("the next call: %s", got)
				}
			} else if _, err := r.framer.ReadFrame(); !errors.Is(err, io.EOF) {
				t.Errorf("the connection goes on: %v", err)
			}
		})
	}
}

// §5.1.2: a stream above the limit is refused before any processing, so that the client may retry it.
func TestStreamLimit(t *testing.T) {
	r := startServer(t, func(s *testServer) { s.StreamsMax = 2 }).raw(t)
	r.open(1)
	r.open(3)
	r.open(5)
	if got := r.outcome(5); got != "reset REFUSED_STREAM" {
		t.Error(got)
	}
	r.framer.WriteRSTStream(1, http2.ErrCodeCancel)
	r.call(7, 5)
	if got := r.outcome(7); got != "status 0" {
		t.Error(got)
	}
}

// A connection is closed if its preface is invalid or never arrives.
func TestGreeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, func(s *testServer) { s.HandshakeTimeout = 200 * time.Millisecond })
		for _, say := range []string{"", "PRI", http2.ClientPreface, "GET / HTTP/1.1\r\nHost: x\r\n\r\n", http2.ClientPreface + "\x00\x00\x08\x06\x00\x00\x00\x00\x0012345678"} {
			r := s.rawConnect(t)
			io.WriteString(r.conn, say)
			began := time.Now()
			_, err := io.Copy(io.Discard, r.conn) // accepts both a TCP reset and EOF
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("%q: %v after %v", say, err, took)
			}
		}
	})
}

// Headers above the limit get an error that names the limit, and the connection stays usable.
func TestHeaderLimit(t *testing.T) {
	r := startServer(t).raw(t)
	long := strings.Repeat("x", 10<<10)
	r.block.Reset()
	block := bytes.Clone(r.fields("a", long, "b", long))
	r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block[:frameBytes], EndStream: true})
	r.framer.WriteContinuation(1, true, block[frameBytes:])
	if got := r.outcome(1); got != "status 8" {
		t.Error(got)
	}
	r.call(3, 5)
	if got := r.outcome(3); got != "status 0" {
		t.Error(got)
	}
}

// A client that pings too often is disconnected with "too_many_pings", unless it receives responses between the pings.
func TestTooManyPings(t *testing.T) {
	s := startServer(t)
	r := s.raw(t)
	for i := range 20 {
		id := uint32(2*i + 1)
		r.call(id, 5)
		if got := r.outcome(id); got != "status 0" {
			t.Fatal(got)
		}
		r.framer.WritePing(false, [8]byte{})
	}
	for range 5 {
		r.framer.WritePing(false, [8]byte{})
	}
	if got := r.outcome(0); got != "goaway ENHANCE_YOUR_CALM too_many_pings" {
		t.Error(got)
	}
}

// With FrequentPings, early pings don't add up over time; only a flood ends the connection.
func TestFrequentPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startPipeServer(t, func(s *testServer) { s.frequentPings = true }).raw(t)
		outcome := make(chan string, 1)
		go func() { outcome <- r.outcome(0) }()
		ping := func(n int) {
			for range n {
				r.framer.WritePing(false, [8]byte{})
			}
			synctest.Wait()
		}
		for range 3 {
			ping(100)
			time.Sleep(time.Second)
		}
		if len(outcome) > 0 {
			t.Fatalf("100 pings a second: %s, want an open connection", <-outcome)
		}
		ping(101)
		if got, want := <-outcome, "goaway ENHANCE_YOUR_CALM too_many_pings"; got != want {
			t.Errorf("101 pings in a second: %s, want %s", got, want)
		}
	})
}

// A client that does not acknowledge a keepalive ping is disconnected; a client that does stays connected.
func TestSilentClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startPipeServer(t, func(s *testServer) { s.PingInterval, s.PingTimeout = 50*time.Millisecond, 300*time.Millisecond })
		r := s.raw(t)
		pings, began := 0, time.Now()
		for {
			f, err := r.framer.ReadFrame()
			if err != nil {
				break
			}
			if ping, ok := f.(*http2.PingFrame); ok && !ping.IsAck() {
				if pings++; pings <= 5 {
					r.framer.WritePing(true, ping.Data)
				}
			}
		}
		if took := time.Since(began); pings != 6 || took > 5*time.Second {
			t.Errorf("disconnected after %d pings and %v", pings, took)
		}
	})
}

// Without an interval there are no pings, and without a timeout a client may stay silent.
func TestPingsSwitchedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			interval, timeout time.Duration
			pings             bool
		}{{0, 0, false}, {0, time.Millisecond, false}, {20 * time.Millisecond, 0, true}} {
			r := startPipeServer(t, func(s *testServer) { s.PingInterval, s.PingTimeout = c.interval, c.timeout }).raw(t)
			r.conn.SetReadDeadline(time.Now().Add(300 * time.Millisecond))
			pings := 0
			for {
				f, err := r.framer.ReadFrame()
				if errors.Is(err, os.ErrDeadlineExceeded) {
					break
				}
				if err != nil {
					t.Fatalf("interval %v, timeout %v: %v", c.interval, c.timeout, err)
				}
				if ping, ok := f.(*http2.PingFrame); ok && !ping.IsAck() {
					pings++
				}
			}
			if c.pings != (pings > 1) {
				t.Errorf("interval %v, timeout %v: %d pings", c.interval, c.timeout, pings)
			}
		}
	})
}

// The server respects the client's windows, and resumes a response as they open (§6.9).
func TestClientsWindows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startPipeServer(t).raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 10})
		r.call(1, 100)
		read := func() (total int) {
			r.conn.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
			defer r.conn.SetReadDeadline(time.Now().Add(hangLimit))
			for {
				f, err := r.framer.ReadFrame()
				if err != nil {
					return total
				}
				if data, ok := f.(*http2.DataFrame); ok {
					total += len(data.Data())
				}
			}
		}
		if n := read(); n != 10 {
			t.Errorf("%d bytes in a window of 10", n)
		}
		r.framer.WriteWindowUpdate(1, 7)
		if n := read(); n != 7 {
			t.Errorf("%d bytes after 7 more", n)
		}
		r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 30}) // 20 more for all streams
		if n := read(); n != 20 {
			t.Errorf("%d bytes after 20 more", n)
		}
		r.framer.WriteWindowUpdate(1, 1000)
		if got := r.outcome(1); got != "status 0" {
			t.Error(got)
		}
	})
}

// Data that a larger initial window unblocks must follow the SETTINGS acknowledgement. Otherwise gRPC's C core and
// nghttp2 report a flow-control error.
func TestSettingsAreAnsweredFirst(t *testing.T) {
	r := startServer(t).raw(t, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
	r.call(1, 100)
	changed, acks := false, 0
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		switch f := f.(type) {
		case *http2.MetaHeadersFrame:
			if !changed { // the response waits for its window
				changed = true
				r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1000})
			}
		case *http2.SettingsFrame:
			if f.IsAck() {
				acks++
			}
		case *http2.DataFrame:
			if acks != 2 {
				t.Errorf("data after %d answers to SETTINGS", acks)
			}
			return
		}
	}
}

// A client may not send ahead without limit to a handler that doesn't read.
func TestServersWindow(t *testing.T) {
	s := startServer(t, func(s *testServer) { s.Window = 100_000 })
	r := s.raw(t)
	r.open(1, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_FullDuplexCall_FullMethodName, ":authority", "x", "content-type", "application/grpc")
	// The handler blocks, because the client does not read this response.
	r.framer.WriteData(1, false, framed(output(1<<20)))
	message := framed(&testpb.StreamingOutputCallRequest{Payload: payload(10_000)})
	for range 12 {
		r.framer.WriteData(1, false, message)
	}
	if got := r.outcome(1); got != "reset FLOW_CONTROL_ERROR" {
		t.Error(got)
	}
}

// Empty messages also consume the window, which bounds the queue of a handler that doesn't read.
func TestEmptyMessages(t *testing.T) {
	s := startServer(t, func(s *testServer) {
		s.Stream = func(_ any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, _ grpc.StreamHandler) error {
			<-stream.Context().Done()
			return nil
		}
	})
	r := s.raw(t)
	r.open(1, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_FullDuplexCall_FullMethodName, "content-type", "application/grpc")
	for range 1000 {
		r.framer.WriteData(1, false, make([]byte, 16_000))
	}
	if got := r.outcome(1); got != "reset FLOW_CONTROL_ERROR" {
		t.Error(got)
	}
}
