package tcpproxy

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

const (
	// dialTimeout is how long an endpoint may take to accept a connection.
	dialTimeout = 5 * time.Second
	// grace is how long requests may go on when the gateway stops. Connections
	// of gRPC never end by themselves.
	grace = 500 * time.Millisecond
)

// Proxy forwards the connections of a listener. Its fields don't change once it
// runs.
type Proxy struct {
	Listener   net.Listener
	Endpoints  []Endpoint
	RetryDelay time.Duration // time between probes of an endpoint that is set aside
	HealthPort uint16        // port of /readyz on each endpoint's host; 0 for the endpoint's own port
	// IgnoreHealth disables the checks of /readyz.
	IgnoreHealth bool
	// VerifyEndpoint is optional. The proxy uses no address for which VerifyEndpoint fails.
	VerifyEndpoint func(ctx context.Context, address string) error
	Log            *slog.Logger

	pool    *pool
	monitor *steering.Monitor
	pin     *clusterpin.Pin

	work sync.WaitGroup
	open portmux.Conns
}

// Run serves until ctx ends, and returns when the last connection is closed. An
// error is the listener's.
func (p *Proxy) Run(ctx context.Context) error {
	p.pool = newPool(p.Endpoints)
	var addresses []string
	for _, e := range p.Endpoints {
		addresses = append(addresses, e.Address)
	}
	p.Log.Info("ready to proxy client requests", "address", p.Listener.Addr().String(), "endpoints", addresses)
	ctx, cancel := context.WithCancel(ctx)
	closed := context.AfterFunc(ctx, func() { p.Listener.Close() })
	defer closed()
	p.pin = &clusterpin.Pin{Endpoints: func() []string { return addresses }, Verify: p.VerifyEndpoint, Lifetime: ctx}
	p.pin.Report = func(message string) { p.Log.Warn(message) }
	p.followHealth(ctx)
	err := p.accept(ctx)
	stopped := ctx.Err() != nil
	cancel()
	p.end()
	if stopped {
		return nil
	}
	return err
}

func (p *Proxy) accept(ctx context.Context) error {
	for {
		conn, err := p.Listener.Accept()
		switch {
		case err == nil:
			p.work.Go(func() { p.serve(ctx, conn) })
		case ctx.Err() != nil, errors.Is(err, net.ErrClosed):
			return err
		default:
			p.Log.Warn("cannot accept a connection", "error", err.Error())
			ctxtime.Sleep(ctx, 10*time.Millisecond) // probably out of file descriptors: wait until some are closed
		}
	}
}

// end closes the connections that are still open after grace.
func (p *Proxy) end() {
	done := make(chan struct{})
	go func() { p.work.Wait(); close(done) }()
	select {
	case <-done:
		return
	case <-time.After(grace):
	}
	p.open.End()
	<-done
}

// close ends a connection.
func (p *Proxy) close(conn net.Conn) {
	conn.Close()
	p.open.Remove(conn)
}

// serve forwards one client's connection.
func (p *Proxy) serve(ctx context.Context, client net.Conn) {
	defer p.close(client)
	if !p.open.Add(client) {
		return
	}
	defer p.monitor.Use()()
	conn, m := p.connect(ctx)
	if conn == nil {
		return
	}
	meter, server := socket.NewMeter(conn)
	defer m.traffic.add(meter)()
	defer p.close(server)
	if !p.open.Add(server) {
		return
	}
	release := context.AfterFunc(m.health.Evicted(), func() {
		if !m.foreign.Load() {
			client.Close()
			server.Close()
		}
	})
	defer release()
	defer context.AfterFunc(p.pin.Left(), func() { server.Close() })()
	copyBothWays(client, server)
}

// connect returns a connection to an endpoint that answers; nil if none does.
func (p *Proxy) connect(ctx context.Context) (net.Conn, *member) {
	for ctx.Err() == nil {
		m := p.pool.pick()
		if m == nil {
			return p.lastResort(ctx, func(*member) bool { return true })
		}
		if m.health.Rank() == steering.Unchecked {
			m.health.AwaitCheck(ctx)
			if m.rank() != steering.Healthy {
				continue
			}
		}
		if m.rank() >= steering.Slow { // a restarted member may be ready long before its next probe
			conn, ready := p.lastResort(ctx, func(other *member) bool {
				other.health.AwaitCheck(ctx)
				return other.health.Ready()
			})
			if conn != nil {
				return conn, ready
			}
		}
		conn, err := p.dialMember(ctx, m)
		if err == nil {
			return conn, m
		}
		if ctx.Err() == nil {
			p.setAside(ctx, m, err)
		}
	}
	return nil, nil
}

func (p *Proxy) dial(ctx context.Context, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout, Control: func(_, address string, _ syscall.RawConn) error {
		return RefuseOwnAddress(p.Listener.Addr().String(), address) // a name can resolve differently after the start
	}}
	return dialer.DialContext(ctx, "tcp", address)
}

// dialMember connects to an endpoint, unless the endpoint belongs to another cluster.
func (p *Proxy) dialMember(ctx context.Context, m *member) (net.Conn, error) {
	conn, err := p.dial(ctx, m.Address)
	if err != nil {
		return nil, err
	}
	if err := p.pin.Check(ctx, m.Address); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (p *Proxy) setAside(ctx context.Context, m *member, err error) {
	if !p.pool.setAside(m) {
		return // another connection was first
	}
	p.Log.Warn("deactivated endpoint", "address", m.Address, "interval", p.RetryDelay, "error", err.Error())
	p.work.Go(func() { p.probe(ctx, m) })
}

// lastResort tries the eligible endpoints in their order, although they are set aside.
func (p *Proxy) lastResort(ctx context.Context, eligible func(*member) bool) (net.Conn, *member) {
	for _, m := range p.pool.members {
		if !eligible(m) {
			continue
		}
		if conn, err := p.dialMember(ctx, m); err == nil {
			p.restore(m)
			return conn, m
		}
	}
	return nil, nil
}

// probe connects to an endpoint that was set aside until it answers.
func (p *Proxy) probe(ctx context.Context, m *member) {
	for ctxtime.Sleep(ctx, p.RetryDelay) {
		if !p.pool.isAside(m) {
			return
		}
		conn, err := p.dialMember(ctx, m)
		if err == nil {
			conn.Close()
			p.restore(m)
			return
		}
		if ctx.Err() == nil {
			p.Log.Warn("failed to activate endpoint (stay inactive for another interval)", "address", m.Address, "interval", p.RetryDelay, "error", err.Error())
		}
	}
}

func (p *Proxy) restore(m *member) {
	if p.pool.restore(m) {
		p.Log.Info("activated", "address", m.Address)
	}
}
