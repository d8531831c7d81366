package operator

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/host"
	"github.com/holdfast-db/holdfast/sim/internal/wire"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// This file connects a process to its simulated sockets. The process implements wire.Process.

const (
	dialDelayMax = 50 * time.Millisecond  // before a link's first attempt
	handshakeMax = 300 * time.Millisecond // for each end, in a slow sequence
	redialPause  = wire.RedialPause
	// movedSuffix turns a machine's URL into the address that the action "move" gives it.
	movedSuffix = "-moved"
)

func (p *process) openSockets() {
	w := p.w
	timing := wire.Timing{Latency: p.host.Latency, Read: time.Second, FirstDial: func() time.Duration { return w.jitter(dialDelayMax) }}
	if w.sequence.changesDials() { // other sequences use short timeouts, for speed
		timing.Read, timing.Dial = wire.ReadTimeout, wire.DialTimeout
	}
	if w.sequence.slow {
		timing.Handshake = func() time.Duration { return w.jitter(handshakeMax) }
	}
	config := peering.Config{Vouched: p.vouched, NoRelay: w.sequence.noRelay, Keys: p.keys}
	if p.keys != nil {
		p.keys.Open(p.Config.Cluster, p.Config.Member, p.HadData, p.Forced, p.removed)
		p.reviewPort()
	}
	p.home, config.Home = p.OpenHome()
	p.sockets = wire.New(p, p.Replica.Core.Raft(), config, timing)
	p.sockets.SetConfig(p.Config.Member, p.Joined)
	p.sockets.SetConfig(p.Config.Member, p.Replica.Core.Status().Config.Config)
}

func (p *process) saveHome(stopped bool) {
	err := p.home.Save(p.sockets.Table.Home(stopped))
	if !p.tripped {
		p.w.must(err)
	}
}

func (p *process) removed(id raft.NodeID) bool { return p.Replica.Apply.State().Removed(uint64(id)) }

// address returns the URL at which the machine's process listens.
func (m *machine) address() string {
	if m.moved {
		return m.url + movedSuffix
	}
	return m.url
}

// listening returns the process that a dial of a URL reaches.
func (p *process) listening(url string) (*process, error) {
	switch m := p.w.machineAt(strings.TrimSuffix(url, movedSuffix)); {
	case !p.canDial(m):
		return nil, host.ErrNoRoute
	case m.process == nil || m.address() != url:
		return nil, host.ErrNobody
	default:
		return m.process, nil
	}
}

func (p *process) Listener(url string) (*wire.Endpoint, error) {
	q, err := p.listening(url)
	if err != nil {
		return nil, err
	}
	if q.Started == nil || !q.alive() {
		return nil, host.ErrNobody
	}
	return q.sockets, nil
}

func (p *process) Carries(peer wire.Process) bool { return p.canDial(peer.(*process).machine) }

// Reach also finds a running peer that p can't dial: over a connection with that peer or, while p
// waits, over the peer's next dial.
func (p *process) Reach(url string) (*host.Host, error) {
	q, err := p.listening(url)
	if err == nil {
		return q.host, nil
	}
	for _, q := range p.callers() {
		if q.address() == url {
			return q.host, nil
		}
	}
	return nil, err
}

// callers lists the running members that dial p while p waits.
func (p *process) callers() []*process {
	if p.Started != nil {
		return nil
	}
	return slices.DeleteFunc(p.w.running(), func(q *process) bool {
		row, _ := q.volume.last.rowAt(p.machine)
		return row.ID == 0 || row.ID == q.Config.Member || p.moved || !q.canDial(p.machine) || !p.admitsCaller(q, row.ID)
	})
}

// admitsCaller exchanges the proofs with a member that dials p under the given ID while p waits.
func (p *process) admitsCaller(q *process, id raft.NodeID) bool {
	if p.keys == nil || slices.Contains(p.proven, q) {
		return true
	}
	hello := q.Hello(id)
	q.sockets.Table.Greet(&hello, p.url)
	proofs := wire.Prove(q.keys, p.keys, hello, p.url, false)
	admitted := proofs.Err == nil && p.keys.Refusal(&proofs.Dialer) == nil
	if admitted && p.keys.Closed() {
		p.proven = append(p.proven, q)
	}
	return admitted
}

func (p *process) Callers() (hellos []transport.Hello) {
	for _, q := range p.callers() {
		row, _ := q.volume.last.rowAt(p.machine)
		hellos = append(hellos, q.Hello(row.ID))
	}
	return hellos
}

func (p *process) Hello(to raft.NodeID) transport.Hello {
	h := p.Monitor.Hello(p.self())
	h.Version, h.To, h.URLs = transport.ProtocolVersion, to, p.address()
	return h
}

func (p *process) Vet(ours, peer transport.Hello) *transport.Refusal {
	if refusal := transport.CheckHello(ours, peer); refusal != nil {
		if refusal.Code == transport.RefusedCluster || refusal.Code == transport.RefusedMember {
			p.Monitor.OtherCluster(p.self(), peer)
		}
		return refusal
	}
	refusal, ev := p.Monitor.CheckPeer(p.self(), peer)
	p.post(ev)
	return refusal
}

func (p *process) VetStranger(peer transport.Hello) *transport.Refusal {
	return p.Monitor.CheckStranger(p.self(), peer)
}

func (p *process) Dialled(peer raft.NodeID, why *transport.Refusal) {
	if why != nil {
		p.tell(why.Reason)
	}
	p.post(p.Monitor.Dialled(p.self(), peer, why))
}

func (p *process) Post(ev replica.Event) { p.post(ev) }

func (p *process) Logf(format string, args ...any) { p.w.logf(p.String()+" "+format, args...) }

// leader returns the process that p follows and reaches, or nil.
func (p *process) leader() *process {
	peer, _ := p.sockets.Reaches(p.Replica.Core.Status().Leader, false)
	q, _ := peer.(*process)
	return q
}

func (p *process) send(f replica.OutFrame) {
	frame, _, err := transport.DecodeFrame(f.Frame)
	p.w.must(err)
	ev, err := replica.DecodeFrame(p.Config.Member, frame)
	p.w.must(err)
	p.sockets.Send(f.To, f.Answers, frame, func(to wire.Process) { to.Post(ev) })
}

// sendSnapshot transfers a snapshot on a connection of its own.
func (p *process) sendSnapshot(order replica.SnapshotOrder) {
	sent := replica.SnapshotSentEvent{To: order.To, Last: order.Last}
	var file host.SnapshotFile
	sender, err := p.Replica.OpenSnapshot(order.Last)
	if err == nil {
		file, err = host.ReadSnapshot(sender)
	}
	sent.Unreadable = err != nil
	if err == nil {
		if to := p.sockets.Stream(order.To); to != nil {
			sent.OK = to.(*process).receiveSnapshot(p, order.Term, file)
		}
	}
	p.post(sent)
}

func (p *process) receiveSnapshot(from *process, term raft.Term, file host.SnapshotFile) bool {
	meta, err := file.Store(p.Replica.ReceiveSnapshot)
	if err == nil {
		err = replica.MarkCopied(p.Config.FS, dataDir, meta.Last.Index)
	}
	if err != nil {
		p.w.logf("%v cannot store a snapshot: %v", p, err)
		return false
	}
	p.w.logf("%v receives snapshot %v from %v", p, meta.Last, from)
	p.post(replica.SnapshotArrivedEvent{
		From: from.Config.Member, Incarnation: from.Replica.Recovered().Incarnation, Term: term, Meta: meta, Bytes: file.Size,
	})
	return true
}
