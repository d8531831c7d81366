package console

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// lock is a lock or an election. The store knows neither: both are conventions about keys.
//
// In etcd's recipes and in its Lock and Election services, each contender creates NAME/LEASE with its lease, the ID in
// hexadecimal. The oldest key under NAME/ holds the lock, and the others wait in order of creation. A candidate in an
// election stores a value, and a contender for a lock stores none. Services that register under their lease IDs create
// the same keys as candidates, so the page presents the kind "election" as either.
//
// "holdfast lock" stores a marked value, which identifies a lock whatever the key's lease is.
//
// The libraries for Python and Node create one key with a lease, and contenders retry without a queue. Only its name
// distinguishes such a key from a service's registration, so only the folder that the Python libraries use counts.
type lock struct {
	Name  key         `json:"name"`
	Kind  string      `json:"kind"`  // "lock", "election" or "key"
	Queue []leasedKey `json:"queue"` // the holder, then the first waiters
	Count int64       `json:"count"` // of the holder and all waiters
	Note  string      `json:"note"`  // why Queue is empty
}

const (
	queueMax  = 20
	sortedMax = 10_000 // keys that the server is asked to sort
)

// lockOf returns the name of the lock or election that a key belongs to, or "". The name of a queue ends in a slash.
func lockOf(k key, value []byte, lease int64) key {
	if slash := strings.LastIndexByte(string(k), '/'); slash >= 0 && (string(k[slash+1:]) == leaseText(lease) || changeset.LockOwnerOf(value) != nil) {
		return k[:slash+1]
	} else if strings.HasPrefix(strings.TrimPrefix(string(k), "/"), "locks/") && !strings.HasSuffix(string(k), "/") {
		return k
	}
	return ""
}

// readLocks returns the locks and elections with these names, sorted. A lock without contenders is free.
func readLocks(ctx context.Context, c *session, names []key) ([]*lock, error) {
	locks := []*lock{}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		locks = append(locks, &lock{Name: name, Kind: "lock", Queue: []leasedKey{}})
	}
	return locks, inParallel(locks, func(l *lock) error {
		if strings.HasSuffix(string(l.Name), "/") {
			return l.readQueue(ctx, c)
		}
		kv, err := c.readKey(ctx, l.Name, 0)
		l.Kind = "key"
		if kv != nil {
			l.Queue, l.Count = append(l.Queue, leasedKeyOf(kv)), 1
		}
		return err
	})
}

// readQueue reads the contenders at one revision. The leases at hand may lack the holder.
func (l *lock) readQueue(ctx context.Context, c *session) error {
	r, err := c.getSpan(ctx, under(l.Name), clientv3.WithCountOnly())
	switch {
	case denied(err):
		l.Note = fmt.Sprintf("The holder is unknown: this user may not read %s.", under(l.Name).whole())
		return nil
	case err != nil:
		return err
	case r.Count > sortedMax:
		l.Note = fmt.Sprintf("The holder is unknown: %d keys have this prefix, too many to sort.", r.Count)
		return nil
	}
	r, err = c.getSpan(ctx, under(l.Name), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend), clientv3.WithLimit(queueMax))
	if err != nil {
		return err
	}
	l.Count = r.Count
	for _, kv := range r.Kvs {
		k := leasedKeyOf(kv)
		if k.Owner != "" && len(l.Queue) > 0 && kv.CreateRevision == r.Kvs[0].CreateRevision { // the second key of --hold-for
			l.Count--
			continue
		}
		l.Queue = append(l.Queue, k)
		if len(kv.Value) > 0 && k.Owner == "" && lockOf(k.Key, nil, kv.Lease) == l.Name {
			l.Kind = "election"
		}
	}
	return nil
}
