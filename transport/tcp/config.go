package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Config is fixed for the life of a Transport. Only Self and Handler are
// needed; a zero value elsewhere means the default that stands beside it.
type Config struct {
	// Self returns this member's Hello as of now: Cluster, From, Incarnation,
	// Boot, Term, Durable. It is called at every handshake and must not block.
	// The rest of the Hello is filled in here.
	Self func() transport.Hello
	// Advertise lists the URLs where others can dial this member.
	Advertise []string
	// Handler gets frames, snapshots and news of connections.
	Handler Handler
	// Vet, if set, checks a peer's Hello last, on dialled and accepted
	// connections. It refuses removed members, and incarnations that are not
	// the bound one; nil accepts the peer.
	Vet func(peer transport.Hello) *transport.Refusal

	// NoRelay keeps this member from requesting, forwarding and accepting relayed connections.
	NoRelay bool
	// Vouched makes peers count this process although they can't dial it, and without a report from
	// every voter. The caller asserts that no other process runs as this member.
	Vouched bool
	// Mark, if set, returns what raft.Node.PeerMarks has for a member. A process that can't be dialed,
	// and whose disk is behind that mark, is then ignored. Mark must not block or call the Transport.
	Mark func(raft.NodeID) raft.PeerMark

	// DialTLS and ListenTLS are asked at every https connection, so that
	// certificates can change while the process runs. nil: no https. ListenTLS also
	// serves relayed connections, whose remote address has the network "relay".
	DialTLS   func(host string) (*tls.Config, error)
	ListenTLS func() (*tls.Config, error)
	// Rejected, if set, is called for accepted connections whose TLS handshake
	// failed.
	Rejected func(conn *tls.Conn, err error)
	// Refused, if set, is called at each connection of a peer that is refused, instead
	// of a line in the log. The peer goes on dialling.
	Refused func(peer transport.Hello, remote net.Addr, why *transport.Refusal)

	// HTTP, if set, takes over accepted connections, past TLS, that begin with an
	// HTTP/1.1 request instead of a Hello: a member that wants to join can't greet
	// a cluster whose id it has yet to ask for.
	HTTP func(net.Conn)

	// LocalAddress, if set, is the IP address that links are dialled from.
	LocalAddress net.IP
	// Dial, if set, opens connections to peers in place of a net.Dialer, and
	// LocalAddress is ignored.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	// Jitter draws from [0, 1); it spreads redials. Default math/rand/v2.
	Jitter func() float64
	// Logger gets connections, losses and refusals. Default: none.
	Logger *slog.Logger

	DialTimeout      time.Duration // one address; 3 s
	HandshakeTimeout time.Duration // TLS and both Hellos; 5 s
	// PingInterval is the time between pings on a link. 500 ms.
	PingInterval time.Duration
	// ReadTimeout ends a connection on which nothing at all has arrived for so
	// long. It must be well above PingInterval. 5 s.
	ReadTimeout time.Duration
	// WriteTimeout ends a link on which not a single piece of 256 KiB could be
	// written in so long. 5 s.
	WriteTimeout time.Duration
	// AnswerWithin is how long a process whose end is suspected has to answer a ping; on a
	// slow network four of its round trips. 5 ms.
	AnswerWithin time.Duration
	// BackoffMin doubles with each failed dial up to BackoffMax; a wait is
	// between half of it and all of it. 10 ms, 1 s.
	BackoffMin, BackoffMax time.Duration

	// QueueFramesMax and QueueBytesMax bound what waits for one peer's link.
	// One frame always fits into an empty queue. 4096, 64 MiB.
	QueueFramesMax, QueueBytesMax int
	// HandshakesMax bounds the accepted connections that have not been let in
	// yet; beyond it the oldest is closed. 64.
	HandshakesMax int

	// SnapshotTimeout is ReadTimeout and WriteTimeout on snapshot streams,
	// where a receiver may be busy with its disk. 30 s.
	SnapshotTimeout time.Duration
	// SnapshotTriesMax bounds the connections in a row that got a snapshot no
	// further. 5.
	SnapshotTriesMax int
}

func (c *Config) setDefaults() error {
	if c.Self == nil || c.Handler == nil {
		return errors.New("tcp: Config.Self and Config.Handler are required")
	}
	if len(strings.Join(c.Advertise, ",")) > transport.HelloURLsBytesMax {
		return fmt.Errorf("tcp: advertised peer URLs exceed %d bytes in total", transport.HelloURLsBytesMax)
	}
	for _, u := range c.Advertise {
		if _, err := parseURL(u); err != nil {
			return err
		}
	}
	c.setTimes()
	c.setLimits()
	if c.ReadTimeout <= c.PingInterval {
		return fmt.Errorf("tcp: read timeout %v must exceed the ping interval %v", c.ReadTimeout, c.PingInterval)
	}
	return nil
}

func (c *Config) setTimes() {
	defaultTo(&c.DialTimeout, 3*time.Second)
	defaultTo(&c.HandshakeTimeout, 5*time.Second)
	defaultTo(&c.PingInterval, 500*time.Millisecond)
	defaultTo(&c.ReadTimeout, 5*time.Second)
	defaultTo(&c.WriteTimeout, 5*time.Second)
	defaultTo(&c.AnswerWithin, 5*time.Millisecond)
	defaultTo(&c.BackoffMin, 10*time.Millisecond)
	defaultTo(&c.BackoffMax, time.Second)
	defaultTo(&c.SnapshotTimeout, 30*time.Second)
}

func (c *Config) setLimits() {
	defaultTo(&c.QueueFramesMax, 4096)
	defaultTo(&c.QueueBytesMax, 64<<20)
	defaultTo(&c.HandshakesMax, 64)
	defaultTo(&c.SnapshotTriesMax, 5)
	if c.Jitter == nil {
		c.Jitter = rand.Float64
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

func defaultTo[T int | time.Duration](v *T, value T) {
	if *v <= 0 {
		*v = value
	}
}

// Peer is a row of the address book.
type Peer struct {
	ID raft.NodeID
	// URLs are dialled in turn, the one that answered last first.
	URLs []string
	// Last is the process of the member that counted before this one was started.
	Last transport.Process
	// Learner is set for a member that doesn't vote.
	Learner bool
}

// parseURL accepts what etcd accepts as a peer URL: http, https, unix, unixs,
// with a host and port (for sockets: any name) and no path.
func parseURL(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err != nil {
		return nil, fmt.Errorf("tcp: peer URL: %w", err)
	}
	switch u.Scheme {
	case "http", "https":
		if u.Hostname() == "" && u.Port() == "" || u.Port() == "" || strings.Trim(u.Path, "/") != "" {
			return nil, fmt.Errorf("tcp: peer URL %q: expected scheme://host:port", raw)
		}
	case "unix", "unixs":
		if socketPath(u) == "" {
			return nil, fmt.Errorf("tcp: peer URL %q: missing socket path", raw)
		}
	default:
		return nil, fmt.Errorf("tcp: peer URL %q: scheme must be http, https, unix or unixs", raw)
	}
	return u, nil
}

// CheckURL returns what is wrong with a peer URL, or nil.
func CheckURL(raw string) error {
	_, err := parseURL(raw)
	return err
}

// Address is where a peer URL is dialled.
func Address(u *url.URL) (network, address string) { return networkOf(u) }

// socketPath is the file of a unix URL: unix://name:1 is a file of that name in
// the working directory, unix:///run/x.sock an absolute one (as etcd has it).
func socketPath(u *url.URL) string { return u.Host + u.Path }
