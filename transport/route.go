package transport

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Route is where a member can be reached. Its listed address can be one where it
// doesn't answer yet (its address was changed, and it is still to be restarted) or
// no more (it moved while this member was down). So a sender also tries where the
// member answered last, and where the member itself says that it is.
type Route struct {
	// Listed are the addresses in the configuration in force.
	Listed []string
	// Answered is where the last connection was made; "" before the first.
	Answered string
	// Told are the addresses in the member's last Hello, where they count (Tell).
	Told []string
}

// Tell takes the addresses in the member's Hello. They count if a newer configuration lists
// them, because the member may have moved meanwhile. They also count if the sender is the process
// that counted last, which has yet to restart at its new address. Any other process is a copy of
// the member, or was moved before the cluster was told.
func (r *Route) Tell(addresses []string, peer *Hello, newest raft.Index, last Process) {
	r.Told = nil
	same := peer.Process() == last
	if peer.Nonce == 0 { // the first release doesn't say what it knows
		same = peer.Incarnation == last.Incarnation && peer.Boot == last.Boot
	}
	if same || peer.Config > newest && !peer.Unlisted {
		r.Told = addresses
	}
}

// Addresses returns the addresses to dial, in turn. What it says of itself comes
// last: it counts only while no other address answers.
func (r *Route) Addresses() []string {
	all := append(r.Proven(), r.Told...)
	return distinct(all)
}

// Proven is Addresses without those that only the member's Hello names.
func (r *Route) Proven() []string {
	var all []string
	if r.Answered != "" {
		all = append(all, r.Answered)
	}
	return distinct(append(all, r.Listed...))
}

// Settled reports whether a connection to the address is where it belongs. If not,
// the sender keeps the connection until the member answers at a listed address.
func (r *Route) Settled(address string) bool { return slices.Contains(r.Listed, address) }

// distinct drops repetitions in place.
func distinct(all []string) []string {
	kept := all[:0]
	for _, a := range all {
		if !slices.Contains(kept, a) {
			kept = append(kept, a)
		}
	}
	return kept
}
