package member

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// peerBook is the transport's address book: the members of the configuration in
// force, and for a while those that it has left out. A configuration counts from the
// moment its entry is appended. Without its links a removed member would never hear
// that the entry is committed, nor would it return if the entry is rolled back.
//
// It belongs to the core's turn.
type peerBook struct {
	config  raft.Configuration
	leaving []leavingMember
	// stay is how long a removed member keeps its links: as long as the leader goes on
	// sending it the log (raft/progress.go, syncProgress).
	stay time.Duration
	// removed reports whether this member has applied the removal, and so refuses the
	// removed one from now on.
	removed func(raft.NodeID) bool
}

// leavingMember is a member that the configuration in force doesn't list any more.
type leavingMember struct {
	raft.Member
	since time.Time
}

// change takes a new configuration.
func (b *peerBook) change(config raft.Configuration, now time.Time) {
	if len(config.Members) == 0 {
		return // a joining member keeps the roster that it has joined
	}
	listed := func(id raft.NodeID) bool { _, ok := config.Find(id); return ok }
	b.leaving = slices.DeleteFunc(b.leaving, func(m leavingMember) bool { return listed(m.ID) })
	for _, m := range b.config.Members {
		if !listed(m.ID) {
			b.leaving = append(b.leaving, leavingMember{m, now})
		}
	}
	b.config = config
}

// dismiss drops the members whose time is over, and reports whether there were any.
func (b *peerBook) dismiss(now time.Time) bool {
	before := len(b.leaving)
	b.leaving = slices.DeleteFunc(b.leaving, func(m leavingMember) bool {
		return now.Sub(m.since) >= b.stay && b.removed(m.ID)
	})
	return len(b.leaving) < before
}

func (b *peerBook) members() []raft.Member {
	all := slices.Clone(b.config.Members)
	for _, m := range b.leaving {
		all = append(all, raft.Member{ID: m.ID, Address: m.Address})
	}
	return all
}

// setPeers follows a change of the configuration.
func (d *driver) setPeers(config raft.Configuration) {
	d.peers.change(config, time.Now())
	d.publishPeers()
}

// dismissPeers ends the links of removed members. They dial again, and are told why
// they are refused.
func (d *driver) dismissPeers() {
	if d.peers.dismiss(time.Now()) {
		d.publishPeers()
	}
}

func (d *driver) publishPeers() { d.dial(d.peers.members()) }

// relink ends the links of members, and begins new ones.
func (d *driver) relink(ids []raft.NodeID) {
	d.dial(slices.DeleteFunc(d.peers.members(), func(m raft.Member) bool { return slices.Contains(ids, m.ID) }))
	d.publishPeers()
}

// dial makes members the transport's address book.
func (d *driver) dial(members []raft.Member) {
	peers := make([]tcp.Peer, 0, len(members))
	for _, m := range members {
		peers = append(peers, tcp.Peer{ID: m.ID, URLs: d.dialableURLs(m), Last: d.lastProcess(m.ID), Learner: !m.Voter && !m.OldVoter})
	}
	if err := d.network.SetPeers(peers); err != nil && !errors.Is(err, tcp.ErrClosed) {
		d.log.Error("cannot use the peer URLs in the cluster configuration", "error", err)
	}
}

// lastProcess returns the process of a member that counted before this start, as far as
// this member's disk tells.
func (d *driver) lastProcess(id raft.NodeID) transport.Process {
	for _, p := range d.replica.Recovered().Peers {
		if p.ID == id && p.Nonce != 0 {
			return transport.Process{Incarnation: p.Incarnation, Boot: p.Boot, Nonce: p.Nonce}
		}
	}
	return transport.Process{}
}

// dialableURLs returns a member's URLs without those that can't be dialled.
// Validation should have refused these; one of them must not cost the other
// members their links.
func (d *driver) dialableURLs(m raft.Member) []string {
	return slices.DeleteFunc(strings.Split(m.Address, ","), func(u string) bool {
		err := tcp.CheckURL(u)
		if err != nil {
			d.log.Error("cannot use a peer URL in the cluster configuration", "peer", m.ID.String(), "error", err)
		}
		return err != nil
	})
}
