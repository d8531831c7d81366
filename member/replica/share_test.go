package replica

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

const sharedValueBytes = 300 << 10

// sharing is a cluster that records where the data of each applied entry ends. A put's value is the end of its entry.
type sharing struct {
	*cluster
	ends []*byte
}

func newSharing(t *testing.T, tweak func(*Config)) *sharing {
	s := &sharing{cluster: newCluster(t, 3, tweak)}
	for _, m := range s.nodes {
		m.alter = func(ev Event) Event {
			applied, _ := ev.(applyEvent)
			for _, e := range applied.Entries {
				if len(e.Data) > 0 {
					s.ends = append(s.ends, &e.Data[len(e.Data)-1])
				}
			}
			return ev
		}
	}
	return s
}

func sharablePut(key string) *Request {
	return write(&mvcc.PutRequest{Key: []byte(key), Value: bytes.Repeat([]byte(key), sharedValueBytes)})
}

// check reads the key of a sharablePut, and fails unless the value is intact, and is shared or copied as expected.
func (s *sharing) check(m *member, key string, wantShared bool) {
	s.t.Helper()
	if m.get(key) != strings.Repeat(key, sharedValueBytes) {
		s.t.Fatalf("member %d has a wrong value for %s", m.id, key)
	}
	got, err := m.r.Apply.state.Store().Range(&mvcc.RangeRequest{Key: []byte(key)})
	if err != nil {
		s.t.Fatal(err)
	}
	if shared := slices.Contains(s.ends, &got.KVs[0].Value[sharedValueBytes-1]); shared != wantShared {
		s.t.Errorf("member %d, key %s: shared is %t", m.id, key, shared)
	}
}

func TestLargeValuesAreSharedOnRequest(t *testing.T) {
	for _, share := range []bool{false, true} {
		s := newSharing(t, func(c *Config) { c.ShareBuffers = share })
		named := sharablePut("c")
		named.Caller = auth.Caller{Revision: 1, Name: strings.Repeat("n", 100)} // must not make the entry's buffer grow
		s.leader().ask(sharablePut("a"))
		s.follower().ask(sharablePut("b"))
		s.leader().ask(named)
		for _, m := range s.nodes {
			for _, key := range []string{"a", "b", "c"} {
				s.check(m, key, share)
			}
		}
		s.checkEqual()
	}
}

func TestFramesReferToBatches(t *testing.T) {
	for _, c := range []struct {
		bytes       int
		share, want bool
	}{{16 << 10, true, true}, {16<<10 - 1, true, false}, {16 << 10, false, false}} {
		core := Core{cfg: Config{ShareBuffers: c.share, HistoryChunkBytes: 256 << 10}}
		data := bytes.Repeat([]byte("d"), c.bytes)
		m := raft.Message{Type: raft.AppendEntries, From: 1, To: 2, Term: 1, Entries: []raft.Entry{{Index: 1, Term: 1, Data: data}}}
		var out Output
		core.send([]raft.Message{m}, &out)
		f := out.Frames[0]
		if shared := len(f.Rest) > 0 && &f.Rest[0][0] == &data[0]; shared != c.want {
			t.Errorf("%+v: shared is %t", c, shared)
		}
		if !bytes.Equal(append(f.Frame, slices.Concat(f.Rest...)...), messageFrame(&m)) {
			t.Errorf("%+v: the parts differ from the whole frame", c)
		}
	}
}

// A value must not keep another entry in memory.
func TestEntriesOfOneFrameAreCopied(t *testing.T) {
	s := newSharing(t, func(c *Config) { c.ShareBuffers = true })
	leader, follower := s.leader(), s.follower()
	follower.crash()
	leader.ask(sharablePut("a"))
	leader.ask(sharablePut("b"))
	follower.start()
	s.tick(10)
	s.check(follower, "a", false)
	s.check(follower, "b", false)
}

func TestEntryReloadedFromTheWALIsCopied(t *testing.T) {
	s := newSharing(t, func(c *Config) {
		c.ShareBuffers, c.ApplyBytesMax = true, 1
		c.TailBytesMax, c.UncommittedBytesMax = 1, 1<<10 // Raft evicts large entries before they are applied
	})
	leader, follower := s.leader(), s.follower()
	follower.still = func(ev Event) bool { return ActorOf(ev) == ToApply }
	for _, key := range []string{"a", "b", "c", "d"} {
		leader.ask(sharablePut(key))
	}
	follower.still, follower.queue = nil, follower.held
	s.check(follower, "b", false)
}
