package tcp

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/transport"
)

// awaitWayBack waits until answers use the connection that the asker has dialled. That happens only if
// m has listed the asker before the asker dials.
func (m *member) awaitWayBack(asker *member) {
	m.t.Helper()
	m.await("the way back", func() bool { return m.link(asker.id).reply.Load() != nil })
}

// TestAnswersComeBack: they arrive in order, over the connection that the asking member has dialled.
func TestAnswersComeBack(t *testing.T) {
	a, b := start(t, 1, loopback), start(t, 2, loopback)
	b.peers(a)
	a.peers(b)
	a.awaitPath(b, transport.PathDirect)
	b.awaitPath(a, transport.PathDirect)
	b.awaitWayBack(a)
	const count = 300
	b.onFrame = func(from raftNodeID, f transport.Frame) error {
		answer := transport.AppendFrame(nil, transport.KindForwardReply, f.Payload)
		if len(f.Payload)%2 == 0 {
			b.AnswerNow(from, answer)
		} else {
			b.Answer(from, answer)
		}
		return nil
	}
	for i := range count {
		a.Send(2, transport.AppendFrame(nil, transport.KindForward, []byte(strconv.Itoa(i))))
	}
	a.await("all answers", func() bool { return len(a.frames[2]) == count })
	for i, payload := range a.frames[2] {
		if payload != strconv.Itoa(i) {
			t.Fatalf("answer %d is %q", i, payload)
		}
	}
	// An answer is counted after it is sent.
	b.await("the end of its last handler", func() bool { return len(b.frames[1]) == count })
	if over := a.connection(2, false).handled.Load() / 2; over != 0 {
		t.Errorf("%d answers went over the link that b has dialled", over)
	}
	if asked, answered := a.stats(2), b.stats(1); asked.FramesReceived != count || answered.FramesSent != count {
		t.Errorf("a counts %d answers, b %d", asked.FramesReceived, answered.FramesSent)
	}
}

// TestAnswersAfterConnectionEnded: they take the other connection.
func TestAnswersAfterConnectionEnded(t *testing.T) {
	a, b := start(t, 1, loopback), start(t, 2, loopback)
	p, seen := proxyTo(t, b)
	b.peers(a)
	a.peers(seen)
	b.awaitWayBack(a)
	a.awaitPath(b, transport.PathDirect)
	b.awaitPath(a, transport.PathDirect)
	p.mu.Lock()
	p.target = "" // no dial succeeds
	p.mu.Unlock()
	p.cut()
	b.await("its end", func() bool { return b.link(1).reply.Load() == nil })
	b.Answer(1, transport.AppendFrame(nil, transport.KindForwardReply, []byte("answer")))
	a.await("the answer", func() bool { return len(a.frames[2]) == 1 })
}

// TestUnreadAnswersAreBounded: a member that doesn't read its answers costs no memory and no time.
func TestUnreadAnswersAreBounded(t *testing.T) {
	const framesMax = 50
	a := start(t, 1, loopback)
	b := start(t, 2, loopback, noTimeouts, with(func(c *Config) { c.QueueFramesMax = framesMax }))
	block := make(chan struct{})
	a.onFrame = func(raftNodeID, transport.Frame) error { <-block; return nil }
	t.Cleanup(func() { close(block) })
	b.peers(a)
	a.peers(b)
	b.awaitEvent("connected 1 boot 1")
	b.awaitWayBack(a)
	frame := transport.AppendFrame(nil, transport.KindForwardReply, make([]byte, 64<<10))
	mustNotBlock(t, "Answer", func() {
		for range 2000 {
			b.Answer(1, frame)
		}
	})
	if stats := b.stats(1); stats.FramesDropped == 0 || stats.QueuedFrames > framesMax {
		t.Errorf("%d frames dropped, %d queued", stats.FramesDropped, stats.QueuedFrames)
	}
}

// TestSlowReaderDoesNotJudgeItsPeer: a member that is slow to take answers reads pongs late, behind them. It takes a living
// process for alive, and one that froze after it had answered earlier pings for dead.
func TestSlowReaderDoesNotJudgeItsPeer(t *testing.T) {
	const slow = 200 * time.Millisecond
	for _, frozen := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a := newMember(t, 1)
			b := newMember(t, 2, pipeTo(a))
			pipeTo(b)(&a.config, nil)
			taking, froze, thaw := make(chan struct{}, 1), make(chan struct{}), make(chan struct{})
			t.Cleanup(func() { close(thaw) })
			a.onFrame = func(raftNodeID, transport.Frame) error { taking <- struct{}{}; time.Sleep(slow); return nil }
			b.onFrame = func(raftNodeID, transport.Frame) error { close(froze); <-thaw; return nil }
			b.peers(a)
			a.peers(b)
			a.awaitPath(b, transport.PathDirect)
			b.awaitWayBack(a)
			b.Answer(1, transport.AppendFrame(nil, transport.KindForwardReply, []byte("answer")))
			<-taking
			if frozen {
				time.Sleep(slow / 2) // pings are answered meanwhile
				a.Send(2, transport.AppendFrame(nil, transport.KindForward, []byte("freeze")))
				<-froze
			}
			if alive := a.connection(2, true).responds(slow / 2); alive == frozen {
				t.Errorf("frozen: %v, seems alive: %v", frozen, alive)
			}
		})
	}
}
