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
	"github.com/holdfast-db/holdfast/transport/peering"
)

// Config configures a Transport, and can't be changed afterward. Only Self and Handler are required. For the
// other fields, the zero value selects the documented default.
type Config struct {
	// Self returns this member's current handshake message, with Cluster, From, Incarnation, Boot, Term
	// and Durable set. The transport fills in the fields that describe the connection. Self is called
	// for every handshake, and must not block.
	Self func() transport.Hello
	// Advertise lists the URLs where others can dial this member.
	Advertise []string
	// Handler receives frames, snapshots and changes of connection state.
	Handler Handler
	// Vet, if set, is the final check of a peer's Hello, on both dialed and accepted connections. It returns
	// nil to accept the peer. It should refuse a removed member, and a member whose incarnation (disk ID)
	// differs from the one in the configuration.
	Vet func(peer transport.Hello) *transport.Refusal
	// Keys, if set, proves this member's key, and can close the port to strangers. It needs a Mutex. A stranger's Hello never reaches Vet.
	Keys *peering.Keyring
	// VetStranger, if set, may return a more exact reason to refuse a stranger. It must not act on the Hello.
	VetStranger func(peer transport.Hello) *transport.Refusal

	// NoRelay disables relaying, in which a third member forwards the traffic of two members that can't
	// connect directly. This member then neither requests, forwards nor accepts relayed connections.
	NoRelay bool
	// Vouched asserts that no other process runs with this member's ID. Normally, peers that can't dial
	// a process accept it only after every voter has reported that it knows of no duplicate. If Vouched
	// is set, they accept this process without waiting for those reports.
	Vouched bool
	// Home is the last result of Transport.Home on this member's disk. Peers treat a process that they reach at
	// another URL like a process that they can't dial. The zero value includes every URL.
	Home transport.Home
	// Mark, if set, returns the high-water mark of a member's durable state (see raft.Node.HighWaterMarks). A process that
	// claims to be that member is ignored if it can't be dialed and its disk is behind the mark. Mark must not block
	// or call the Transport.
	Mark func(raft.NodeID) raft.HighWaterMark

	// DialTLS and ListenTLS are called for every TLS connection, so that certificates can change while the
	// process runs. If they are nil, https and unixs URLs can't be used. ListenTLS also serves relayed
	// connections, whose remote address has the network "relay".
	DialTLS   func(host string) (*tls.Config, error)
	ListenTLS func() (*tls.Config, error)
	// TrackTLS, if set, is called before the handshake on a dialed connection, with the configuration from DialTLS. The
	// callee may close conn later, for example when the peer's certificate is revoked.
	TrackTLS func(conn net.Conn, config *tls.Config)
	// Rejected, if set, is called for accepted connections whose TLS handshake
	// failed.
	Rejected func(conn *tls.Conn, err error)
	// Refused is called each time an accepted connection is refused. If it is nil, the refusal is logged. A
	// refused peer keeps redialing, so the calls repeat.
	Refused func(peer transport.Hello, remote net.Addr, why *transport.Refusal)

	// HTTP, if set, takes ownership of accepted connections that begin, after any TLS handshake, with an
	// HTTP/1.1 request instead of a Hello. A joining member uses HTTP, because it can't send a valid Hello
	// until it has learned the cluster ID.
	HTTP func(net.Conn)

	// LocalAddress, if set, is the source IP address of dialed connections.
	LocalAddress net.IP
	// Dial, if set, opens connections to peers in place of a net.Dialer, and
	// LocalAddress is ignored.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	// Jitter returns a random number in [0, 1), which randomizes the redial delays. The default is
	// math/rand/v2.Float64.
	Jitter func() float64
	// Logger records connections, disconnections and refusals. By default nothing is logged.
	Logger *slog.Logger

	DialTimeout      time.Duration // for each address; default 3 s
	HandshakeTimeout time.Duration // for TLS and both Hellos; default 5 s
	// PingInterval is the time between pings on a connection. The default is 500 ms.
	PingInterval time.Duration
	// ReadTimeout is how long a connection may receive no bytes before it is closed. It must be well above
	// PingInterval. The default is 5 s.
	ReadTimeout time.Duration
	// WriteTimeout is how long a write of up to 256 KiB may take before the connection is closed. The default
	// is 5 s.
	WriteTimeout time.Duration
	// AnswerWithin is the ping timeout for a peer whose process is suspected to have crashed. On a slow
	// network, it is raised to four round-trip times. The default is 5 ms.
	AnswerWithin time.Duration
	// The redial backoff starts at BackoffMin, and doubles after each failed dial up to BackoffMax. The actual
	// delay is between 50% and 100% of the backoff. The defaults are 10 ms and 1 s.
	BackoffMin, BackoffMax time.Duration

	// QueueFramesMax and QueueBytesMax bound the send queue of each connection. An empty queue accepts a frame
	// of any size. The defaults are 4096 and 64 MiB.
	QueueFramesMax, QueueBytesMax int
	// HandshakesMax bounds the accepted connections that have not completed their handshake. At the limit, the
	// oldest such connection is closed. The default is 64.
	HandshakesMax int

	// SnapshotTimeout replaces ReadTimeout and WriteTimeout on snapshot streams, because the receiver may be
	// blocked on its disk. The default is 30 s.
	SnapshotTimeout time.Duration
	// SnapshotTriesMax limits a snapshot transfer's consecutive attempts without progress. The default is 5.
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

// Peer is an entry in the address book, the list of members that the Transport connects to.
type Peer struct {
	ID raft.NodeID
	// URLs are dialed in turn, starting with the URL that last succeeded.
	URLs []string
	// Last identifies the process that this member accepted as the peer before this member restarted. It is zero if
	// unknown.
	Last transport.Process
	// Learner is set for a member that doesn't vote.
	Learner bool
}

// parseURL accepts the same peer URLs as etcd. The schemes http and https need a host and port, and allow no
// path. The schemes unix and unixs need a socket name.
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

// CheckURL returns an error if raw is not a valid peer URL.
func CheckURL(raw string) error {
	_, err := parseURL(raw)
	return err
}

// Address returns the arguments of net.Dial for a peer URL.
func Address(u *url.URL) (network, address string) { return networkOf(u) }

// socketPath returns the socket file of a unix URL. As in etcd, unix://name:1 refers to the file "name:1" in
// the working directory, and unix:///run/x.sock to an absolute path.
func socketPath(u *url.URL) string { return u.Host + u.Path }
