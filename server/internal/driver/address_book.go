package driver

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// addressBook lists the peers that the transport connects to: the members of the current Raft configuration and,
// for a grace period, recently removed members. The grace period is needed because a configuration takes effect as
// soon as its log entry is appended, before it commits. Without a connection, a removed peer would never learn
// that the entry has committed, and could not return if the entry is rolled back.
//
// The address book has no lock. Only the goroutine that is running the core actor, which drives Raft, may access
// it.
type addressBook struct {
	config  raft.Configuration
	leaving []leavingMember
	// grace is how long a removed peer stays connected. It matches how long the leader keeps sending the log to
	// that peer (raft/progress.go, syncProgress).
	grace time.Duration
	// removed reports whether this member has applied the log entry that removes the given peer, after which this
	// member refuses the peer's connections.
	removed func(raft.NodeID) bool
}

// leavingMember is a peer that the Raft configuration no longer lists. The peer stays connected so that it can learn
// of its removal.
type leavingMember struct {
	raft.Member
	since time.Time // when the configuration dropped the peer
}

// change switches the address book to a new Raft configuration. Peers that the new configuration no longer lists
// move to b.leaving, and stay connected for at least b.grace.
func (b *addressBook) change(config raft.Configuration, now time.Time) {
	if len(config.Members) == 0 {
		// A member that has just joined has no Raft configuration yet. Keep the peers that it was told about when
		// it joined.
		return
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

// expire forgets each peer that left the configuration at least b.grace ago and whose removal this member has
// applied. It reports whether it forgot any peer.
func (b *addressBook) expire(now time.Time) bool {
	before := len(b.leaving)
	b.leaving = slices.DeleteFunc(b.leaving, func(m leavingMember) bool {
		return now.Sub(m.since) >= b.grace && b.removed(m.ID)
	})
	return len(b.leaving) < before
}

func (b *addressBook) members() []raft.Member {
	all := slices.Clone(b.config.Members)
	for _, m := range b.leaving {
		all = append(all, raft.Member{ID: m.ID, Address: m.Address})
	}
	return all
}

// setPeers updates the address book and the transport after a configuration change.
func (d *driver) setPeers(config raft.Configuration) {
	d.peers.change(config, time.Now())
	d.publishPeers()
}

// expirePeers disconnects the peers that were removed from the cluster long enough ago (see addressBook.expire).
// Such a peer dials this member again and is refused, which tells the peer that it was removed.
func (d *driver) expirePeers() {
	if d.peers.expire(time.Now()) {
		d.publishPeers()
	}
}

func (d *driver) publishPeers() { d.setAddressBook(d.peers.members()) }

// relink closes the connections with the given peers and dials them again, by briefly removing the peers from the
// transport's list.
func (d *driver) relink(ids []raft.NodeID) {
	d.setAddressBook(slices.DeleteFunc(d.peers.members(), func(m raft.Member) bool { return slices.Contains(ids, m.ID) }))
	d.publishPeers()
}

// setAddressBook tells the transport to keep connections with exactly the given members.
func (d *driver) setAddressBook(members []raft.Member) {
	peers := make([]tcp.Peer, 0, len(members))
	for _, m := range members {
		peers = append(peers, tcp.Peer{ID: m.ID, URLs: d.dialableURLs(m), Last: d.lastProcess(m.ID), Learner: !m.Voter && !m.OldVoter})
	}
	if err := d.network.SetPeers(peers); err != nil && !errors.Is(err, tcp.ErrClosed) {
		d.log.Error("cannot use the peer URLs in the cluster configuration", "error", err)
	}
}

// lastProcess identifies the latest run of a peer's process, according to the raft.HighWaterMark that this member
// recovered from its WAL at startup. It returns zero if there is no such record, or if the record shows that the
// peer's disk was rolled back.
func (d *driver) lastProcess(id raft.NodeID) transport.Process {
	for _, p := range d.replica.Recovered().Peers {
		if p.ID == id && p.Nonce != 0 {
			return transport.Process{Incarnation: p.Incarnation, Boot: p.Boot, Nonce: p.Nonce}
		}
	}
	return transport.Process{}
}

// dialableURLs returns the valid peer URLs of m, and logs the others. An invalid URL should have been rejected
// before it entered the configuration. It is dropped here because the transport would otherwise reject the whole
// list of peers.
func (d *driver) dialableURLs(m raft.Member) []string {
	return slices.DeleteFunc(strings.Split(m.Address, ","), func(u string) bool {
		err := tcp.CheckURL(u)
		if err != nil {
			d.log.Error("cannot use a peer URL in the cluster configuration", "peer", m.ID.String(), "error", err)
		}
		return err != nil
	})
}
