package tcp

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// Keys lets goroutines share a peering.Keyring. A nil *Keys proves nothing, and admits every peer.
type Keys struct {
	mu   sync.Mutex // taken after Transport.mu
	ring *peering.Keyring

	// These copies can be read while a handshake holds mu.
	closed  atomic.Bool
	version atomic.Uint64
}

// NewKeys takes ownership of the keyring.
func NewKeys(ring *peering.Keyring) *Keys {
	k := &Keys{ring: ring}
	k.publish()
	return k
}

// Use calls f with exclusive access to the keyring. f must not call the Transport.
func (k *Keys) Use(f func(*peering.Keyring)) {
	if k == nil {
		f(nil)
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	f(k.ring)
	k.publish()
}

func (k *Keys) publish() {
	k.closed.Store(k.ring.Closed())
	k.version.Store(k.ring.Version())
}

// Closed reports whether the port admits only trusted processes.
func (k *Keys) Closed() bool { return k != nil && k.closed.Load() }

// Version returns the keyring's version.
func (k *Keys) Version() uint64 { return k.version.Load() }

// Refusal returns the reason to refuse the holder of c, or nil.
func (k *Keys) Refusal(c *peering.Credential) (why *transport.Refusal) {
	k.Use(func(ring *peering.Keyring) {
		if !ring.Admits(c) {
			why = ring.Refusal(c)
		}
	})
	return why
}

// Challenge performs the acceptor's half of the proofs, after the dialer's Hello. It returns the zero Credential if
// either end has no key. If the error is a *transport.Refusal, the dialer awaits that refusal.
func (k *Keys) Challenge(conn io.ReadWriter, theirs *transport.Hello) (c peering.Credential, err error) {
	if k == nil || theirs.Challenge == (transport.Challenge{}) {
		return c, nil
	}
	var offer peering.Proof
	var refusal *transport.Refusal
	k.Use(func(ring *peering.Keyring) { offer, refusal = ring.Offer(theirs) })
	if refusal != nil {
		return c, refusal
	}
	if _, err := conn.Write(offer.Frame()); err != nil {
		return c, err
	}
	f, err := transport.NewReader(conn).NextOf(transport.KindProof) // the dialer sends nothing else before the response
	if err != nil {
		return c, err
	}
	reply, err := peering.DecodeProof(f.Payload)
	if err != nil {
		return c, err
	}
	return peering.Accept(theirs, offer, reply)
}

// reply performs the dialer's half of the proofs. f holds the acceptor's Proof.
func (k *Keys) reply(conn io.Writer, c *peering.Credential, ours *transport.Hello, f transport.Frame) error {
	offer, err := peering.DecodeProof(f.Payload)
	if err != nil {
		return err
	}
	var reply peering.Proof
	k.Use(func(ring *peering.Keyring) { reply, err = ring.Reply(c, ours, offer) })
	if err != nil {
		return errors.New(err.Error()) // a wrapped Refusal would pass for the peer's
	}
	_, err = conn.Write(reply.Frame())
	return err
}

// admittedSink keeps a stranger from completing a transfer that began while the port was open.
type admittedSink struct {
	SnapshotSink
	keys   *Keys
	sender *peering.Credential
}

func (s admittedSink) Commit() error {
	if refusal := s.keys.Refusal(s.sender); refusal != nil {
		return refusal
	}
	return s.SnapshotSink.Commit()
}

// ReviewKeys applies a change of Config.Keys to the open connections.
func (t *Transport) ReviewKeys() { t.updateTable(nil, func(*peering.Table) {}) }
