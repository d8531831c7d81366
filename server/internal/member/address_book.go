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

// addressBook lists the peers that the transport connects to: the members of the current configuration and, for
// a grace period, recently removed members. The grace period is needed because a configuration takes effect as
// soon as its entry is appended. Without a connection, a removed member would never learn that the entry has
// committed, and could not return if the entry is rolled back.
//
// The address book is accessed only in the core's turn.
type addressBook struct {
	config  raft.Configuration
	leaving []leavingMember
	// grace is how long a removed member stays connected. It matches how long the leader keeps sending the log
	// to that member (raft/progress.go, syncProgress).
	grace time.Duration
	// removed reports whether this member has applied a peer's removal, and therefore refuses that peer.
	removed func(raft.NodeID) bool
}

// leavingMember is a member that the current configuration no longer lists.
type leavingMember struct {
	raft.Member
	since time.Time
}

// change switches to a new configuration, and starts the grace period of the members that it removes.
func (b *addressBook) change(config raft.Configuration, now time.Time) {
	if len(config.Members) == 0 {
		return // a joining member keeps the member list that it received when it joined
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

// expire drops the leaving members whose grace period is over and whose removal has been applied. It reports
// whether it dropped any.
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

// expirePeers disconnects the removed members whose grace period is over. Such a member redials, and the
// refusal informs it of its removal.
func (d *driver) expirePeers() {
	if d.peers.expire(time.Now()) {
		d.publishPeers()
	}
}

func (d *driver) publishPeers() { d.setAddressBook(d.peers.members()) }

// relink closes the connections with the given members, and dials them again.
func (d *driver) relink(ids []raft.NodeID) {
	d.setAddressBook(slices.DeleteFunc(d.peers.members(), func(m raft.Member) bool { return slices.Contains(ids, m.ID) }))
	d.publishPeers()
}

// setAddressBook passes members to the transport as its address book.
func (d *driver) setAddressBook(members []raft.Member) {
	peers := make([]tcp.Peer, 0, len(members))
	for _, m := range members {
		peers = append(peers, tcp.Peer{ID: m.ID, URLs: d.dialableURLs(m), Last: d.lastProcess(m.ID), Learner: !m.Voter && !m.OldVoter})
	}
	if err := d.network.SetPeers(peers); err != nil && !errors.Is(err, tcp.ErrClosed) {
		d.log.Error("cannot use the peer URLs in the cluster configuration", "error", err)
	}
}

// lastProcess returns the process that this member last accepted as member id before this start, according to
// the peer marks on disk. The result is zero if no such process is recorded.
func (d *driver) lastProcess(id raft.NodeID) transport.Process {
	for _, p := range d.replica.Recovered().Peers {
		if p.ID == id && p.Nonce != 0 {
			return transport.Process{Incarnation: p.Incarnation, Boot: p.Boot, Nonce: p.Nonce}
		}
	}
	return transport.Process{}
}

// dialableURLs returns a member's valid URLs. Validation should have rejected an invalid URL earlier, but the
// transport would reject the whole address book because of it, so it is dropped here.
func (d *driver) dialableURLs(m raft.Member) []string {
	return slices.DeleteFunc(strings.Split(m.Address, ","), func(u string) bool {
		err := tcp.CheckURL(u)
		if err != nil {
			d.log.Error("cannot use a peer URL in the cluster configuration", "peer", m.ID.String(), "error", err)
		}
		return err != nil
	})
}
