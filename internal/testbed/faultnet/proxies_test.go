package faultnet

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/echo"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// The connections of these tests are from member 1 to member 0.
var (
	outgoing = Direction{1, 0}
	incoming = outgoing.Reverse()
)

func testProxies(t *testing.T) (*Proxies, string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	echo.Serve(t, l)
	n := NewProxies()
	t.Cleanup(n.Close)
	address, err := n.Add(outgoing.To, l.Addr().String(), func(*net.TCPConn) int { return outgoing.From })
	if err != nil {
		t.Fatal(err)
	}
	return n, address
}

func TestCutProxyHoldsBytes(t *testing.T) {
	for _, d := range []Direction{outgoing, incoming} {
		n, address := testProxies(t)
		c := echo.Dial(t, address)
		c.Want("before")
		n.SetCut(true, false, d)
		c.Send("held")
		if got, err := c.Receive(50 * time.Millisecond); got != "" || err != nil {
			t.Fatalf("%v: received %q, %v through a cut", d, got, err)
		}
		n.SetCut(false, false, d)
		if got, _ := c.Receive(5 * time.Second); got != "held" {
			t.Fatalf("%v: received %q after the cut", d, got)
		}
	}
}

func TestProxyDelaysBothDirections(t *testing.T) {
	n, address := testProxies(t)
	c := echo.Dial(t, address)
	c.Want("before")
	n.SetDelay(60*time.Millisecond, outgoing)
	n.SetDelay(60*time.Millisecond, incoming)
	begin := time.Now()
	c.Want("late")
	if took := time.Since(begin); took < 120*time.Millisecond {
		t.Errorf("there and back in %v", took)
	}
	n.Heal()
	poll.Until(t, "a round trip without either delay", func() bool {
		begin = time.Now()
		c.Want("soon")
		return time.Since(begin) < 60*time.Millisecond
	})
}

func TestProxyWaitsForItsPort(t *testing.T) {
	n, address := testProxies(t)
	n.Down(0)
	held, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(50*time.Millisecond, func() { held.Close() })
	if err := n.Up(0); err != nil {
		t.Fatal(err)
	}
	echo.Dial(t, address).Want("after")
}

func TestSeveredProxyResets(t *testing.T) {
	n, address := testProxies(t)
	c := echo.Dial(t, address)
	c.Want("before")
	n.SetCut(true, true, incoming)
	if _, err := c.Receive(5 * time.Second); err == nil {
		t.Fatal("the connection was not reset")
	}
	again, err := net.Dial("tcp", address) // the reset can arrive before Dial returns
	if err == nil {
		defer again.Close()
		again.SetDeadline(time.Now().Add(time.Minute))
		_, err = again.Read(make([]byte, 1))
	}
	if !platform.Is(err, syscall.ECONNRESET) {
		t.Fatalf("a new connection was not reset: %v", err)
	}
	n.Heal()
	echo.Dial(t, address).Want("after")
}

// TestProxyOfDeadMemberRefuses: the peers of a killed member must be refused, as without a proxy.
func TestProxyOfDeadMemberRefuses(t *testing.T) {
	n, address := testProxies(t)
	n.Down(0)
	_, err := net.Dial("tcp", address)
	if !platform.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("dial: %v", err)
	}
	if err := n.Up(0); err != nil {
		t.Fatal(err)
	}
	echo.Dial(t, address).Want("after")
}
