package tcp

import (
	"context"
	"crypto/tls"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

func needsHolder(t *testing.T, m *member) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("elsewhere no connection ends early")
	}
	if !m.endsEarly() {
		t.Fatal("this Linux lets no thread have files of its own")
	}
}

// suspicious makes a member give up soon on a process whose end is suspected.
var suspicious = with(func(c *Config) { c.AnswerWithin = 5 * time.Millisecond })

// block returns when the peer has stopped reading the link from m. The peer goes on when release is closed.
func (m *member) block(peer *member, release <-chan struct{}) {
	peer.t.Helper()
	peer.note(func() {
		peer.onFrame = func(raft.NodeID, transport.Frame) error {
			peer.event("blocked")
			<-release
			return nil
		}
	})
	m.Send(peer.id, transport.AppendFrame(nil, transport.KindForward, []byte("takes long")))
	peer.awaitEvent("blocked")
}

// TestKilledProcessIsNoticedWhileItsLinkStands: when a process is killed, the connections
// that its holder has end, and nobody reads its links any more, which stand.
func TestKilledProcessIsNoticedWhileItsLinkStands(t *testing.T) {
	for _, url := range []string{loopback, "https://127.0.0.1:0"} {
		t.Run(url, func(t *testing.T) {
			stuck := make(chan struct{})
			secure, _ := withTLS(t)
			a, b := start(t, 1, url, secure, suspicious), start(t, 2, url, secure)
			defer close(stuck)
			needsHolder(t, b)
			a.peers(b)
			a.say(b, "hello")
			a.block(b, stuck)
			b.holder.Close()
			a.awaitEvent("closed 2")
			if !a.stats(2).Connected {
				t.Error("the link has ended as well")
			}
		})
	}
}

// TestLivingProcessIsNotClosed: a proxy may cut any connection. The process answers on its link.
func TestLivingProcessIsNotClosed(t *testing.T) {
	a, b := start(t, 1, loopback), start(t, 2, loopback)
	needsHolder(t, b)
	a.peers(b)
	a.say(b, "hello")
	b.holder.Close()
	a.say(b, "still here")
	a.Close() // waits for what it does about the end
	if n := a.counted("closed 2"); n != 0 {
		t.Errorf("closed reported %d times of a process that lives", n)
	}
}

// TestSlowProcessIsConnectedAgain: one that answers too late was only slow.
func TestSlowProcessIsConnectedAgain(t *testing.T) {
	busy := make(chan struct{})
	a, b := start(t, 1, loopback, suspicious), start(t, 2, loopback)
	needsHolder(t, b)
	a.peers(b)
	a.say(b, "hello")
	a.block(b, busy)
	b.holder.Close()
	a.awaitEvent("closed 2")
	close(busy)
	a.await("the second connection", func() bool { return a.count("connected 2 boot 1") == 2 })
}

// ackFilter calls passes for each acknowledgement of a keep-alive, and closes the connection if the result is false.
type ackFilter struct {
	net.Conn
	passes func() bool
}

func (c ackFilter) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if len(p) == 1 && n == 1 && !c.passes() { // TLS reads into larger buffers
		c.Close()
		return 0, net.ErrClosed
	}
	return n, err
}

// keptAlive connects a to b over TLS, and counts the handshakes until a's companions have sent ten keep-alives.
func keptAlive(t *testing.T, acknowledged bool) (a, b *member, handshakes int64) {
	var keepAlives, accepted atomic.Int64
	secure, _ := withTLS(t)
	a = newMember(t, 1, secure, suspicious, with(func(c *Config) {
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return ackFilter{conn, func() bool { keepAlives.Add(1); return acknowledged }}, err
		}
	}))
	b = start(t, 2, "https://127.0.0.1:0", secure, with(func(c *Config) {
		listen := c.ListenTLS
		c.ListenTLS = func() (*tls.Config, error) { accepted.Add(1); return listen() }
	}))
	needsHolder(t, b)
	a.companionIdle = 20 * time.Millisecond
	a.peers(b)
	a.await("ten keep-alives", func() bool { return keepAlives.Load() >= 10 || accepted.Load() > 11 })
	return a, b, accepted.Load()
}

func TestIdleCompanionNeedsOneHandshake(t *testing.T) {
	a, b, handshakes := keptAlive(t, true)
	if handshakes != 2 {
		t.Errorf("%d handshakes for one connection and its companion", handshakes)
	}
	a.say(b, "hello")
	a.block(b, t.Context().Done())
	b.holder.Close()
	a.awaitEvent("closed 2") // the companion still detects an exit
}

// A proxy may close a companion that carries data.
func TestUnacknowledgedCompanionIsReplaced(t *testing.T) {
	a, _, handshakes := keptAlive(t, false)
	if exits := a.counted("closed 2"); handshakes < 11 || exits != 0 {
		t.Errorf("%d handshakes and %d reported exits after ten failed keep-alives", handshakes, exits)
	}
}
