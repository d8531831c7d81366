package rpc

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/credentials"
	testpb "google.golang.org/grpc/interop/grpc_testing"
)

// FuzzConnection sends arbitrary frames. The server's output must be valid HTTP/2, and the connection's streams,
// handlers and memory must be released when the client disconnects.
func FuzzConnection(f *testing.F) {
	add := func(write func(*rawClient)) {
		var out bytes.Buffer
		r := &rawClient{framer: http2.NewFramer(&out, nil)}
		r.coder = hpack.NewEncoder(&r.block)
		r.framer.AllowIllegalWrites = true
		write(r)
		f.Add(out.Bytes())
	}
	add(func(r *rawClient) { r.framer.WriteSettings(); r.call(1, 20); r.framer.WriteWindowUpdate(1, 5) })
	add(func(r *rawClient) {
		r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 3})
		r.call(1, 100)
		r.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		r.framer.WriteRSTStream(1, http2.ErrCodeCancel)
		r.framer.WriteGoAway(0, http2.ErrCodeNo, nil)
	})
	add(func(r *rawClient) {
		r.framer.WriteSettings()
		r.open(1, ":method", "POST", ":scheme", "http", ":path", testpb.TestService_FullDuplexCall_FullMethodName, "content-type", "application/grpc", "grpc-encoding", "gzip")
		r.framer.WriteData(1, false, framed(output(10, 20)))
		r.framer.WriteDataPadded(1, true, framed(output(5)), make([]byte, 7))
		r.framer.WritePing(false, [8]byte{1})
	})
	add(func(r *rawClient) {
		r.framer.WriteSettings()
		r.open(1, ":method", "POST", ":scheme", "http", ":path", "/echo", "content-length", "4")
		r.framer.WriteData(1, true, []byte("body"))
		r.open(3, ":method", "HEAD", ":scheme", "http", ":path", "/small")
		r.framer.WriteData(3, true, nil)
	})
	f.Fuzz(func(t *testing.T, frames []byte) {
		synctest.Test(t, func(t *testing.T) { serveAll(t, frames) })
	})
}

// serveAll sends the preface and the frames, reads all responses, and disconnects.
func serveAll(t *testing.T, frames []byte) {
	s := New(testOptions())
	testpb.RegisterTestServiceServer(s, &testService{})
	client, server := net.Pipe()
	done := make(chan struct{})
	go func() {
		s.Serve(addressed{server}, Client{Web: webHandler(), Auth: credentials.TLSInfo{}})
		close(done)
	}()
	left := make(chan struct{})
	go func() {
		defer close(left)
		client.Write([]byte(http2.ClientPreface))
		client.Write(frames)
		time.Sleep(time.Second) // until the server is idle
		client.Close()
	}()
	framer := http2.NewFramer(io.Discard, client)
	framer.ReadMetaHeaders = hpack.NewDecoder(headerTableBytes, nil)
	for {
		if _, err := framer.ReadFrame(); err != nil {
			if _, ok := errors.AsType[http2.ConnectionError](err); ok {
				t.Errorf("the server broke a rule: %v, %v", err, framer.ErrorDetail())
			}
			break
		}
	}
	<-done
	<-left
	if len(s.conns) > 0 {
		t.Error("the connection is still there")
	}
}

// addressed gives a pipe addresses that look like a socket's.
type addressed struct{ net.Conn }

func (addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }
