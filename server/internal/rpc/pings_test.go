package rpc

import (
	"bytes"
	"net"
	"slices"
	"testing"

	"golang.org/x/net/http2"
)

// pingAndCall sends a PING and a call in one write, so that the server reads them together.
func (r *rawClient) pingAndCall(payload [8]byte, id uint32) {
	var frames bytes.Buffer
	framer := r.framer
	r.framer = http2.NewFramer(&frames, nil)
	r.framer.WritePing(false, payload)
	r.call(id, 10)
	r.framer = framer
	if _, err := r.conn.Write(frames.Bytes()); err != nil {
		r.t.Fatal(err)
	}
}

// untilAcknowledged reads up to the acknowledgement of a PING, and returns the streams that ended before it.
func (r *rawClient) untilAcknowledged(payload [8]byte) (ended []uint32) {
	r.t.Helper()
	for {
		frame, err := r.framer.ReadFrame()
		if err != nil {
			r.t.Fatalf("PING %v was not acknowledged: %v", payload, err)
		}
		switch f := frame.(type) {
		case *http2.MetaHeadersFrame:
			if f.StreamEnded() {
				ended = append(ended, f.StreamID)
			}
		case *http2.PingFrame:
			if f.IsAck() && f.Data == payload {
				return ended
			}
		}
	}
}

func TestBandwidthProbeIsAcknowledgedWithTheResponse(t *testing.T) {
	s, w := startDirect(t)
	w.count.Store(2) // the worker itself responds to the third call
	r := s.raw(t)
	r.framer.WritePing(false, bandwidthProbe)
	r.untilAcknowledged(bandwidthProbe) // without a call, there is nothing to wait for

	r.pingAndCall(bandwidthProbe, 1)
	if ended := r.untilAcknowledged(bandwidthProbe); !slices.Equal(ended, []uint32{1}) {
		t.Errorf("the streams %v ended before the acknowledgement, want stream 1", ended)
	}
}

// A probe that follows a short response costs no write of its own. After a long response, the client may need a
// larger window.
func TestBandwidthProbeWaitsAfterLittleData(t *testing.T) {
	for size, want := range map[int]bool{100: false, 40_000: true} {
		near, far := net.Pipe()
		far.Close()
		c := &conn{socket: near}
		c.sender.init()
		c.writing = true // the frames stay in c.ready
		(&stream{conn: c}).spend(size)
		c.pings.probed = true
		(*input)(c).Read(make([]byte, 1))
		if got := bytes.Contains(c.ready, bandwidthProbe[:]); got != want {
			t.Errorf("after %d bytes, immediate acknowledgement is %v, want %v", size, got, want)
		}
		c.control.WriteWindowUpdate(0, 1)
		if n := bytes.Count(c.takeReady(), bandwidthProbe[:]); n != 1 {
			t.Errorf("after %d bytes, the next write has %d acknowledgements", size, n)
		}
	}
}

// A keepalive PING has a timeout, so its acknowledgement must not depend on the cluster.
func TestKeepalivePingDoesNotWaitForACall(t *testing.T) {
	s, w := startDirect(t)
	w.hold.Store(true)
	r := s.raw(t)
	r.framer.WritePing(false, [8]byte{1})
	r.untilAcknowledged([8]byte{1}) // the handshake is complete
	r.pingAndCall([8]byte{}, 1)
	r.untilAcknowledged([8]byte{})
}
