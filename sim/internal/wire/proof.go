package wire

import (
	"cmp"

	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// Proofs is the outcome of the proofs that follow a Hello.
type Proofs struct {
	Dialer, Acceptor peering.Credential // each as the other end sees it
	// Refusal is the acceptor's refusal, or nil.
	Refusal *transport.Refusal
	// Aborted is true if the dialer has hung up, because it doesn't trust the acceptor.
	Aborted bool
}

// Prove exchanges the proofs for a Hello that the dialer has sent to url. A nil Keyring proves nothing, as in release 0.10.
func Prove(dialer, acceptor *peering.Keyring, hello transport.Hello, url string) (p Proofs) {
	if dialer != nil {
		hello.Challenge, p.Acceptor = dialer.Challenge(), dialer.Dialed(&hello, url)
	}
	if dialer != nil && acceptor != nil {
		p.Refusal, p.Aborted = p.exchange(dialer, acceptor, &hello)
	}
	p.Aborted = p.Aborted || !dialer.Admits(&p.Acceptor)
	if p.Refusal == nil && !p.Aborted && !acceptor.Admits(&p.Dialer) {
		p.Refusal = acceptor.Refusal(&p.Dialer)
	}
	return p
}

func (p *Proofs) exchange(dialer, acceptor *peering.Keyring, hello *transport.Hello) (_ *transport.Refusal, aborted bool) {
	offer, refusal := acceptor.Offer(hello)
	if refusal != nil {
		return refusal, false
	}
	reply, err := dialer.Reply(&p.Acceptor, hello, offer)
	if err == nil {
		p.Dialer, err = peering.Accept(hello, offer, reply)
	}
	return nil, err != nil
}

// handshake is the outcome of a dial.
type handshake struct {
	ours, theirs transport.Hello
	Proofs
	accepted bool
}

// respond performs the acceptor's half of a handshake with a dialer that has the given keys.
func (e *Endpoint) respond(keys *peering.Keyring, ours transport.Hello, url string) handshake {
	h := handshake{ours: ours, theirs: e.Hello(ours.From)}
	if transport.CheckHello(h.theirs, ours) == nil {
		h.Proofs = Prove(keys, e.keys, ours, url)
	} else if keys != nil { // a Refusal will precede the proofs
		h.Acceptor = keys.Dialed(&ours, url)
	}
	switch {
	case h.Aborted:
	case h.Refusal != nil && e.keys.Witnesses(&h.Dialer):
		h.Refusal = cmp.Or(e.Vet(h.theirs, ours), h.Refusal)
	case h.Refusal != nil:
		h.Refusal = cmp.Or(e.VetStranger(ours), h.Refusal)
		e.later(0, func() { e.dial(e.link(ours.From)) })
	default:
		if h.Refusal = e.Vet(h.theirs, ours); h.Refusal == nil {
			h.Refusal = e.Table.Welcome(&h.theirs, &ours, false)
		}
	}
	if !keys.Admits(&h.Acceptor) { // a stranger's Refusal means nothing
		h.Refusal, h.Aborted = nil, true
	}
	return h
}

// Welcomes reports whether the endpoint completes the handshake with a process that sends the given Hello.
func (e *Endpoint) Welcomes(keys *peering.Keyring, hello transport.Hello) bool {
	h := e.respond(keys, hello, "")
	return h.Refusal == nil && !h.Aborted
}
