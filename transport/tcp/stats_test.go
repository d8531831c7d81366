package tcp

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/transport"
)

// delayed delivers each write after a delay, without blocking the writer.
type delayed struct {
	net.Conn
	delay time.Duration
}

func (c delayed) Write(p []byte) (int, error) {
	data := slices.Clone(p)
	time.AfterFunc(c.delay, func() { _, _ = c.Conn.Write(data) }) // the reader notices a closed pipe
	return len(p), nil
}

// The echo of an earlier ping must not pass for the echo of the latest ping.
func TestRoundTripAbovePingInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 610 * time.Millisecond
		b := newMember(t, 2)
		a := newMember(t, 1, pipeTo(b), with(func(c *Config) {
			dial := c.Dial
			c.PingInterval = 500 * time.Millisecond
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				return delayed{conn, roundTrip}, err
			}
		}))
		a.peers(b)
		time.Sleep(echoesFor)
		if got := a.stats(2); got.NetworkRoundTrip != roundTrip || got.RoundTrip != roundTrip {
			t.Errorf("round trips of %v and %v, want %v", got.NetworkRoundTrip, got.RoundTrip, roundTrip)
		}
	})
}

func TestResetsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newMember(t, 2)
		a := newMember(t, 1, pipeTo(b))
		a.config.Dial = func(context.Context, string, string) (net.Conn, error) { // reaches the current b
			near, far := net.Pipe()
			b.receive(far, origin{})
			return near, nil
		}
		a.peers(b)
		want := func(resets uint64, keeps bool) {
			t.Helper()
			time.Sleep(time.Second)
			if got := a.stats(2); got.Resets != resets || got.KeepsResetting != keeps || got.Path == transport.PathDown {
				t.Fatalf("want %d resets, and KeepsResetting %v: %+v", resets, keeps, got)
			}
		}
		want(0, false)
		for i := range uint64(3) {
			b.connection(1, false).stream.hangUp()
			want(i+1, i == 2)
		}
		before := b
		b = newMember(t, 2, boot(2))
		before.Close()
		want(3, true) // a restart is no reset
		time.Sleep(resetsFor)
		want(3, false)
	})
}
