// Package detour lets the leader serve the writes that a stranded member has refused (replica.Core.Stranded). Clients
// repeat a refused read at another member, but never a write, and they keep using a member whose connection is open.
//
//	client ── put ──▶ stranded member ── the same put, with the client's token ──▶ leader's peer port ──▶ leader's API
//
// The leader treats the connection as that of a client without a certificate, so a write has only the rights of its
// token. A write is sent once, and only after a refusal that had no effect.
//
// The peer port may be open to callers that the client port keeps out, so the [Receiver] trusts no sender: it serves
// only the detour's methods, and requires a verified peer certificate if a certificate is the client port's only protection.
//
// Ranges and watches take no detour. A client without another endpoint would otherwise never learn of the member's
// condition, and could join a lock's queue in which it never sees its turn.
//
// Ordinary forwarding can't serve such a write, because the stranded member would have to authenticate the caller and
// compute the result from its own state. The Receiver checks each request, because authentication can be disabled while
// a connection is open.
//
// A stranded member doesn't steer its clients away with GOAWAY or a refused stream. A client with one endpoint would
// lose the requests that the member can still serve, and the reason.
package detour

import (
	"context"
	"errors"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
)

// newResponse has a row for each method that takes the detour.
var newResponse = map[string]func() any{
	pb.KV_Put_FullMethodName:         func() any { return new(pb.PutResponse) },
	pb.KV_DeleteRange_FullMethodName: func() any { return new(pb.DeleteRangeResponse) },
	pb.KV_Txn_FullMethodName:         func() any { return new(pb.TxnResponse) },
	pb.KV_Compact_FullMethodName:     func() any { return new(pb.CompactionResponse) },
}

var errRefused = api.ToGRPC(replica.ErrDiskStalled)

const (
	// idleTimeout closes a connection that no write has used.
	idleTimeout = time.Minute
	// pingInterval finds a dead connection while writes are in flight. It is the shortest interval of grpc-go.
	pingInterval = 10 * time.Second
)

// Detour holds a member's connections to the leaders that have served its writes. It is safe for concurrent use.
type Detour struct {
	// Status returns the member's status.
	Status func() api.Status
	// Dial opens a connection to the client API of a peer.
	Dial                            func(ctx context.Context, peer raft.Member, lineage uint64) (net.Conn, error)
	ElectionTimeout, RequestTimeout time.Duration

	mu     sync.Mutex
	conns  map[raft.Member]*grpc.ClientConn
	closed bool
}

// Unary sends a write to the leader if the next interceptor has refused the write because the member is stranded.
func (d *Detour) Unary(next grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		response, err := next(ctx, request, info, handler)
		if err != errRefused || newResponse[info.FullMethod] == nil {
			return response, err
		}
		return d.send(ctx, info.FullMethod, request)
	}
}

// send returns the leader's response. It returns errRefused only if the request certainly had no effect.
func (d *Detour) send(ctx context.Context, method string, request any) (any, error) {
	conn := d.leader()
	if conn == nil {
		return nil, errRefused
	}
	call, cancel := context.WithTimeout(withToken(ctx), d.RequestTimeout+d.ElectionTimeout)
	defer cancel()
	var reached peer.Peer // set once the request has a stream
	response := newResponse[method]()
	err := conn.Invoke(call, method, request, response, grpc.Peer(&reached), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	switch {
	case err == nil:
		return response, nil
	case ctx.Err() != nil:
		return nil, api.ToGRPC(ctx.Err())
	case reached.Addr == nil, turnedAway(err):
		return nil, errRefused
	case interrupted(err):
		return nil, rpctypes.ErrGRPCTimeoutDueToConnectionLost
	}
	return nil, err
}

// refusals are the errors with which a leader turns a request away unexecuted, through no fault of the caller. They
// describe the leader or the detour, and would mislead a caller that has asked neither.
var refusals = []error{
	errMethod,
	errUnverified,                          // also for a caller with a certificate, which the leader can't see
	rpctypes.ErrGRPCRequestTooManyRequests, // the leader counts all of this member's clients as one
	rpctypes.ErrGRPCNoLeader,
	rpctypes.ErrGRPCLeaderChanged, // only reads fail this way
	rpctypes.ErrGRPCNotSupportedForLearner,
	api.ToGRPC(replica.ErrDiverged),
}

func turnedAway(err error) bool {
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// withToken returns a context that sends the caller's token, and no other metadata.
func withToken(ctx context.Context) context.Context {
	sent := metadata.MD{}
	for _, field := range []string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		sent.Set(field, metadata.ValueFromIncomingContext(ctx, field)...)
	}
	return metadata.NewOutgoingContext(ctx, sent)
}

// interrupted reports whether err comes from gRPC rather than from the leader. Clients must not see such an error, because
// some of gRPC's texts make them repeat a write.
func interrupted(err error) bool {
	switch s := status.Convert(err); s.Code() {
	case codes.Unavailable, codes.Canceled, codes.DeadlineExceeded, codes.Internal:
		return !strings.HasPrefix(s.Message(), "etcdserver: ")
	}
	return false
}

// leader returns the connection to the leader, or nil if no other member is known to lead.
func (d *Detour) leader() *grpc.ClientConn {
	st := d.Status().Raft
	leader, listed := st.Config.Config.Find(st.Leader)
	d.mu.Lock()
	defer d.mu.Unlock()
	if !listed || leader.ID == st.ID || d.closed {
		return nil
	}
	if d.conns == nil {
		d.conns = map[raft.Member]*grpc.ClientConn{}
	}
	if d.conns[leader] == nil {
		d.conns[leader] = d.newConn(leader)
	}
	return d.conns[leader]
}

// newConn returns a connection that dials on demand. After a failed dial, calls fail at once until a later dial succeeds.
func (d *Detour) newConn(to raft.Member) *grpc.ClientConn {
	redial := backoff.DefaultConfig
	redial.BaseDelay = d.ElectionTimeout / 10
	redial.MaxDelay = d.ElectionTimeout
	conn, err := grpc.NewClient("passthrough:///leader",
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return d.Dial(ctx, to, d.Status().Lineage) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // Dial applies the TLS of the peer URL
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: redial, MinConnectTimeout: 2 * d.ElectionTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingInterval, Timeout: d.RequestTimeout}),
		grpc.WithIdleTimeout(idleTimeout))
	if err != nil {
		panic("detour: invalid options: " + err.Error())
	}
	return conn
}

// Close ends the writes in flight, and closes all connections.
func (d *Detour) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	for _, conn := range d.conns {
		conn.Close()
	}
}
