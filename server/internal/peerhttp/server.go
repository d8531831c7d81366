package peerhttp

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/origin"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Server handles requests from other members.
type Server struct {
	conns  *portmux.Handoff
	server *http.Server
	open   atomic.Int64
	reads  ReadLog
}

// connectionsMax limits the number of concurrent connections. Members need few: each peer keeps one connection for its
// polls, and a joining member sends a single request.
const connectionsMax = raft.MembersMax + 64

// clusterIDHeader contains the cluster ID in hexadecimal.
const clusterIDHeader = "X-Etcd-Cluster-ID"

// Member is the running member whose state the Server exposes.
type Member interface {
	Viewer
	// Members returns the member list in the applied state.
	Members() []state.Member
	// StateHashes returns the newest hashes of the member's state.
	StateHashes() replica.MemberHashes
	// OwnCapacity returns how much data the member's memory allows (package memguard).
	OwnCapacity() int64
	Status() api.Status
	ChangeMember(ctx context.Context, change replica.MemberChange) (*state.Result, error)
	// JoinFailed records why the named member has failed to join, as that member reports.
	JoinFailed(name, why string)
	Intact
}

// Viewer provides read-only views of a member's state.
type Viewer interface {
	// View returns a view of the state, confirmed by a quorum if linearizable.
	View(ctx context.Context, linearizable bool) (*state.View, error)
}

// NewServer returns a server that handles the connections passed to ServeConn. clients handles reason.ConnectionsPath.
// serveDetour takes over a connection that was upgraded to the gRPC API, and learns whether its certificate was verified.
func NewServer(set *settings.Settings, log *slog.Logger, member Member, peers *Client, clients http.HandlerFunc,
	serveDetour func(conn net.Conn, verified bool)) *Server {
	h := &handler{set: set, member: member, peers: peers, log: log}
	p := &Server{conns: portmux.NewHandoff(), reads: ReadLog{Log: log}}
	mux := http.NewServeMux()
	mux.HandleFunc(membersPath, h.serveMembers)
	mux.HandleFunc(readmitPath, h.serveReadmit)
	for _, path := range []string{entriesPath, snapshotPath} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { h.serveRepair(w, r, &p.reads) })
	}
	mux.HandleFunc(statesPath, h.serveStates)
	mux.HandleFunc(memoryPath, h.serveMemory)
	mux.HandleFunc(reason.ConnectionsPath, clients)
	mux.HandleFunc(detourPath, func(w http.ResponseWriter, r *http.Request) { p.serveDetour(w, r, h, serveDetour) })
	mux.HandleFunc("/version", etcdhttp.Version)
	mux.HandleFunc(hashKVPath, h.serveHashKV)
	p.server = &http.Server{
		Handler: keepOnlyPolls(origin.RefuseAll(Guard(peers.Keys, mux))), ErrorLog: logging.ForHTTP(log), MaxHeaderBytes: 16 << 10, ConnContext: WithConn,
		ReadTimeout: set.HandshakeTimeout(), WriteTimeout: set.HandshakeTimeout(),
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				p.open.Add(-1)
			}
		},
	}
	return p
}

// keepOnlyPolls closes a connection after any request but a poll (see Pool), so that other clients don't use up
// connectionsMax. The server's ReadTimeout closes a connection whose polls have stopped.
func keepOnlyPolls(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != memoryPath {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// ServeConn takes over a connection, and closes it if there are too many.
func (p *Server) ServeConn(conn net.Conn) {
	if p.open.Add(1) > connectionsMax {
		p.open.Add(-1)
		conn.Close()
		return
	}
	p.conns.Give(conn)
}

// Serve runs until Close is called. The HTTP server's error is always http.ErrServerClosed.
func (p *Server) Serve() { _ = p.server.Serve(p.conns) }

// Close closes all connections.
func (p *Server) Close() {
	p.server.Close()
	p.conns.Close()
	p.reads.Flush()
}

// handler implements the Server's HTTP endpoints.
type handler struct {
	set     *settings.Settings
	member  Member
	peers   *Client
	log     *slog.Logger
	hashing sync.Mutex // held while data is hashed for a peer
	told    logging.Repeats
}
