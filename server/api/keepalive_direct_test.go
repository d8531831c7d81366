package api

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// renewingBackend has renewals that the test answers.
type renewingBackend struct {
	directBackend
	renewals []func(ttl int64, err error)
}

func (b *renewingBackend) Renew(_ int64, ready func(int64, error)) bool {
	b.renewals = append(b.renewals, ready)
	return true
}

// offeringConn is a client's stream on this project's server, whose reader and writer are the test.
type offeringConn struct {
	fakeKeepAlive
	grpc.ServerTransportStream
	requests chan int64 // for the handler's Recv; closed when the client has sent all
	taken    int64      // for the reader's; 0: none
	take     func() bool
	answers  []func()
	reads    chan struct{} // closed while the client reads; else Send waits
}

func (c *offeringConn) TakeDirectly(take func() bool) { c.take = take }
func (c *offeringConn) AnswerDirectly(answer func())  { c.answers = append(c.answers, answer) }
func (c *offeringConn) SendsAtOnce() bool {
	select {
	case <-c.reads:
		return true
	default:
		return false
	}
}

func (c *offeringConn) Send(r *pb.LeaseKeepAliveResponse) error {
	<-c.reads
	return c.fakeKeepAlive.Send(r)
}

func (c *offeringConn) Recv() (*pb.LeaseKeepAliveRequest, error) {
	if id := c.taken; id != 0 {
		c.taken = 0
		return &pb.LeaseKeepAliveRequest{ID: id}, nil
	}
	select {
	case id, ok := <-c.requests:
		if !ok {
			return nil, io.EOF
		}
		return &pb.LeaseKeepAliveRequest{ID: id}, nil
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
}

// send delivers a message, as the connection's reader does.
func (c *offeringConn) send(id int64) (direct bool) {
	synctest.Wait() // until the handler waits
	c.taken = id
	if direct = c.take(); !direct {
		c.taken = 0
		c.requests <- id
	}
	return direct
}

// write sends the responses, as the connection's writer does. It returns how many streams had answers.
func (c *offeringConn) write() int {
	answers := c.answers
	c.answers = nil
	for _, f := range answers {
		f()
	}
	synctest.Wait() // until the handler has seen to the rest
	return len(answers)
}

func (c *offeringConn) answered(t *testing.T, ids ...int64) {
	t.Helper()
	synctest.Wait()
	for i, r := range c.replies {
		if i >= len(ids) || r.ID != ids[i] {
			t.Fatalf("answers: %v, want those for %v", c.replies, ids)
		}
	}
	if len(c.replies) != len(ids) {
		t.Fatalf("%d answers, want %d", len(c.replies), len(ids))
	}
}

// testDirectly serves a stream until f has returned, and returns its error.
func testDirectly(t *testing.T, f func(*renewingBackend, *offeringConn)) {
	b := &renewingBackend{directBackend: directBackend{newFake(t)}}
	synctest.Test(t, func(t *testing.T) {
		b.stopped = make(chan struct{})
		c := &offeringConn{requests: make(chan int64, 1), reads: make(chan struct{})}
		close(c.reads)
		ctx, leave := context.WithCancel(grpc.NewContextWithServerTransportStream(context.Background(), c))
		c.ctx = ctx
		s := NewService(b)
		over := make(chan struct{})
		go func() { c.last = s.LeaseKeepAlive(c); close(over) }()
		synctest.Wait()
		f(b, c)
		leave()
		<-over
		for _, ready := range b.renewals { // late answers do no harm
			ready(1, nil)
		}
		c.write()
		if n := s.renewalsAhead.Load(); n != 0 {
			t.Errorf("%d renewals are still counted", n)
		}
	})
}

// end answers the nth renewal that is under way.
func (b *renewingBackend) end(n int, err error) {
	ready := b.renewals[n]
	b.renewals = append(b.renewals[:n:n], b.renewals[n+1:]...)
	ready(30, err)
}

// Answers leave in the order of the requests, whoever takes those and sends them.
func TestDirectRenewalsKeepTheirOrder(t *testing.T) {
	testDirectly(t, func(b *renewingBackend, c *offeringConn) {
		for id := range int64(4) {
			if !c.send(id + 1) {
				t.Fatalf("renewal %d isn't taken directly", id+1)
			}
		}
		b.end(1, nil)
		if c.write() != 0 {
			t.Error("the second answer is to be sent before the first")
		}
		b.end(0, nil)
		c.answered(t)
		if c.write() != 1 {
			t.Error("the writer isn't told once")
		}
		c.answered(t, 1, 2)
		c.reads = make(chan struct{})
		b.end(0, nil)
		c.write() // it is the handler that waits for the client
		c.answered(t, 1, 2)
		close(c.reads)
		c.answered(t, 1, 2, 3)
		b.end(0, nil)
		c.write()
		c.answered(t, 1, 2, 3, 4)
	})
}

// Many answers are the handler's: the writer has other clients.
func TestManyAnswersAreTheHandlers(t *testing.T) {
	q := newRenewalQueue()
	for n := 1; n <= directRenewalsMax+1; n++ {
		q.add(&renewal{begun: true, ended: true})
		few := q.takeFew(directRenewalsMax)
		if want := n % (directRenewalsMax + 1); len(few) != want {
			t.Errorf("%d of %d answers are taken", len(few), n)
		}
		q.renewals = append(q.renewals, few...)
	}
}

// A client that is too far ahead waits. The reader doesn't.
func TestDirectRenewalsHaveALimit(t *testing.T) {
	testDirectly(t, func(b *renewingBackend, c *offeringConn) {
		for id := range int64(renewalsAhead) {
			if direct := c.send(id + 1); direct != (id < directRenewalsMax) {
				t.Fatalf("renewal %d: taken directly: %t", id+1, direct)
			}
		}
		synctest.Wait()
		c.requests <- renewalsAhead + 1
		synctest.Wait()
		if len(b.renewals) != renewalsAhead || len(c.requests) != 1 {
			t.Errorf("%d renewals are under way, %d wait", len(b.renewals), len(c.requests))
		}
		b.end(0, nil)
		c.write()
		if len(b.renewals) != renewalsAhead || len(c.requests) != 0 {
			t.Errorf("after an answer %d renewals are under way, %d wait", len(b.renewals), len(c.requests))
		}
	})
}

// A renewal that fails ends the stream after the answers before it; so does the client's end.
func TestDirectRenewalsEnd(t *testing.T) {
	failed := errors.New("no quorum")
	for _, want := range []error{failed, nil} {
		testDirectly(t, func(b *renewingBackend, c *offeringConn) {
			c.last = io.ErrUnexpectedEOF // the stream isn't over
			c.send(1)
			c.send(2)
			if want == nil {
				close(c.requests)
				synctest.Wait()
			}
			b.end(0, nil)
			c.write()
			c.answered(t, 1)
			if c.last != io.ErrUnexpectedEOF {
				t.Fatalf("the stream ended before its last answer: %v", c.last)
			}
			b.end(0, want)
			c.write()
			if want == nil {
				c.answered(t, 1, 2)
			}
			if (c.last == nil) != (want == nil) || c.last == io.ErrUnexpectedEOF {
				t.Errorf("the stream ended with %v, want %v", c.last, want)
			}
		})
	}
}

// A stream may end while renewals are under way.
func TestDirectRenewalsWithoutClient(t *testing.T) {
	testDirectly(t, func(b *renewingBackend, c *offeringConn) {
		c.send(1)
		c.send(2)
		b.end(0, nil) // and the writer comes too late
	})
}
