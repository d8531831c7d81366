package torture

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// clientsPerMember is the number of connections to each member. Writers share them, as the goroutines of a program do.
const clientsPerMember = 8

// dialTimeout bounds dialling and, with it, logging in.
const dialTimeout = 10 * time.Second

// clients are the clients of all members. Each client knows one member only, so that the history can name the member
// that answered. A target is a member's index, or the next index for grpc-proxy.
type clients struct {
	members     []*proc.Member
	connections *connections
	of          [][]*clientv3.Client // by target, for writers and watchers
	admins      []*clientv3.Client   // by member, with all permissions
}

// connect dials all members. With a CA every client shows a certificate, and half of them log in with a password, too.
func connect(members []*proc.Member, ca *testca.CA) (*clients, error) {
	c := &clients{members: members, connections: newConnections()}
	for _, m := range members {
		var own []*clientv3.Client
		for i := range clientsPerMember {
			client, err := c.dial(m.ClientURL, credentials(ca, []string{passwordUser, certificateUser}[i%2]))
			if err != nil {
				return nil, errors.Join(err, c.close())
			}
			own = append(own, client)
		}
		c.of = append(c.of, own)
		admin, err := c.dial(m.ClientURL, credentials(ca, administrator))
		if err != nil {
			return nil, errors.Join(err, c.close())
		}
		c.admins = append(c.admins, admin)
	}
	return c, nil
}

// addGRPCProxy dials grpc-proxy, which becomes the last target.
func (c *clients) addGRPCProxy(url string) error {
	c.of = append(c.of, nil)
	for range clientsPerMember {
		client, err := c.dial(url, clientv3.Config{})
		if err != nil {
			return err
		}
		c.of[c.grpcProxy()] = append(c.of[c.grpcProxy()], client)
	}
	return nil
}

// grpcProxy returns the target of grpc-proxy.
func (c *clients) grpcProxy() int { return len(c.members) }

// drawTarget returns a random target.
func (c *clients) drawTarget(random *rand.Rand) int { return random.IntN(len(c.of)) }

// drawWatchTarget returns grpc-proxy, if there is one, half of the time, so that it has watches to merge.
func (c *clients) drawWatchTarget(random *rand.Rand) int {
	if len(c.of) > len(c.members) && random.IntN(2) == 0 {
		return c.grpcProxy()
	}
	return random.IntN(len(c.members))
}

// name returns a target's name.
func (c *clients) name(target int) string {
	if target == c.grpcProxy() {
		return grpcProxyName
	}
	return c.members[target].Name
}

// credentials returns the client configuration of a user of a secure cluster, or an empty configuration if there is no
// CA.
func credentials(ca *testca.CA, user string) clientv3.Config {
	switch {
	case ca == nil:
		return clientv3.Config{}
	case user == certificateUser:
		return clientv3.Config{TLS: ca.Client(user)}
	}
	return clientv3.Config{TLS: ca.Client(unnamedClient), Username: user, Password: password}
}

// dial returns a client of one member. It dials a member that was down again within 200 ms: with gRPC's defaults it
// would wait for a second and more, and miss most of what happens right after a restart. A request to a member that is
// down fails at once, where the client library would make it wait: so the writer can go on with another member, and
// knows that the request was never sent.
func (c *clients) dial(url string, config clientv3.Config) (*clientv3.Client, error) {
	config.Endpoints, config.DialTimeout = []string{url}, dialTimeout
	config.DialOptions = []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.5, Jitter: 0.2, MaxDelay: 200 * time.Millisecond},
		MinConnectTimeout: time.Second,
	}), grpc.WithChainUnaryInterceptor(failFast), grpc.WithContextDialer(c.connections.dial)}
	return clientv3.New(config)
}

// get returns the client of a target that the writer or watcher with this number shares.
func (c *clients) get(target, user int) *clientv3.Client {
	return c.of[target][user%clientsPerMember]
}

// admin returns the client of a member for requests that need an administrator in a secure cluster.
func (c *clients) admin(member int) *clientv3.Client { return c.admins[member] }

func (c *clients) close() error {
	var errs []error
	for _, own := range append(c.of, c.admins) {
		for _, client := range own {
			errs = append(errs, client.Close())
		}
	}
	return errors.Join(errs...)
}

// failFast overrides the client library's WaitForReady.
func failFast(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return invoke(ctx, method, req, reply, cc, append(opts, grpc.WaitForReady(false))...)
}

// connections are the open connections of all clients. Certificates are shown once, when a connection is made; to show
// new ones, it has to be broken.
type connections struct {
	mu   sync.Mutex
	open map[net.Conn]bool
}

func newConnections() *connections { return &connections{open: map[net.Conn]bool{}} }

// connection removes itself from its owner when it is closed.
type connection struct {
	net.Conn
	owner *connections
}

func (l *connections) dial(ctx context.Context, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[c] = true
	return &connection{c, l}, nil
}

// Close closes the connection.
func (l *connection) Close() error {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	delete(l.owner.open, l.Conn)
	return l.Conn.Close()
}

// closeTo closes all connections to an address; the clients dial again.
func (l *connections) closeTo(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.open {
		if c.RemoteAddr().String() == address {
			c.Close()
		}
	}
}

// handshake makes a TLS connection to an address, closes it and returns its state.
func handshake(ctx context.Context, address string, config *tls.Config) (*tls.ConnectionState, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	config.ServerName = host
	d := tls.Dialer{Config: config}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	state := c.(*tls.Conn).ConnectionState()
	return &state, nil
}
