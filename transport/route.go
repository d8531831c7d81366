package transport

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Route holds the addresses at which a peer may be reachable. The address in the configuration can
// be wrong in two ways: it was updated but the peer has not restarted there yet, or the peer moved
// while this member was down. The dialer therefore also tries the address of the last successful
// connection, and the addresses that the peer advertises.
type Route struct {
	// Listed holds the peer's addresses in the active configuration.
	Listed []string
	// Answered is the address of the last successful dial, or "" if there was none.
	Answered string
	// Told holds the addresses that the peer advertised in its last handshake, if [Route.Tell] trusted
	// them.
	Told []string
}

// Tell records the addresses that the peer advertised in its handshake, if they can be trusted. The
// argument newest is the log index of this member's newest configuration. The argument last identifies
// the process that this member most recently accepted as that peer.
//
// The addresses are trusted in two cases:
//   - The peer has a newer configuration that lists them. This member may have missed the peer's move.
//   - The sender is the last accepted process. An operator may have changed the peer's listed URL, and
//     not yet restarted the peer.
//
// Any other sender is a duplicate of the member, or was moved before the configuration was updated.
func (r *Route) Tell(addresses []string, peer *Hello, newest raft.Index, last Process) {
	r.Told = nil
	if peer.Process() == last || peer.Config > newest && !peer.Unlisted {
		r.Told = addresses
	}
}

// Addresses returns the addresses to dial, in order. The addresses that only the peer itself
// advertises come last, so they are used only if no other address responds.
func (r *Route) Addresses() []string {
	all := append(r.Proven(), r.Told...)
	return distinct(all)
}

// Proven returns the last successfully dialed address, followed by the addresses in the
// configuration. Unlike Addresses, it omits those that only the peer's Hello advertises.
func (r *Route) Proven() []string {
	var all []string
	if r.Answered != "" {
		all = append(all, r.Answered)
	}
	return distinct(append(all, r.Listed...))
}

// Settled reports whether address is one of the peer's addresses in the configuration. The dialer
// keeps a connection to any other address only until the peer responds at a configured address.
func (r *Route) Settled(address string) bool { return slices.Contains(r.Listed, address) }

// distinct removes duplicates in place, preserving order.
func distinct(all []string) []string {
	kept := all[:0]
	for _, a := range all {
		if !slices.Contains(kept, a) {
			kept = append(kept, a)
		}
	}
	return kept
}
