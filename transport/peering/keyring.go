package peering

import (
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	// pinsMax leaves room for the pins of removed members.
	pinsMax = 2 * raft.MembersMax
	// endorsementsMax keeps a Proof within one frame. The newest endorsements are kept.
	endorsementsMax = 16
)

// Pin binds a public key, in hexadecimal, to a member.
type Pin struct {
	Cluster uint64      `json:"cluster"`
	Member  raft.NodeID `json:"member"`
	Key     string      `json:"key"`
	// Removed keeps the member out while a restart has yet to apply the removal again.
	Removed bool `json:"removed,omitempty"`
	// Forced means that only a forced start has removed the member.
	Forced  bool `json:"forced,omitempty"`
	Dropped bool `json:"dropped,omitempty"` // like Forced, until the forced member has a new peer (see Keyring.Screen)
}

// Introduction has the public keys that a member trusts, and says whether the member's port is closed.
type Introduction struct {
	Self   Pin   `json:"self"` // the IDs are 0 until the disk's first Keyring.Open
	Pins   []Pin `json:"pins"`
	Closed bool  `json:"closed"`
}

// StoredKeys is the durable state of a Keyring. Only Seed is secret.
type StoredKeys struct {
	Introduction
	Seed         []byte                `json:"seed"`
	URLs         []transport.URLDigest `json:"urls"` // this member's listed URLs
	Endorsements []Endorsement         `json:"endorsements"`
}

// KeyConfig holds the settings of a Keyring.
type KeyConfig struct {
	// Random fills a buffer with unpredictable bytes.
	Random func([]byte)
	// Mutex, if not nil, makes the Keyring safe for concurrent use.
	Mutex interface {
		Lock()
		Unlock()
	}
	// Advertised holds this process's peer URLs, and Others the other members' URLs in its settings.
	Advertised, Others []string
	// Admit holds public keys that the operator trusts.
	Admit []string
	// Off keeps the port open. The member still proves its own key, and pins its peers' keys.
	Off bool
}

// Keyring holds a member's key pair and the keys that the member trusts, and decides whether the peer port is closed to
// strangers. The package comment has the rules.
type Keyring struct {
	config             KeyConfig
	stored             StoredKeys
	private            ed25519.PrivateKey
	book               []Member
	removed            func(raft.NodeID) bool
	running            bool          // Open has been called
	wasOpen            bool          // the disk was empty at the start, or its port was open before
	protected, serving bool          // as of the last Review
	newest             raft.Index    // likewise
	swept              bool          // no member has been removed since the last sweep
	closedIn           []uint64      // the clusters whose closing this member has followed; 0 stands for an unknown cluster
	openPeers          []raft.NodeID // the trusted peers whose ports were open at the last inspect
}

// NewKeyring returns a Keyring that continues from the last result of Stored. Without a valid seed, it generates a key.
func NewKeyring(config KeyConfig, stored StoredKeys) *Keyring {
	k := &Keyring{config: config, stored: stored, removed: func(raft.NodeID) bool { return false }}
	if stored.Closed {
		k.follow(stored.Self.Cluster)
	}
	k.useSeed(stored.Seed)
	return k
}

func (k *Keyring) lock() (unlock func()) {
	if k.config.Mutex == nil {
		return func() {}
	}
	k.config.Mutex.Lock()
	return k.config.Mutex.Unlock
}

func (k *Keyring) useSeed(seed []byte) {
	if len(seed) != ed25519.SeedSize {
		seed, k.stored.Endorsements = make([]byte, ed25519.SeedSize), nil
		k.config.Random(seed)
	}
	k.stored.Seed, k.private = seed, ed25519.NewKeyFromSeed(seed)
	k.stored.Self.Key = hex.EncodeToString(k.private.Public().(ed25519.PublicKey))
}

// Open sets the IDs under which the member has started. removed reports whether the member has applied a peer's removal.
// A disk whose IDs have changed gets a new key, because the former member, or a copy of its disk, has the old key.
// A restored cluster has a new ID, so the old cluster's pins and closing don't apply. hadData is false for a new disk.
// forced is true if this start has made the member the only member of its cluster. Open returns the member's public key.
// The driver must call Review before it accepts a connection.
func (k *Keyring) Open(cluster uint64, member raft.NodeID, hadData, forced bool, removed func(raft.NodeID) bool) (key string) {
	defer k.lock()()
	self := &k.stored.Self
	sameIDs := self.Cluster == cluster && self.Member == member
	k.wasOpen = !hadData || sameIDs && !k.stored.Closed
	if self.Member != 0 && !sameIDs {
		k.useSeed(nil)
		k.stored.URLs = nil
	}
	self.Cluster, self.Member, k.removed, k.running = cluster, member, removed, true
	k.stored.Pins = slices.DeleteFunc(k.stored.Pins, func(p Pin) bool { return p.Cluster != cluster })
	k.stored.Closed = k.stored.Closed && (slices.Contains(k.closedIn, cluster) || slices.Contains(k.closedIn, 0))
	for i := range k.stored.Pins {
		p := &k.stored.Pins[i]
		p.Dropped = p.Dropped || forced && !p.Removed
	}
	return self.Key
}

// setMembers follows the address book.
func (k *Keyring) setMembers(members []Member) {
	defer k.lock()()
	k.book = slices.Clone(members)
	if own := transport.DigestURLs(k.listedURLs(k.stored.Self.Member)...); len(own) > 0 {
		k.stored.URLs = own
	}
}

func (k *Keyring) listedURLs(id raft.NodeID) []string {
	if i := slices.IndexFunc(k.book, func(m Member) bool { return m.ID == id }); i >= 0 {
		return k.book[i].URLs
	}
	return nil
}

// Review closes or opens the port, and records removals. The driver calls it periodically, and when an argument changes.
// protected is true if the port must check keys. serving is true once the member has caught up; until then, the member may
// be replaying an earlier time, and doesn't open its port. newest is the index of the member's newest configuration. Table.Update applies the result.
func (k *Keyring) Review(protected, serving bool, newest raft.Index) {
	defer k.lock()()
	k.protected, k.serving, k.newest = protected, serving, newest
	for i := range k.stored.Pins {
		p := &k.stored.Pins[i]
		removed := k.removed(p.Member) || p.Removed && !serving
		k.swept = k.swept && removed == p.Removed
		p.Removed = removed
		p.Forced = removed && (p.Forced || p.Dropped)
		p.Dropped = p.Dropped && len(k.book) <= 1
	}
	if serving {
		k.sweep()
	}
	// A member that can dial no peer gets its first key from a caller, which only an open port admits (see adopt).
	awaitsKey := k.wasOpen && !serving && len(k.stored.Pins) == 0
	k.stored.Closed = k.stored.Closed && !serving || protected && !awaitsKey && !k.config.Off
}

// sweep drops the pins of unlisted IDs after a start or a removal, because a removed member may have vouched for them.
// At other times they stay, because a lagging member may know its leader only by an unlisted member's endorsement.
func (k *Keyring) sweep() {
	if !k.swept {
		k.swept = true
		k.stored.Pins = slices.DeleteFunc(k.stored.Pins, func(p Pin) bool { return k.listedURLs(p.Member) == nil && !p.Removed && !p.Dropped })
	}
}

// Closed reports whether the port admits only trusted processes. A nil Keyring admits every process.
func (k *Keyring) Closed() bool {
	if k == nil {
		return false
	}
	defer k.lock()()
	return k.stored.Closed
}

func (k *Keyring) find(cluster uint64, id raft.NodeID) *Pin {
	if i := slices.IndexFunc(k.stored.Pins, func(p Pin) bool { return p.Cluster == cluster && p.Member == id }); i >= 0 {
		return &k.stored.Pins[i]
	}
	return nil
}

// void reports whether a member is known to be removed.
func (k *Keyring) void(cluster uint64, id raft.NodeID) bool {
	p := k.find(cluster, id)
	return p != nil && p.Removed || k.removed(id)
}

// pin adds or replaces a member's key. At the limit, it drops the oldest pin of an unlisted member.
func (k *Keyring) pin(p Pin) {
	old := k.find(p.Cluster, p.Member)
	switch {
	case p.Member == 0 || p.Key == "" || old != nil && old.Removed:
		return
	case old != nil:
		*old = p
	default:
		k.stored.Pins = append(k.stored.Pins, p)
	}
	if len(k.stored.Pins) > pinsMax {
		i := max(0, slices.IndexFunc(k.stored.Pins, func(p Pin) bool { return k.listedURLs(p.Member) == nil }))
		k.stored.Pins = slices.Delete(k.stored.Pins, i, i+1)
	}
}

// Introduce returns the member's encoded Introduction, which is public.
func (k *Keyring) Introduce() string {
	defer k.lock()()
	return encode(k.stored.Introduction)
}

// Learn adopts the encoded Introduction of a peer that this member has dialed at url, if the settings have that URL. The peer's
// own key replaces a pin. The peer's other pins only fill gaps, because they may be older than this member's.
// Learn has no effect after Open, because the address book then replaces the settings.
func (k *Keyring) Learn(url, encoded string) {
	defer k.lock()()
	var in Introduction
	if k.running || !slices.Contains(k.config.Others, url) || json.Unmarshal([]byte(encoded), &in) != nil {
		return
	}
	k.pin(in.Self)
	for _, p := range in.Pins {
		if p.Removed || k.find(p.Cluster, p.Member) == nil {
			k.pin(p)
		}
	}
	if in.Closed {
		k.follow(in.Self.Cluster)
	}
}

// follow closes the port because a port of the given cluster is closed.
func (k *Keyring) follow(cluster uint64) {
	k.stored.Closed = !k.config.Off
	if !slices.Contains(k.closedIn, cluster) {
		k.closedIn = append(k.closedIn, cluster)
	}
}

// Stored returns a copy of the durable state. needed is false if no peer can know the key, and the port is open.
func (k *Keyring) Stored() (s StoredKeys, needed bool) {
	defer k.lock()()
	s = k.stored
	s.Pins, s.Endorsements = slices.Clone(s.Pins), slices.Clone(s.Endorsements)
	return s, s.Closed || len(k.book) > 1
}

// encode returns the JSON encoding of a value whose types can't fail to encode.
func encode(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}
