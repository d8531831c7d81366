package runner

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Fate is the expected effect of a trial on a key. It is also the key's prefix.
type Fate string

const (
	Kept    Fate = "kept/"    // the key must survive
	Losable Fate = "losable/" // the key may be lost
	Undone  Fate = "undone/"  // the trial is a rollback that must remove the key
)

// ValueBytes is the size of a Value. It exceeds a sector, so that a disk fault can hit a value alone.
const ValueBytes = 700

// Value returns a value that is unique to a key.
func Value(key string) string {
	return strings.Repeat(fmt.Sprintf("%.10x", sha256.Sum256([]byte(key))), ValueBytes/20)
}

// Entry is an acknowledged write.
type Entry struct{ key, value string }

// Ledger records the acknowledged writes of one cluster that must survive. It is safe for concurrent use.
type Ledger struct {
	mu   sync.Mutex
	kept []Entry
}

// Record adds an acknowledged write. The key must have the prefix Kept, and never get another value.
func (l *Ledger) Record(key, value string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = append(l.kept, Entry{key, value})
}

// Kept returns the recorded writes, oldest first.
func (l *Ledger) Kept() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.kept)
}

// audit compares a member's keys with the ledger, first in a linearizable read and then in a local one.
func (l *Ledger) audit(ctx context.Context, kv clientv3.KV) MemberState {
	s, kept := MemberState{State: Serves}, l.Kept() // a write that is recorded later may be newer than the reads
	for _, options := range [][]clientv3.OpOption{nil, {clientv3.WithSerializable()}} {
		got, err := kv.Get(ctx, string(min(Kept, Undone)), append(options, clientv3.WithFromKey())...)
		if err != nil {
			return s.failed(NoRead, err)
		}
		s.id = got.Header.MemberId
		values := map[string]string{}
		for _, kv := range got.Kvs {
			if strings.HasPrefix(string(kv.Key), string(Undone)) {
				s.State = NotUndone
			}
			values[string(kv.Key)] = string(kv.Value)
		}
		for _, e := range kept {
			if values[e.key] != e.value {
				s.State = LacksKeys
				s.Missing++
			}
		}
		if s.WrongData() {
			break
		}
	}
	return s
}

// Write writes ten new keys through a member.
func (t *Trial) Write(via int, f Fate) {
	for range 10 {
		key := t.newKey(f)
		t.Retry("put", via, func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Put(ctx, key, Value(key))
			return err
		})
		if f == Kept {
			t.Member(via).Record(key, Value(key))
		}
	}
}

func (t *Trial) newKey(f Fate) string {
	t.written++
	return fmt.Sprint(f, t.written)
}

// Separate gives members a ledger of their own, which begins with these entries.
func (t *Trial) Separate(inherited []Entry, ns ...int) {
	own := &Ledger{kept: slices.Clone(inherited)}
	for _, n := range ns {
		t.Member(n).Ledger = own
	}
}
