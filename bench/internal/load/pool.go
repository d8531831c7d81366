package load

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

// Pool is a number of connections. A lost one is dialled again until the Pool is closed.
type Pool struct {
	slots []*slot
	stop  context.CancelFunc
	work  sync.WaitGroup
}

// slot is the place of one connection.
type slot struct {
	current atomic.Pointer[connection]
}

// connection is the content of a slot: a connection, or the error that prevented it.
type connection struct {
	*grpcclient.Conn
	err error
}

// redialAfter is the pause between two attempts to connect.
const redialAfter = 20 * time.Millisecond

// Connect dials all connections; dial gets the slot's number, and how often it was dialled before.
func Connect(ctx context.Context, connections int, dial func(ctx context.Context, slot, attempt int) (*grpcclient.Conn, error)) (*Pool, error) {
	p := &Pool{}
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	p.stop = stop
	for i := range connections {
		conn, err := dial(ctx, i, 0)
		if err != nil {
			p.Close()
			return nil, err
		}
		s := &slot{}
		s.current.Store(&connection{Conn: conn})
		p.slots = append(p.slots, s)
		p.work.Go(func() {
			s.keep(life, func(attempt int) (*grpcclient.Conn, error) { return dial(life, i, attempt) })
		})
	}
	return p, nil
}

// keep replaces the connection whenever it ends.
func (s *slot) keep(ctx context.Context, dial func(attempt int) (*grpcclient.Conn, error)) {
	for attempt := 1; ; attempt++ {
		if now := s.current.Load(); now.err == nil {
			select {
			case <-now.Done():
			case <-ctx.Done():
				now.Close()
				return
			}
		}
		conn, err := dial(attempt)
		s.current.Store(&connection{conn, err})
		if err != nil {
			select {
			case <-time.After(redialAfter):
			case <-ctx.Done():
				return
			}
		}
	}
}

// Connections returns how many there are.
func (p *Pool) Connections() int { return len(p.slots) }

// Call starts a call on a connection, if there is one.
func (p *Pool) Call(connection int, method string, message []byte, done grpcclient.Receiver) error {
	now := p.slots[connection].current.Load()
	if now.err != nil {
		return now.err
	}
	return now.Call(method, message, done)
}

// Open starts a call to which messages are sent one by one.
func (p *Pool) Open(connection int, method string, r grpcclient.Receiver) (*grpcclient.Stream, error) {
	now := p.slots[connection].current.Load()
	if now.err != nil {
		return nil, now.err
	}
	return now.Conn.Open(method, r)
}

// Flush sends the calls that were started on a connection.
func (p *Pool) Flush(connection int) {
	if now := p.slots[connection].current.Load(); now.err == nil {
		now.Flush()
	}
}

// Close ends all connections.
func (p *Pool) Close() {
	p.stop()
	p.work.Wait()
}

// Operation makes a request: it appends the message to buf, and names the method.
type Operation func(buf []byte) (method string, message []byte)

// Calls sends requests that are calls with one message and one answer.
func (p *Pool) Calls(o Operation) Sender { return &calls{p, o} }

type calls struct {
	*Pool
	operation Operation
}

func (c *calls) Start(connection int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	method, message := c.operation(buf)
	if q, ok := done.(*request); ok && q.run.Mixed {
		q.read = method == kv+"Range"
	}
	return message, c.Call(connection, method, message, done)
}

// Ask makes one call and waits for its answer.
func (p *Pool) Ask(ctx context.Context, method string, request, response proto.Message) error {
	message, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	a := &answer{response: response, ended: make(chan error, 1)}
	if err := p.Call(0, method, message, a); err != nil {
		return err
	}
	p.Flush(0)
	select {
	case err := <-a.ended:
		return errors.Join(err, a.err)
	case <-ctx.Done():
		return ctx.Err()
	}
}

type answer struct {
	response proto.Message
	err      error
	ended    chan error
}

func (a *answer) Message(m []byte) { a.err = proto.Unmarshal(m, a.response) }
func (a *answer) End(err error)    { a.ended <- err }
