package torture

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// NetworkKind selects the implementation of the links between members.
type NetworkKind string

// The kinds.
const (
	Proxies    NetworkKind = "proxy"      // in-process TCP proxies on loopback
	Namespaces NetworkKind = "namespaces" // a network namespace for each member; needs Linux and root
	AnyNetwork NetworkKind = "auto"       // namespaces where they are possible, proxies elsewhere; see Resolve
)

// ParseNetwork reads a kind.
func ParseNetwork(text string) (NetworkKind, error) {
	kinds := []NetworkKind{AnyNetwork, Proxies, Namespaces}
	if k := NetworkKind(text); slices.Contains(kinds, k) {
		return k, nil
	}
	return "", fmt.Errorf("unknown network %q; valid networks are %v", text, kinds)
}

// Resolve turns AnyNetwork into the kind that this machine supports, which it tries out. If that is Proxies, why is the
// reason against Namespaces.
func (k NetworkKind) Resolve() (is NetworkKind, why error) {
	if k != AnyNetwork {
		return k, nil
	}
	n, err := newNamespaces(1)
	if err != nil {
		return Proxies, err
	}
	defer n.Close()
	if err := n.reachable(); err != nil {
		return Proxies, err
	}
	return Namespaces, nil
}

// direction is one of the two directions between two members, by their indexes.
type direction = faultnet.Direction

// Ends of a direction that are not the index of a member.
const (
	unknownMember = -1 // a member that could not be identified
	thisProcess   = -2 // links with this process are never disturbed
)

// network connects the members, through proxies or namespaces. Each direction between two members has a condition of
// its own.
type network interface {
	// configure sets the options by which a cluster's members are started on this network.
	configure(*proc.Options)
	// SetCut cuts directions, or restores them. Nothing arrives through a cut direction, and neither end gets an error.
	// With sever it also breaks the connections and refuses new ones.
	SetCut(cut, sever bool, ds ...direction)
	// SetDelay delays all traffic in these directions.
	SetDelay(d time.Duration, ds ...direction)
	// Heal removes all cuts and delays.
	Heal()
	// HangUp breaks all connections between a member and the others, which then dial again.
	HangUp(member int)
	// Down is called as a member's process exits, Up before it starts.
	Down(member int)
	Up(member int) error
	// Close removes the network's proxies, devices and namespaces.
	Close()
}

func newNetwork(c Config) (network, error) {
	if c.Network != Namespaces {
		return newProxies(), nil
	}
	n, err := newNamespaces(c.Members)
	if err != nil {
		return nil, err
	}
	if err := n.reachable(); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}
