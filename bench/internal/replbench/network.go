package replbench

import (
	"fmt"

	"github.com/holdfast-db/holdfast/internal/base/lowload"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// connectInMemory hands messages over as they are.
func connectInMemory(members []*member) {
	for _, m := range members {
		m.send = func(to raft.NodeID, message *raft.Message) { members[to-1].box.Put(event{message: message}) }
	}
}

// peer receives the callbacks of a member's connections.
type peer struct{ member *member }

func (p *peer) OnFrame(_ raft.NodeID, _ raft.Incarnation, f transport.Frame) error {
	lowload.Process.Frame(len(f.Payload))
	m, err := transport.DecodeMessage(f.Payload)
	switch {
	case err != nil:
		return err
	case f.More:
		p.member.box.Put(event{message: &m})
	default:
		p.member.bring(event{message: &m})
	}
	return nil
}

func (p *peer) OnConnected(raft.NodeID, transport.Hello) {}
func (p *peer) OnUnreachable(raft.NodeID, error)         {}
func (p *peer) OnPeerClosed(raft.NodeID)                 {}
func (p *peer) OnSnapshot(raft.NodeID, raft.Incarnation, tcp.SnapshotOffer) (tcp.SnapshotSink, error) {
	return nil, fmt.Errorf("this benchmark does not support snapshots")
}

// transports holds the TCP transport of each member. It is empty if the members are connected in memory.
type transports []*tcp.Transport

func (links transports) close() {
	for _, t := range links {
		t.Close()
	}
}

// connected reports whether all members have dialed each other. A count of OnConnected calls would not show that,
// because SetPeers may close a connection that a peer has opened earlier.
func (links transports) connected() bool {
	for _, t := range links {
		for _, peer := range t.Stats() {
			if peer.Path != transport.PathDirect {
				return false
			}
		}
	}
	return true
}

// connectOverTCP links the members over loopback, on ports that the system chooses. The caller must close the
// transports, also after an error.
func connectOverTCP(members []*member) (links transports, err error) {
	peers := make([]tcp.Peer, len(members))
	for i, m := range members {
		hello := transport.Hello{Cluster: 1, From: m.id, Incarnation: raft.Incarnation(m.id), Boot: 1}
		t, err := tcp.New(tcp.Config{Self: func() transport.Hello { return hello }, Handler: &peer{m}})
		if err != nil {
			return links, err
		}
		links = append(links, t)
		address, err := t.Listen("http://127.0.0.1:0")
		if err != nil {
			return links, err
		}
		peers[i] = tcp.Peer{ID: m.id, URLs: []string{"http://" + address.String()}}
		m.send = func(to raft.NodeID, message *raft.Message) {
			send, answer := t.Send, t.Answer
			if lowload.Process.Now() {
				send, answer = t.SendNow, t.AnswerNow
			}
			if message.Type.IsResponse() {
				send = answer
			}
			send(to, transport.AppendMessageFrame(nil, message))
		}
	}
	for i, t := range links {
		others := append(append([]tcp.Peer{}, peers[:i]...), peers[i+1:]...)
		if err := t.SetPeers(others); err != nil {
			return links, err
		}
	}
	return links, nil
}
