package wire

import (
	"errors"

	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// Proofs is the outcome of the proofs that follow a Hello.
type Proofs struct {
	Dialer, Acceptor peering.Credential // each as the other end sees it
	// Err is the acceptor's *transport.Refusal, the reason why the dialer has hung up, or nil.
	Err error
}

// Prove carries the proofs for a Hello that the dialer has sent to url. A nil Keyring proves nothing.
func Prove(dialer, acceptor *peering.Keyring, hello transport.Hello, url string, exposed bool) (p Proofs) {
	p.Acceptor = dialer.Greet(&hello, url, exposed)
	p.Dialer, p.Err = acceptor.Accept(&hello, func(offer peering.Proof) (peering.Proof, error) {
		return dialer.Reply(&p.Acceptor, &hello, offer)
	})
	return p
}

// handshake is the outcome of a dial.
type handshake struct {
	ours, theirs transport.Hello
	Proofs
	refusal  *transport.Refusal // the acceptor's
	aborted  bool               // the dialer has hung up, because it doesn't trust the acceptor
	accepted bool
}

// respond performs the acceptor's half of a handshake with a dialer that has the given keys.
func (e *Endpoint) respond(keys *peering.Keyring, ours transport.Hello, url string, exposed bool) handshake {
	h := handshake{ours: ours, theirs: e.Hello(ours.From)}
	own := e.keys
	if transport.CheckHello(h.theirs, ours) != nil { // Vet refuses such a Hello, before any proof
		own = nil
	}
	vet := func(peer transport.Hello) *transport.Refusal { return e.Vet(h.theirs, peer) }
	h.Proofs = Prove(keys, own, ours, url, exposed)
	if h.Err == nil {
		h.refusal = own.Screen(&h.Dialer, ours, vet, e.vetStranger)
	}
	if h.Err == nil && h.refusal == nil {
		h.refusal = e.Table.Welcome(&h.theirs, &ours, false)
	}
	h.aborted = h.Err != nil && !errors.As(h.Err, &h.refusal) || keys.Refusal(&h.Acceptor) != nil
	return h
}

func (e *Endpoint) vetStranger(peer transport.Hello) *transport.Refusal {
	e.later(0, func() { e.dial(e.link(peer.From)) })
	return e.VetStranger(peer)
}

// Welcomes reports whether the endpoint completes the handshake with a process that sends the given Hello.
func (e *Endpoint) Welcomes(keys *peering.Keyring, hello transport.Hello) bool {
	h := e.respond(keys, hello, "", false)
	return h.refusal == nil && !h.aborted
}
