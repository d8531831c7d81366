package grpcclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// server is the other end of a connection, as bad as a test wants it.
type server struct {
	t   *testing.T
	net net.Conn
	*http2.Framer
	text bytes.Buffer
	enc  *hpack.Encoder
	dec  *hpack.Decoder
	last map[string]string // headers of the last call
}

// serve runs behave for each connection, and returns a client's connection to it.
func serve(t *testing.T, behave func(*server)) *Conn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		if _, err := io.ReadFull(conn, make([]byte, len(http2.ClientPreface))); err != nil {
			return
		}
		s := &server{t: t, net: conn, Framer: http2.NewFramer(conn, conn), last: map[string]string{}}
		s.enc = hpack.NewEncoder(&s.text)
		s.dec = hpack.NewDecoder(4096, func(f hpack.HeaderField) { s.last[f.Name] = f.Value })
		s.WriteSettings()
		behave(s)
	}()
	c, err := Dial(t.Context(), Options{Address: l.Addr().String(), Token: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// call waits for a call's headers or data, or for the connection's end.
func (s *server) next(want http2.FrameType) http2.Frame {
	for {
		f, err := s.ReadFrame()
		if err != nil {
			return nil
		}
		if h, ok := f.(*http2.HeadersFrame); ok {
			if _, err := s.dec.Write(h.HeaderBlockFragment()); err != nil {
				s.t.Error(err)
			}
		}
		if f.Header().Type == want {
			return f
		}
	}
}

func (s *server) block(fields ...string) []byte {
	s.text.Reset()
	for i := 0; i < len(fields); i += 2 {
		s.enc.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	return bytes.Clone(s.text.Bytes())
}

func (s *server) headers(id uint32, last bool, fields ...string) {
	s.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: s.block(fields...), EndHeaders: true, EndStream: last})
}

// answer sends a correct response.
func (s *server) answer(id uint32, message string) {
	s.headers(id, false, ":status", "200", "content-type", "application/grpc")
	s.WriteData(id, false, append([]byte{0, 0, 0, 0, byte(len(message))}, message...))
	s.headers(id, true, "grpc-status", "0")
}

// reply collects a call's messages and its end.
type reply struct {
	messages []string
	ended    chan error
}

func newReply() *reply            { return &reply{ended: make(chan error, 2)} }
func (r *reply) Message(m []byte) { r.messages = append(r.messages, string(m)) }
func (r *reply) End(err error)    { r.ended <- err }
func (r *reply) wait(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.ended:
		return err
	case <-time.After(poll.Limit):
		t.Fatal("the call doesn't end")
		return nil
	}
}

func call(t *testing.T, c *Conn) *reply {
	t.Helper()
	r := newReply()
	if err := c.Call("/a/B", []byte("request"), r); err != nil {
		r.End(err)
	}
	c.Flush()
	return r
}

func TestCalls(t *testing.T) {
	c := serve(t, func(s *server) {
		for {
			f := s.next(http2.FrameData)
			if f == nil {
				return
			}
			if data := f.(*http2.DataFrame); string(data.Data()) != "\x00\x00\x00\x00\x07request" || !data.StreamEnded() {
				t.Errorf("%q", data.Data())
			}
			s.answer(f.Header().StreamID, fmt.Sprint(s.last[":path"], s.last["token"], s.last["te"]))
		}
	})
	for range 5 { // the first two send headers that the others refer to
		r := call(t, c)
		if err := r.wait(t); err != nil || len(r.messages) != 1 || r.messages[0] != "/a/Bsecrettrailers" {
			t.Fatalf("%v, %q", err, r.messages)
		}
	}
}

// TestBadServers: each way to misbehave ends the call with an error that names it, and no call waits for ever.
func TestBadServers(t *testing.T) {
	for _, c := range []struct {
		name, want string
		behave     func(s *server, id uint32)
	}{
		{"closes", "connection lost", func(*server, uint32) {}},
		{"closes amid a frame", "the server closed it", func(s *server, _ uint32) { s.net.Write([]byte{0, 0, 9, 0}) }},
		{"goes away", "GOAWAY, ENHANCE_YOUR_CALM: \"slow down\"", func(s *server, _ uint32) {
			s.WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, []byte("slow down"))
		}},
		{"resets", "reset the call: REFUSED_STREAM", func(s *server, id uint32) { s.WriteRSTStream(id, http2.ErrCodeRefusedStream) }},
		{"no status", "without a status", func(s *server, id uint32) { s.headers(id, true, ":status", "200") }},
		{"ends with data", "without a status", func(s *server, id uint32) {
			s.headers(id, false, ":status", "200")
			s.WriteData(id, true, nil)
		}},
		{"no gRPC", "HTTP status 404", func(s *server, id uint32) {
			s.headers(id, false, ":status", "404")
			s.WriteData(id, true, []byte("<html>"))
		}},
		{"compressed", "compressed", func(s *server, id uint32) {
			s.headers(id, false, ":status", "200")
			s.WriteData(id, false, []byte{1, 0, 0, 0, 1, 'x'})
		}},
		{"huge message", "response of 4294967295 bytes", func(s *server, id uint32) {
			s.headers(id, false, ":status", "200")
			s.WriteData(id, false, []byte{0, 255, 255, 255, 255, 'x'})
		}},
		{"huge frame", "protocol error", func(s *server, id uint32) { s.WriteData(id, false, make([]byte, ourFrameMax+1)) }},
		{"data of no stream", "protocol error", func(s *server, _ uint32) { s.WriteRawFrame(http2.FrameData, 0, 0, []byte("x")) }},
		{"bad headers", "connection lost", func(s *server, id uint32) {
			s.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, EndHeaders: true})
		}},
		{"HTTP/1", "looked like an HTTP/1.1 header", func(s *server, _ uint32) { io.WriteString(s.net, "HTTP/1.1 400 Bad Request\r\n\r\n") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn := serve(t, func(s *server) {
				if f := s.next(http2.FrameData); f != nil {
					c.behave(s, f.Header().StreamID)
				}
				if c.name == "closes" {
					return
				}
				if strings.HasPrefix(c.name, "closes") || c.name == "HTTP/1" {
					s.net.(*net.TCPConn).CloseWrite()
				}
				s.next(http2.FrameType(99)) // until the client ends
			})
			if err := call(t, conn).wait(t); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

func TestStatus(t *testing.T) {
	c := serve(t, func(s *server) {
		f := s.next(http2.FrameData)
		s.headers(f.Header().StreamID, true, ":status", "200", "grpc-status", "8", "grpc-message", "too many 100%25")
		s.next(http2.FrameType(99))
	})
	err := call(t, c).wait(t)
	if s, _ := status.FromError(err); s.Code() != codes.ResourceExhausted || s.Message() != "too many 100%" {
		t.Errorf("%v", err)
	}
}

// TestGoAway: calls that the server still answers end well; later ones are refused at once.
func TestGoAway(t *testing.T) {
	refused := make(chan struct{})
	c := serve(t, func(s *server) {
		first := s.next(http2.FrameData).Header().StreamID
		s.next(http2.FrameData)
		s.WriteGoAway(first, http2.ErrCodeNo, nil)
		select {
		case <-refused:
		case <-t.Context().Done():
		}
		s.answer(first, "")
		s.next(http2.FrameType(99))
	})
	first, second := call(t, c), call(t, c)
	if err := second.wait(t); err == nil || !strings.Contains(err.Error(), "GOAWAY") {
		t.Errorf("refused: %v", err)
	}
	if err := c.Call("/a/B", nil, newReply()); err == nil {
		t.Error("a call was started after the server had ended the connection")
	}
	close(refused)
	if err := first.wait(t); err != nil {
		t.Errorf("answered: %v", err)
	}
	select {
	case <-c.Done():
	case <-time.After(poll.Limit):
		t.Error("the connection stays without calls")
	}
}

// TestWindows: data waits until the server takes it, and arrives whole.
func TestWindows(t *testing.T) {
	message := bytes.Repeat([]byte("0123456789abcdef"), 16<<10)
	c := serve(t, func(s *server) {
		s.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1000})
		got := map[uint32][]byte{}
		for {
			f := s.next(http2.FrameData)
			if f == nil {
				return
			}
			data, id := f.(*http2.DataFrame), f.Header().StreamID
			got[id] = append(got[id], data.Data()...)
			if n := uint32(len(data.Data())); n > 0 {
				s.WriteWindowUpdate(0, n)
				s.WriteWindowUpdate(id, n)
			}
			if data.StreamEnded() {
				if !bytes.Equal(got[id][prefixBytes:], message) {
					t.Errorf("%d bytes arrived, or others", len(got[id]))
				}
				s.answer(id, "ok")
			}
		}
	})
	replies := []*reply{newReply(), newReply(), newReply()}
	for _, r := range replies {
		if err := c.Call("/a/B", message, r); err != nil {
			t.Fatal(err)
		}
	}
	c.Flush()
	for _, r := range replies {
		if err := r.wait(t); err != nil {
			t.Error(err)
		}
	}
}

// TestStreamLimit: no more calls are open at a time than the server allows, and all are answered.
func TestStreamLimit(t *testing.T) {
	ready := make(chan struct{})
	c := serve(t, func(s *server) {
		s.WriteSettings(http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: 2})
		s.next(http2.FrameSettings) // the client's own, then its acknowledgements
		s.next(http2.FrameSettings)
		s.next(http2.FrameSettings)
		close(ready)
		for {
			first, second := s.next(http2.FrameData), uint32(0)
			if first == nil {
				return
			}
			id := first.Header().StreamID
			if f := s.next(http2.FrameData); f != nil {
				second = f.Header().StreamID
			}
			s.net.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
			if f, err := s.ReadFrame(); err == nil && f.Header().Type == http2.FrameHeaders {
				t.Error("a third call is open")
			}
			s.net.SetReadDeadline(time.Time{})
			s.answer(id, "")
			s.answer(second, "")
		}
	})
	<-ready
	var replies []*reply
	for range 6 {
		replies = append(replies, call(t, c))
	}
	for _, r := range replies {
		if err := r.wait(t); err != nil {
			t.Fatal(err)
		}
	}
}

// TestStream: messages go both ways on an open call, also in pieces.
func TestStream(t *testing.T) {
	var frames atomic.Int32
	c := serve(t, func(s *server) {
		id := s.next(http2.FrameHeaders).Header().StreamID
		s.headers(id, false, ":status", "200")
		for range 3 {
			data := bytes.Clone(s.next(http2.FrameData).(*http2.DataFrame).Data())
			frames.Add(1)
			s.WriteData(id, false, data[:3])
			s.WriteData(id, false, data[3:7])
			s.WriteData(id, false, append(data[7:], data...)) // its end, and once more
		}
		s.headers(id, true, "grpc-status", "0")
		s.next(http2.FrameType(99))
	})
	r := newReply()
	stream, err := c.Open("/a/Echo", r)
	if err != nil {
		t.Fatal(err)
	}
	for i, text := range []string{"one", "two", "three"} {
		if err := stream.Send([]byte(text)); err != nil {
			t.Fatal(err)
		}
		c.Flush()
		poll.Until(t, "a frame with only this message", func() bool { return int(frames.Load()) > i })
	}
	if err := r.wait(t); err != nil || fmt.Sprint(r.messages) != "[one one two two three three]" {
		t.Errorf("%v, %q", err, r.messages)
	}
}

// TestClose: calls that are outstanding end, once each, also while others are started.
func TestClose(t *testing.T) {
	c := serve(t, func(s *server) { s.next(http2.FrameType(99)) })
	var started sync.WaitGroup
	replies := make([]*reply, 200)
	for i := range replies {
		replies[i] = newReply()
		started.Go(func() {
			if err := c.Call("/a/B", []byte("x"), replies[i]); err != nil {
				replies[i].End(err)
			}
			c.Flush()
		})
	}
	c.Close()
	started.Wait()
	for _, r := range replies {
		if err := r.wait(t); !errors.Is(err, net.ErrClosed) {
			t.Fatal(err)
		}
		if len(r.ended) > 0 {
			t.Fatal("a call ended twice")
		}
	}
}

func TestDialEnds(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if c, err := Dial(ctx, Options{Address: l.Addr().String()}); err == nil {
		c.Close()
		t.Error("connected")
	}
}

// pieces counts an answer's bytes.
type pieces struct {
	*reply
	bytes int
}

func (p *pieces) Piece(b []byte) { p.bytes += len(b) }

// TestPieces: a receiver of pieces gets an answer of any size without a message.
func TestPieces(t *testing.T) {
	const frames, size = 30, 10_000
	c := serve(t, func(s *server) {
		id := s.next(http2.FrameHeaders).Header().StreamID
		s.headers(id, false, ":status", "200", "content-type", "application/grpc")
		s.WriteData(id, false, []byte{0, 0xff, 0xff, 0xff, 0xff}) // a message of 4 GiB
		for range frames {
			s.WriteData(id, false, make([]byte, size))
		}
		s.headers(id, true, "grpc-status", "0")
		s.next(http2.FrameGoAway) // until the client has gone
	})
	p := &pieces{reply: newReply()}
	if err := c.Call("/kv/Range", nil, p); err != nil {
		t.Fatal(err)
	}
	c.Flush()
	if err := p.wait(t); err != nil || p.bytes != 5+frames*size || len(p.messages) > 0 {
		t.Errorf("%d bytes, %d messages, %v", p.bytes, len(p.messages), err)
	}
}

// chain is a reply whose end leads to something else, on the reading goroutine.
type chain struct {
	*reply
	then func()
}

func (c *chain) End(err error) {
	c.then()
	c.reply.End(err)
}

// TestServerThatDoesNotRead: the client still hears it, though the socket is full of what the reading goroutine sent.
// Once the server reads, all arrives in order, also what others have sent meanwhile.
func TestServerThatDoesNotRead(t *testing.T) {
	const calls, size = 32, 1 << 20 // more than sockets hold
	full, heard := make(chan struct{}), make(chan struct{})
	c := serve(t, func(s *server) {
		s.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		s.WriteWindowUpdate(0, 1<<30)
		first, second := s.next(http2.FrameData).Header().StreamID, s.next(http2.FrameData).Header().StreamID
		s.answer(first, "")
		<-full
		s.answer(second, "")
		<-heard
		last := second
		for f := s.next(http2.FrameData); f != nil; f = s.next(http2.FrameData) {
			id := f.Header().StreamID
			if id != last && id != last+2 {
				t.Errorf("stream %d follows %d", id, last)
			}
			last = id
			if f.(*http2.DataFrame).StreamEnded() {
				s.answer(id, "")
			}
		}
	})
	var large, small []*reply
	var others sync.WaitGroup
	first := &chain{newReply(), func() {
		others.Go(func() {
			for {
				select {
				case <-heard:
					return
				case <-time.After(10 * time.Microsecond):
				}
				r := newReply()
				small = append(small, r)
				if err := c.Call("/a/B", nil, r); err != nil { // without Flush, or the writing goroutine would be first
					t.Error(err)
					return
				}
			}
		})
		for range calls {
			r := newReply()
			large = append(large, r)
			if err := c.Call("/a/B", make([]byte, size), r); err != nil {
				t.Error(err)
			}
		}
		close(full)
	}}
	if err := c.Call("/a/B", nil, first); err != nil {
		t.Fatal(err)
	}
	second := call(t, c)
	for _, r := range []*reply{first.reply, second} {
		if err := r.wait(t); err != nil {
			t.Fatal(err)
		}
	}
	close(heard)
	others.Wait()
	c.Flush()
	for _, r := range append(large, small...) {
		if err := r.wait(t); err != nil {
			t.Fatal(err)
		}
	}
}

// TestManySenders: calls that answers lead to and calls of other goroutines leave in order, and none is forgotten.
func TestManySenders(t *testing.T) {
	const senders, calls = 8, 300
	c := serve(t, func(s *server) {
		for last := uint32(0); ; {
			f := s.next(http2.FrameData)
			if f == nil {
				return
			}
			if id := f.Header().StreamID; id != last+2 && last != 0 {
				t.Errorf("stream %d follows %d", id, last)
			}
			last = f.Header().StreamID
			s.answer(last, "")
		}
	})
	var all sync.WaitGroup
	for range senders {
		all.Go(func() {
			for range calls {
				if err := call(t, c).wait(t); err != nil {
					t.Error(err)
				}
			}
		})
		all.Add(1)
		left := calls
		var next *chain
		next = &chain{newReply(), func() {
			if left--; left == 0 {
				all.Done()
			} else if err := c.Call("/a/B", []byte("x"), next); err != nil {
				t.Error(err)
				all.Done()
			}
		}}
		next.ended = make(chan error, calls)
		if err := c.Call("/a/B", []byte("x"), next); err != nil {
			t.Fatal(err)
		}
		c.Flush()
	}
	all.Wait()
}
