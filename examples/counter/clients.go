package main

import (
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// result is the outcome of a request: the counter's value, a redirect, or an error.
type result struct {
	value  uint64
	leader string // host:port
	err    error
}

var errUnknown = errors.New("leadership was lost; the request may or may not be applied")

// increment proposes a command. member.apply replies once the entry is committed.
func (m *member) increment(reply chan<- result) {
	id, err := m.node.Propose([][]byte{[]byte("increment")})
	m.await(id, err, reply)
}

// await registers an accepted proposal, or replies to a refused proposal.
func (m *member) await(id raft.EntryID, err error, reply chan<- result) {
	switch {
	case err == nil:
		// The key includes the term, since another leader may put another entry at this index.
		m.proposals[id] = reply
	case errors.Is(err, raft.ErrNotLeader) && m.address(m.node.Leader()) != "":
		reply <- result{leader: m.address(m.node.Leader())}
	default:
		reply <- result{err: err}
	}
}

// read is a linearizable read in progress. It adds no entry to the log: the leader confirms
// its commit index with a quorum, and the read waits until that index is applied here.
type read struct {
	id        raft.ReadID
	confirmed *raft.ReadReady
	reply     chan<- result
}

func (m *member) get(reply chan<- result) {
	id, err := m.node.ReadIndex()
	if err != nil {
		reply <- result{err: err}
		return
	}
	m.reads = append(m.reads, &read{id: id, reply: reply})
}

func (m *member) confirmReads(ready raft.ReadReady) {
	for _, r := range m.reads {
		if r.id == ready.ID {
			r.confirmed = &ready
		}
	}
}

// finishRequests replies to the reads that are ready, and to the proposals whose outcome
// this member may never learn.
func (m *member) finishRequests() {
	m.reads = slices.DeleteFunc(m.reads, func(r *read) bool {
		if r.confirmed == nil || r.confirmed.Err == nil && r.confirmed.Index > m.applied.Last.Index {
			return false
		}
		r.reply <- result{value: m.counter, err: r.confirmed.Err}
		return true
	})
	if m.node.Role() != raft.Leader {
		if m.changing != nil {
			m.changing <- result{err: errUnknown}
			m.changing = nil
		}
		for id, reply := range m.proposals {
			reply <- result{err: errUnknown}
			delete(m.proposals, id)
		}
	}
}

// serveClients starts the HTTP server and returns a function that gives it a connection.
func (m *member) serveClients(address net.Addr) func(net.Conn) {
	mux := http.NewServeMux()
	mux.Handle("POST /counter", m.endpoint(m.increment))
	mux.Handle("GET /counter", m.endpoint(m.get))
	mux.Handle("POST /members/{id}/add", m.changeEndpoint(add))
	mux.Handle("POST /members/{id}/promote", m.changeEndpoint(promote))
	mux.Handle("POST /members/{id}/remove", m.changeEndpoint(remove))
	conns := connListener{address, make(chan net.Conn)}
	go func() { log.Fatal(http.Serve(conns, mux)) }()
	return func(conn net.Conn) { conns.accepted <- conn }
}

// endpoint runs a request in the event loop and waits for its result.
func (m *member) endpoint(request func(chan<- result)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		reply := make(chan result, 1) // buffered, so that the event loop never waits for a client
		m.inbox <- func() { request(reply) }
		switch res := <-reply; {
		case res.leader != "":
			http.Redirect(w, r, "http://"+res.leader+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		case errors.Is(res.err, errUnknown):
			http.Error(w, res.err.Error(), http.StatusGatewayTimeout)
		case errors.Is(res.err, raft.ErrBadConfiguration), errors.Is(res.err, raft.ErrTooLarge):
			http.Error(w, res.err.Error(), http.StatusBadRequest)
		case res.err != nil:
			http.Error(w, res.err.Error(), http.StatusServiceUnavailable)
		default:
			fmt.Fprintln(w, res.value)
		}
	}
}

// connListener is a net.Listener for connections that the transport has accepted.
type connListener struct {
	address  net.Addr
	accepted chan net.Conn
}

func (l connListener) Accept() (net.Conn, error) { return <-l.accepted, nil }
func (l connListener) Addr() net.Addr            { return l.address }
func (l connListener) Close() error              { return nil }
