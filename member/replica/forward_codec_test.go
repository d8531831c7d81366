package replica

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

func payloadOf(t testing.TB, frame []byte, kind transport.Kind) []byte {
	t.Helper()
	f, rest, err := transport.DecodeFrame(frame)
	if err != nil || len(rest) > 0 || f.Kind != kind {
		t.Fatalf("frame: kind %v, %d bytes left, %v", f.Kind, len(rest), err)
	}
	return f.Payload
}

func exampleForward() []*Request {
	return []*Request{
		{Kind: Write, Body: []byte("body"), Caller: auth.Caller{Name: "bob", Revision: 3}, id: state.RequestID{Seq: 7}},
		{Kind: KeepAlive, Lease: -5, id: state.RequestID{Seq: leaseRequestBit | 1}},
		{Kind: TimeToLive, Lease: 1 << 40, id: state.RequestID{Seq: leaseRequestBit | 2}},
	}
}

func TestForwardRoundTrip(t *testing.T) {
	confirmation := raft.Confirmation{Term: 300, Nonce: 1 << 63}
	payload := payloadOf(t, appendForward(9, 2, exampleForward(), confirmation), transport.KindForward)
	got, err := decodeForward(payload)
	if err != nil {
		t.Fatal(err)
	}
	want := forwardBatch{incarnation: 9, boot: 2, confirmation: confirmation, items: []forwardItem{
		{kind: Write, seq: 7, caller: auth.Caller{Name: "bob", Revision: 3}, body: []byte("body")},
		{kind: KeepAlive, seq: leaseRequestBit | 1, lease: -5, body: []byte{9}},
		{kind: TimeToLive, seq: leaseRequestBit | 2, lease: 1 << 40, body: got.items[2].body},
	}}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(forwardBatch{}, forwardItem{})); diff != "" {
		t.Error(diff)
	}
}

func TestAnswersRoundTrip(t *testing.T) {
	want := []forwardReply{{code: replyOK, seq: 1, ttl: 5, granted: 10}, {code: replyTooMany, seq: 1 << 63, ttl: -1}}
	got, err := decodeReplies(payloadOf(t, appendReplies(4, want), transport.KindForwardReply))
	if err != nil || got.boot != 4 {
		t.Fatal(got.boot, err)
	}
	if diff := cmp.Diff(want, got.replies, cmp.AllowUnexported(forwardReply{})); diff != "" {
		t.Error(diff)
	}
}

// The bytes between members of different releases must not change silently.
func TestForwardGolden(t *testing.T) {
	for _, c := range []struct {
		name, want string
		got        []byte
	}{
		{"forward", "020900000000000000020300070303626f6204626f6479028180808080808080800100010903828080808080808080010006808080808040",
			payloadOf(t, appendForward(9, 2, exampleForward(), raft.Confirmation{}), transport.KindForward)},
		{"answers", "02040100 010a14", payloadOf(t, appendReplies(4, []forwardReply{{code: replyOK, seq: 1, ttl: 5, granted: 10}}), transport.KindForwardReply)},
	} {
		want, err := hex.DecodeString(string(bytes.ReplaceAll([]byte(c.want), []byte(" "), nil)))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(c.got, want) {
			t.Errorf("%s:\n got %x\nwant %x", c.name, c.got, want)
		}
	}
}

// Cut or padded frames are refused, wherever the cut is.
func TestForwardTruncated(t *testing.T) {
	payload := payloadOf(t, appendForward(9, 2, exampleForward(), raft.Confirmation{}), transport.KindForward)
	for n := range payload {
		if _, err := decodeForward(payload[:n]); err == nil {
			t.Errorf("accepted a payload cut at %d of %d", n, len(payload))
		}
	}
	if _, err := decodeForward(append(payload[:len(payload):len(payload)], 0)); err == nil {
		t.Error("accepted a byte behind the end")
	}
}

// A cut must not turn a lease's TTL into 0.
func TestAnswersTruncated(t *testing.T) {
	payload := payloadOf(t, appendReplies(4, []forwardReply{{code: replyOK, seq: 1, ttl: 300, granted: 600}}), transport.KindForwardReply)
	for n := range payload {
		if _, err := decodeReplies(payload[:n]); err == nil {
			t.Errorf("accepted a payload cut at %d of %d", n, len(payload))
		}
	}
}

// A driver sees the Raft message in a peer's frame, and no message in other events.
func TestMessageOf(t *testing.T) {
	sent := raft.Message{Type: raft.Heartbeat, From: 2, To: 1, Incarnation: 9, Term: 3, Round: 1}
	payload := payloadOf(t, transport.AppendMessageFrame(nil, &sent), transport.KindRaft)
	ev, err := DecodeFrame(2, transport.Frame{Kind: transport.KindRaft, Payload: payload})
	if got := MessageOf(ev); err != nil || got == nil || got.Type != sent.Type || got.Term != sent.Term {
		t.Errorf("the frame has %+v, %v; want %+v", got, err, sent)
	}
	if got := MessageOf(TickEvent{}); got != nil {
		t.Errorf("a tick has %+v", got)
	}
}

// DecodeFrame refuses all that would stop a member later on.
func TestDecodeFrameRefuses(t *testing.T) {
	forward := func(seq uint64, body []byte) []byte {
		return appendForward(9, 2, []*Request{{Kind: Write, Body: body, id: state.RequestID{Seq: seq}}}, raft.Confirmation{})
	}
	put := func(key string) []byte { return state.AppendBody(nil, &mvcc.PutRequest{Key: []byte(key)}) }
	message := func(m raft.Message) []byte {
		m.From, m.To, m.Incarnation, m.Term = 2, 1, 9, 3
		return transport.AppendMessageFrame(nil, &m)
	}
	meta := &raft.SnapshotMeta{
		Last:   raft.EntryID{Term: 3, Index: 9},
		Config: raft.ConfigAt{Config: raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}}}},
	}
	for _, c := range []struct {
		name  string
		from  raft.NodeID
		frame []byte
		ok    bool
	}{
		{"a command", 2, forward(1, put("k")), true},
		{"a command without bytes", 2, forward(1, nil), false},
		{"a command of unknown kind", 2, forward(1, []byte{0xee, 1, 2}), false},
		{"a command cut short", 2, forward(1, put("k")[:2]), false},
		{"a command without a number", 2, forward(0, put("k")), false},
		{"a heartbeat", 2, message(raft.Message{Type: raft.Heartbeat, Round: 1}), true},
		{"another member's heartbeat", 3, message(raft.Message{Type: raft.Heartbeat, Round: 1}), false},
		{"a snapshot that did not come", 2, message(raft.Message{Type: raft.InstallSnapshot, Snapshot: meta}), false},
		{"a ping", 2, transport.AppendFrame(nil, transport.KindPing, nil), false},
	} {
		f, _, err := transport.DecodeFrame(c.frame)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if _, err := DecodeFrame(c.from, f); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func FuzzForward(f *testing.F) {
	f.Add(payloadOf(f, appendForward(9, 2, exampleForward(), raft.Confirmation{}), transport.KindForward))
	f.Add([]byte{1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0x7f})
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := decodeForward(b); err == nil && len(got.items) > len(b) {
			t.Errorf("%d items from %d bytes", len(got.items), len(b))
		}
	})
}

func FuzzAnswers(f *testing.F) {
	f.Add(payloadOf(f, appendReplies(4, []forwardReply{{seq: 1, ttl: 5}}), transport.KindForwardReply))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := decodeReplies(b); err == nil && len(got.replies) > len(b) {
			t.Errorf("%d answers from %d bytes", len(got.replies), len(b))
		}
	})
}
