package tcp

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/transport"
)

// nowhere returns a URL that nobody listens at.
func nowhere(t *testing.T) string {
	t.Helper()
	m := start(t, 99, loopback)
	m.Close()
	return m.url
}

func (m *member) list(id *member, urls ...string) {
	m.t.Helper()
	if err := m.SetPeers([]Peer{{ID: id.id, URLs: urls}}); err != nil {
		m.t.Fatal(err)
	}
}

// A member gets a new URL and isn't restarted yet: the link stays, and is made again
// at the old URL if it breaks. Then the member is restarted, and the link moves.
func TestLinkStaysUntilNewURLAnswers(t *testing.T) {
	a, b := start(t, 1, loopback), start(t, 2, loopback)
	p, seen := proxyTo(t, b)
	a.peers(seen)
	a.say(b, "before")
	a.list(b, nowhere(t))
	time.Sleep(100 * time.Millisecond) // failed dials of the new URL must not close the link
	if n := a.counted("unreachable 2"); n != 0 {
		t.Errorf("the link was lost %d times", n)
	}
	p.cut()
	a.say(b, "the old URL answers still")
	if n := a.counted("closed 2"); n != 0 {
		t.Errorf("a process that lives was reported closed")
	}
	again := start(t, 2, loopback, boot(2))
	a.list(b, again.url)
	a.say(again, "at the new URL")
	if n := a.counted("closed 2"); n != 1 {
		t.Errorf("the former process was reported closed %d times", n)
	}
}

// A member that listens at the old and the new URL gets one link, at the new one.
func TestLinkMovesToListedURL(t *testing.T) {
	a, b := start(t, 1, loopback), start(t, 2, loopback)
	a.peers(b)
	a.say(b, "before")
	moved := b.listen(loopback)
	a.list(b, moved)
	a.await("a link to the new URL", func() bool { s := a.stats(2); return s.Connected && s.URL == moved })
	a.say(b, "after")
	links := a.counted("connected 2 boot 1")
	time.Sleep(200 * time.Millisecond) // the link must not move again
	if n := a.counted("connected 2 boot 1"); n != links || n > 3 {
		t.Errorf("connected %d times, then %d", links, n)
	}
}

// A member was down while another one moved: it answers at the address in the
// other's Hello, until a listed one answers.
func TestAnswerAtAddressInHello(t *testing.T) {
	a, b := start(t, 1, loopback, nonce(11)), start(t, 2, loopback, nonce(12), func(_ *Config, h *transport.Hello) { h.Config = 7 })
	b.config.Advertise = []string{b.url}
	a.list(b, nowhere(t))
	b.peers(a)
	b.say(a, "the leader asks")
	a.say(b, "the answer")
	listed := b.listen(loopback)
	a.list(b, listed)
	a.await("a link to the listed URL", func() bool { s := a.stats(2); return s.Connected && s.URL == listed })
}

// A peer that isn't in the address book was let in, and then becomes foreign: its
// connection ends, and it hears why.
func TestReviewTellsForeignPeer(t *testing.T) {
	var removed atomic.Bool
	a := start(t, 1, loopback, with(func(c *Config) {
		c.Vet = func(transport.Hello) *transport.Refusal {
			if !removed.Load() {
				return nil
			}
			return &transport.Refusal{Code: transport.RefusedRemoved, Reason: "member 2 was removed"}
		}
	}))
	b := start(t, 2, loopback)
	b.peers(a)
	b.say(a, "as a guest")
	removed.Store(true)
	a.Review()
	b.await("the reason", func() bool { return removedBy(b.last) })
}
