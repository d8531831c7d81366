package replica

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// DecodeFrame decodes and validates a peer's frame and returns an event for the core. On an error
// the caller must close the link. DecodeFrame may run on the link's goroutine. The event aliases
// the frame's payload.
func DecodeFrame(from raft.NodeID, f transport.Frame) (Event, error) {
	ev := FrameEvent{from: from}
	switch f.Kind {
	case transport.KindRaft:
		m, err := transport.DecodeMessage(f.Payload)
		if err != nil {
			return nil, err
		}
		if m.From != from {
			return nil, fmt.Errorf("replica: member %v sent a message that claims to be from member %v", from, m.From)
		}
		if m.Type == raft.InstallSnapshot {
			// Reject InstallSnapshot from the network. To Raft, the message means that the snapshot file is already
			// durable on this member's disk, which only the local driver can confirm (SnapshotArrivedEvent).
			return nil, fmt.Errorf("replica: member %v sent %v outside a snapshot transfer", from, m.Type)
		}
		ev.message = &m
	case transport.KindForward:
		batch, err := decodeForward(f.Payload)
		if err == nil {
			err = batch.check()
		}
		if err != nil {
			return nil, err
		}
		ev.forward = &batch
	case transport.KindForwardReply:
		batch, err := decodeReplies(f.Payload)
		if err != nil {
			return nil, err
		}
		ev.replies = &batch
	default:
		return nil, fmt.Errorf("replica: unexpected frame of kind %v from member %v", f.Kind, from)
	}
	return ev, nil
}

// receiveFrame dispatches a frame from a peer. The frame holds a Raft message, requests that a follower has
// forwarded, or the leader's replies to requests that this process has forwarded.
func (c *Core) receiveFrame(ev FrameEvent, out *Output) {
	c.receivedFrame = true
	switch {
	case ev.message != nil:
		if entries := ev.message.Entries; len(entries) == 1 {
			c.noteSole(entries[0].Index, entries[0].Data)
		}
		c.node.Receive(*ev.message)
		if ev.from == c.node.Leader() {
			c.admission.Received(ev.message.Entries, c.node.Commit())
		}
	case ev.forward != nil && len(ev.forward.items) == 0:
		if lasting := c.admission.PeerLags(ev.from); lasting {
			c.node.PeerLags(ev.from)
		}
	case ev.forward != nil:
		c.forwarded(ev.from, ev.forward, out)
	case ev.replies != nil && ev.replies.boot == c.origin.Boot:
		for _, a := range ev.replies.replies {
			c.handleReply(a, out)
		}
	}
}

func (c *Core) send(messages []raft.Message, out *Output) {
	for i := range messages {
		m := &messages[i]
		f := OutFrame{To: m.To, Answers: m.Type.IsResponse()}
		if n := len(m.Entries); n > 0 && c.cfg.frameShares(m.Entries[n-1].Data) {
			f.Frame, f.Rest = transport.MessageFrameParts(m)
		} else {
			f.Frame = messageFrame(m)
		}
		out.Frames = append(out.Frames, f)
	}
}

// messageFrame encodes m into a buffer of sufficient size, to avoid reallocation on this hot path.
func messageFrame(m *raft.Message) []byte {
	return transport.AppendMessageFrame(make([]byte, 0, transport.MessageBytesHint(m)), m)
}

func (c *Core) sendFrame(to raft.NodeID, frame []byte, out *Output) {
	out.Frames = append(out.Frames, OutFrame{To: to, Frame: frame})
}

// peerConnected reports a new connection to Raft, and to the logic that detects this member's removal from the cluster.
// A new connection to the leader repeats the requests that await the leader.
func (c *Core) peerConnected(ev PeerConnectedEvent, out *Output) {
	c.removal.connected(ev.Peer)
	c.node.PeerConnected(ev.Peer)
	c.node.Announce(ev.Peer)
	c.peerReached(ev.Peer)
	if ev.Peer == c.leader {
		c.reads.requeue()
		c.resendPending(c.leader, out)
	}
}
