package operator

import (
	"math/rand/v2"
	"path"
	"reflect"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// With the setting "auth", the cluster has authentication enabled, every process has keys, and a stranger tries each
// peer port after every step.

var keyFile = path.Join(dataDir, recovery.KeyFile)

// WithAuth returns the sequence with the setting "auth".
func (s Sequence) WithAuth() Sequence {
	s.auth = true
	return s
}

func authChanges() []auth.Change {
	return []auth.Change{
		&auth.UserAdd{Name: auth.Root, NoPassword: true}, &auth.RoleAdd{Name: auth.Root},
		&auth.UserGrant{User: auth.Root, Role: auth.Root}, &auth.Enable{},
	}
}

func (w *world) enableAuth() {
	for _, change := range authChanges() {
		if !w.accessible()[0].request(replica.Request{Kind: replica.Write, Body: state.AppendBody(nil, change)}) {
			w.fail(unexpected, "authentication can't be enabled")
		}
	}
	w.settle()
}

// root returns the caller of every write.
func (p *process) root() auth.Caller {
	if view := p.Replica.Apply.State().Auth(); view.Enabled() {
		return auth.Caller{Name: auth.Root, Revision: view.Revision()}
	}
	return auth.Caller{}
}

func (w *world) newKeyring(address string, others []string, stored peering.StoredKeys) *peering.Keyring {
	source := rand.New(rand.NewPCG(w.rand.Uint64(), 0))
	random := func(b []byte) {
		for i := range b {
			b[i] = byte(source.Uint32())
		}
	}
	return peering.NewKeyring(peering.KeyConfig{Random: random, Advertised: []string{address}, Others: others}, stored)
}

func (p *process) loadKeys() {
	if !p.w.sequence.auth {
		return
	}
	stored, _, _ := recovery.LoadKeys(p.volume.fs, dataDir, p.w.logDir()) // an unreadable file gives a new key
	p.keys = p.w.newKeyring(p.address(), p.settings().Others, stored)
	p.host.Keys, p.host.SaveKeys = p.keys, p.saveKeys
	p.host.CanDial = func(url string) bool {
		_, err := p.listening(url)
		return err == nil
	}
}

// reviewKeys does the periodic work of the server's driver.
func (p *process) reviewKeys() {
	if p.keys == nil {
		return
	}
	p.reviewPort()
	p.sockets.ReviewKeys()
	p.saveKeys()
}

func (p *process) reviewPort() {
	p.keys.Review(p.Replica.Apply.State().Auth().Enabled(), p.published, p.Replica.Core.Status().Config.At.Index)
}

func (p *process) saveKeys() {
	if p.keys == nil {
		return
	}
	stored, needed := p.keys.Stored()
	if !needed || reflect.DeepEqual(stored, p.keysSaved) {
		return
	}
	p.keysSaved = stored
	p.w.keysOf[stored.Self.Member] = stored
	err := recovery.SaveNote(p.volume.fs, keyFile, stored)
	if !p.tripped {
		p.w.must(err)
	}
}

func (m *machine) loseKeys() { m.w.must(recovery.DropNote(m.volume.fs, keyFile)) }

func (w *world) checkStrangers() {
	for _, p := range w.running() {
		if p.root().Name != "" && p.admitsStranger() {
			w.fail(intrusion, "%v admits a stranger, or a removed member", p)
		}
	}
}

// admitsStranger tries a connection and a repair read under a peer's ID and under an unlisted ID. The stranger has no
// key, its own key, or the keys of a removed member.
func (p *process) admitsStranger() bool {
	ids := []raft.NodeID{0xbad}
	for _, row := range p.Replica.Core.Status().Config.Config.Members {
		if row.ID != p.Config.Member && len(ids) == 1 {
			ids = append(ids, row.ID)
		}
	}
	own := peering.StoredKeys{Seed: make([]byte, 32)}
	for _, id := range ids {
		if p.welcomes(nil, id) || p.admits(own, id) {
			return true
		}
	}
	for _, removed := range p.Replica.Apply.State().RemovedMembers() {
		stored, known := p.w.keysOf[raft.NodeID(removed)]
		if known && slices.ContainsFunc(append(ids, raft.NodeID(removed)), func(id raft.NodeID) bool { return p.admits(stored, id) }) {
			return true
		}
	}
	return false
}

// admits reports whether the holder of the keys can connect or read as the member id.
func (p *process) admits(stored peering.StoredKeys, id raft.NodeID) bool {
	stored.Introduction = peering.Introduction{Self: peering.Pin{Cluster: p.Config.Cluster, Member: id}}
	keys := p.w.newKeyring("http://stranger", nil, stored)
	return p.welcomes(keys, id) || p.host.Authorize(keys, p.address()) == nil
}

// welcomes sends a Hello that repeats the history and the disks that p publishes.
func (p *process) welcomes(keys *peering.Keyring, id raft.NodeID) bool {
	hello := p.Hello(p.Config.Member)
	config := p.Replica.Core.Status().Config.Config
	row, _ := config.Find(id)
	hello.From, hello.Incarnation, hello.Duplex, hello.Dialed = id, row.Incarnation, true, transport.DigestURLs(p.address())[0]
	return p.sockets.Welcomes(keys, hello)
}
