package server

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// badClient is an HTTP/2 connection that sends what no gRPC client would.
type badClient struct {
	t      *testing.T
	conn   net.Conn
	framer *http2.Framer
	stream uint32
	header bytes.Buffer
	coder  *hpack.Encoder
}

// firstFlight holds the first writes back, and sends them together with the next write.
type firstFlight struct {
	net.Conn
	hold int // writes
	held []byte
}

func (f *firstFlight) Write(p []byte) (int, error) {
	f.held = append(f.held, p...)
	if f.hold > 0 {
		f.hold--
		return len(p), nil
	}
	_, err := f.Conn.Write(f.held)
	f.held = f.held[:0]
	return len(p), err
}

func newBadClient(t *testing.T, c *cluster, settings ...http2.Setting) *badClient {
	t.Helper()
	return greet(t, dialMember(t, c, 0), settings...)
}

func dialMember(t *testing.T, c *cluster, member int) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.configs[member].ListenClientURLs, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// greet writes the preface and the settings, in two writes.
func greet(t *testing.T, conn net.Conn, settings ...http2.Setting) *badClient {
	t.Helper()
	r := &badClient{t: t, conn: conn, framer: http2.NewFramer(conn, conn), stream: 1}
	r.coder = hpack.NewEncoder(&r.header)
	fmt.Fprint(conn, http2.ClientPreface)
	if err := r.framer.WriteSettings(settings...); err != nil {
		t.Fatal(err)
	}
	return r
}

// fields encodes the header of a gRPC request.
func (r *badClient) fields(method string, more ...hpack.HeaderField) []byte {
	r.header.Reset()
	for _, f := range append([]hpack.HeaderField{
		{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: method},
		{Name: ":authority", Value: "x"}, {Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"},
	}, more...) {
		_ = r.coder.WriteField(f) // into memory
	}
	return bytes.Clone(r.header.Bytes())
}

// open begins a request, without its message.
func (r *badClient) open(method string) (stream uint32, err error) {
	stream = r.stream
	r.stream += 2
	return stream, r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: r.fields(method), EndHeaders: true})
}

// message frames a request as gRPC does.
func message(m proto.Message) []byte {
	body, _ := proto.Marshal(m)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

// drain reads until the server closes the connection, and returns the reason
// from its GOAWAY frame.
func (r *badClient) drain() (code http2.ErrCode, debug string, err error) {
	r.conn.SetReadDeadline(time.Now().Add(poll.Limit))
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			return code, debug, err
		}
		if away, ok := f.(*http2.GoAwayFrame); ok {
			code, debug = away.ErrCode, string(away.DebugData())
		}
	}
}

// memory is the live heap after a collection.
func memory() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

const mib = 1 << 20

// waitAtMost waits until a value is at most a bound.
func waitAtMost(t *testing.T, what string, bound uint64, value func() uint64) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if got := value(); got > bound {
			return fmt.Errorf("%s: %d, want at most %d", what, got, bound)
		}
		return nil
	})
}

func goroutines() uint64 { return uint64(runtime.NumGoroutine()) }

// Clients that misbehave, one at a time, are refused and cost little memory. Another
// client is served meanwhile, and afterwards memory and goroutines are as before.
func TestBadClientsCostLittle(t *testing.T) {
	// No timeout removes a bad client or its requests.
	c := newCluster(t, 1, func(cfg *Config) { cfg.Seams.HandshakeTimeout, cfg.Seams.ResponseTimeout = time.Hour, time.Hour })
	cli := c.client()
	value := strings.Repeat("v", mib)
	if _, err := cli.Put(within(t, poll.Limit), "large", value); err != nil {
		t.Fatal(err)
	}
	for _, abuse := range []struct {
		name string
		do   func(t *testing.T)
		// heap is the most memory that the client may cost while it is connected, in bytes.
		heap uint64
	}{
		{"a header without end", func(t *testing.T) {
			r := newBadClient(t, c)
			piece := bytes.Repeat([]byte("x"), 16000)
			err := r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: r.fields("/x")})
			sent := 0
			for ; err == nil && sent < 64*mib; sent += len(piece) {
				r.header.Reset()
				_ = r.coder.WriteField(hpack.HeaderField{Name: fmt.Sprint("n", sent), Value: string(piece[:12000]), Sensitive: true})
				err = r.framer.WriteContinuation(1, false, r.header.Bytes()[:min(r.header.Len(), 16000)])
			}
			if err == nil {
				t.Errorf("%d bytes of header were accepted", sent)
			}
		}, 16 * mib},
		{"a header that is too large", func(t *testing.T) {
			ctx := metadata.AppendToOutgoingContext(within(t, poll.Limit), "x", strings.Repeat("x", 2*64<<10))
			if _, err := cli.Get(ctx, "large"); err == nil {
				t.Error("it was served")
			}
		}, 16 * mib},
		{"a message of a gigabyte", func(t *testing.T) {
			r := newBadClient(t, c)
			stream, err := r.open("/etcdserverpb.KV/Put")
			if err == nil {
				err = r.framer.WriteData(stream, false, binary.BigEndian.AppendUint32([]byte{0}, 1<<30))
			}
			if err != nil {
				t.Fatal(err)
			}
			if status := r.status(stream); status != "8" { // ResourceExhausted
				t.Errorf("grpc-status %q", status)
			}
		}, 16 * mib},
		{"pings", func(t *testing.T) {
			r := newBadClient(t, c)
			go func() {
				for range 10_000 {
					if r.framer.WritePing(false, [8]byte{}) != nil {
						return
					}
				}
			}()
			if code, text, _ := r.drain(); code != http2.ErrCodeEnhanceYourCalm || text != "too_many_pings" {
				t.Errorf("%v %q", code, text)
			}
		}, 16 * mib},
		{"settings, unread answers", func(t *testing.T) {
			r := newBadClient(t, c)
			r.conn.SetWriteDeadline(time.Now().Add(2 * time.Second))
			for range 200_000 {
				if r.framer.WriteSettings() != nil {
					return // the server stopped reading, because its answers are not read
				}
			}
		}, 16 * mib},
		{"resets", func(t *testing.T) {
			r := newBadClient(t, c)
			go r.drain()
			body := message(&pb.RangeRequest{Key: []byte("large")})
			for range 5000 {
				stream, err := r.open("/etcdserverpb.KV/Range")
				if err == nil {
					err = r.framer.WriteData(stream, true, body)
				}
				if err == nil {
					err = r.framer.WriteRSTStream(stream, http2.ErrCodeCancel)
				}
				if err != nil {
					return
				}
			}
		}, 128 * mib},
		{"a window of zero", func(t *testing.T) {
			r := newBadClient(t, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
			go r.drain()
			body := message(&pb.RangeRequest{Key: []byte("large")})
			for range 50 {
				stream, err := r.open("/etcdserverpb.KV/Range")
				if err == nil {
					err = r.framer.WriteData(stream, true, body)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(200 * time.Millisecond) // responses pile up; a longer wait only makes the test stricter
		}, 128 * mib}, // 50 answers, once each
	} {
		heap, running := memory(), goroutines()
		t.Run(abuse.name, func(t *testing.T) {
			abuse.do(t)
			if grown := memory(); grown > heap+abuse.heap {
				t.Errorf("heap of %d MiB, %d before", grown/mib, heap/mib)
			}
			if _, err := cli.Get(within(t, poll.Limit), "large", clientv3.WithKeysOnly()); err != nil {
				t.Errorf("another client: %v", err)
			}
		})
		// The bad client's connection is closed by now.
		waitAtMost(t, "goroutines after "+abuse.name, running+5, goroutines)
		waitAtMost(t, "heap after "+abuse.name, heap+16*mib, memory)
	}
}

// status reads a stream's grpc-status.
func (r *badClient) status(stream uint32) string {
	r.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	r.conn.SetReadDeadline(time.Now().Add(poll.Limit))
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			r.t.Fatal(err)
		}
		h, ok := f.(*http2.MetaHeadersFrame)
		if !ok || h.StreamID != stream {
			continue
		}
		for _, field := range h.Fields {
			if field.Name == "grpc-status" {
				return field.Value
			}
		}
	}
}

// A client is disconnected if it sends only the beginning of a request.
func TestStalledHandshakesAreClosed(t *testing.T) {
	t.Parallel()
	const timeout = 300 * time.Millisecond
	p := newTestCerts(t)
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.ClientTLS = p.issue("member", "127.0.0.1")
		cfg.ListenClientURLs += "," + https(cfg.ListenClientURLs)
		cfg.AdvertiseClientURLs = cfg.ListenClientURLs
		cfg.Seams.HandshakeTimeout = timeout
	})
	plain, _, _ := strings.Cut(c.configs[0].ListenClientURLs, ",")
	for _, say := range []string{"P", "PRI * HTT", "GET /health HTTP/1.1\r\nX-", "\x16\x03\x01", http2.ClientPreface} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(plain, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for i := range len(say) {
			if _, err := conn.Write([]byte{say[i]}); err != nil {
				break
			}
			time.Sleep(time.Millisecond)
		}
		conn.SetReadDeadline(time.Now().Add(20 * timeout))
		_, err = io.Copy(io.Discard, conn)
		if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
			t.Errorf("%q: still connected after %v", say, time.Since(began))
		}
		conn.Close()
	}
}
