package bystanders

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// activity is a row of the table. Each function is optional, but callers need call.
type activity struct {
	name, unit string                  // the unit of the throughput; "" if the work is the servers' own
	prepare    func(*busyClient) error // before the measurement
	first      func(*busyClient) error // at the start of the measurement, before the callers
	callers    int
	call       func(b *busyClient, caller int) error
	// replicated means that call is one command, and the activity's longest. Otherwise prepare measures the longest
	// command, or the bound allows no time for a command.
	replicated bool

	dial      []grpc.DialOption
	auth      bool // authentication is enabled
	snapshots bool // the members take snapshots often
	lagging   bool // a follower is down until the measurement starts
	long      bool // the measurement takes twice the duration
}

var activities = []activity{
	{name: "none"},
	{name: "small-puts", unit: "puts", callers: 10_000, call: put(256), replicated: true},
	{name: "large-puts", unit: "puts", callers: 300, call: put(256 << 10), replicated: true, long: true},
	{name: "lists", unit: "lists", prepare: addJobs, callers: 30, call: do(clientv3.OpGet(jobs, clientv3.WithPrefix())), long: true},
	{name: "sorted-reads", unit: "reads", prepare: addJobs, callers: 200, call: do(oldestJob)},
	{name: "sorted-reads-in-writes", unit: "txns", prepare: addJobs, callers: 200, call: txn(nil, claim, oldestJob), replicated: true},
	{name: "comparisons-in-writes", unit: "txns", prepare: addJobs, callers: 200, call: txn(allJobs, claim), replicated: true},
	{name: "comparisons-in-reads", unit: "txns", prepare: addJobs, callers: 200, call: txn(allJobs, clientv3.OpGet("claim"))},
	{name: "range-deletes", unit: "keys", prepare: addPrefixes(20, 10_000), callers: 20, call: deleteAndRefill(10_000)},
	{name: "grants-and-revocations", unit: "leases", callers: 1000, call: grantAndRevoke},
	{name: "renewals", unit: "renewals", prepare: addLeases(1000), callers: 1000, call: renew},
	{name: "watchers", unit: "events", prepare: addWatchers(5000), callers: 50, call: putWatched, replicated: true},
	{name: "watch-catch-up", unit: "events", prepare: addHistory, callers: 1, call: watchHistory, dial: slowLink},
	{name: "users-and-roles", unit: "changes", callers: 100, call: changeUserAndRole, auth: true},
	{name: "logins", unit: "logins", callers: 100, call: logIn, auth: true},
	{name: "wrong-passwords", unit: "refusals", callers: 100, call: logInWrongly, auth: true},
	{name: "compactions", unit: "puts", prepare: addPrefixes(8, 125_000), first: deleteAndCompact(8), callers: 32, call: put(256 << 10), long: true},
	{name: "snapshots", unit: "puts", prepare: addHistory, callers: 8, call: put(16 << 10), replicated: true, snapshots: true},
	{name: "backups", unit: "MiB", prepare: addHistory, callers: 4, call: backUp},
	{name: "follower-catch-up", prepare: addHistory, lagging: true},
	{name: "mass-expiry", prepare: addExpiringLeases},
}

const (
	jobs        = "jobs/"
	history     = "history/"
	historyKeys = 16_000
)

var (
	oldestJob = clientv3.OpGet(jobs, clientv3.WithFirstCreate()...)
	allJobs   = []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(jobs), "<", math.MaxInt32).WithPrefix()}
	claim     = clientv3.OpPut("claim", "")
)

func addJobs(b *busyClient) error    { return b.fill(jobs, 100_000, 200, 8) }
func addHistory(b *busyClient) error { return b.fill(history, historyKeys, 8000, 8) }

func randomValue(bytes int) string {
	value := make([]byte, bytes)
	rand.Read(value)
	return string(value)
}

// fill creates keys in scattered order. The number of keys must be a multiple of 125.
func (b *busyClient) fill(prefix string, keys, valueBytes, goroutines int) error {
	const perTxn = 125
	value := randomValue(valueBytes)
	return each(keys/perTxn, goroutines, func(i int) error {
		puts := make([]clientv3.Op, perTxn)
		for j := range puts {
			puts[j] = clientv3.OpPut(fmt.Sprintf("%s%08x", prefix, uint32(i*perTxn+j)*2654435761), value)
		}
		_, err := b.Txn(b.ctx).Then(puts...).Commit()
		if err == nil {
			b.done.Add(perTxn)
		}
		return err
	})
}

func do(op clientv3.Op) func(*busyClient, int) error {
	return func(b *busyClient, _ int) error { return b.count(b.Do(b.ctx, op)) }
}

func txn(conditions []clientv3.Cmp, then ...clientv3.Op) func(*busyClient, int) error {
	return do(clientv3.OpTxn(conditions, then, nil))
}

// put overwrites the caller's key. A compaction after every 256 MiB keeps a long run within the quota.
func put(bytes int) func(*busyClient, int) error {
	value := randomValue(bytes)
	return func(b *busyClient, caller int) error {
		response, err := b.Put(b.ctx, fmt.Sprint("bulk/", caller), value)
		if err == nil && b.done.Add(1)%int64(256<<20/bytes) == 0 {
			_, err = b.Compact(b.ctx, response.Header.Revision)
		}
		return err
	}
}

func prefix(n int) string { return fmt.Sprintf("prefix%d/", n) }

// addPrefixes fills the prefixes below n. It also measures the deletion of a prefix of the same size.
func addPrefixes(n, keys int) func(*busyClient) error {
	return func(b *busyClient) error {
		err := each(n+1, n+1, func(i int) error { return b.fill(prefix(i), keys, 1, 2) })
		if err == nil {
			b.result.Longest, err = medianTime(1, func() error { return errOf(b.Delete(b.ctx, prefix(n), clientv3.WithPrefix())) })
		}
		return err
	}
}

func deleteAndRefill(keys int) func(*busyClient, int) error {
	return func(b *busyClient, caller int) error {
		if _, err := b.Delete(b.ctx, prefix(caller), clientv3.WithPrefix()); err != nil {
			return err
		}
		return b.fill(prefix(caller), keys, 1, 1)
	}
}

func deleteAndCompact(prefixes int) func(*busyClient) error {
	return func(b *busyClient) error {
		return each(prefixes, 1, func(i int) error {
			deleted, err := b.Delete(b.ctx, prefix(i), clientv3.WithPrefix())
			if err != nil {
				return err
			}
			return errOf(b.Compact(b.ctx, deleted.Header.Revision))
		})
	}
}

func grantAndRevoke(b *busyClient, _ int) error {
	lease, err := b.Grant(b.ctx, 3600)
	if err != nil {
		return err
	}
	return b.count(b.Revoke(b.ctx, lease.ID))
}

func addLeases(n int) func(*busyClient) error {
	return func(b *busyClient) error {
		b.leases = make([]clientv3.LeaseID, n)
		return each(n, 50, func(i int) error {
			lease, err := b.Grant(b.ctx, 3600)
			if err == nil {
				b.leases[i] = lease.ID
			}
			return err
		})
	}
}

func renew(b *busyClient, caller int) error { return b.count(b.KeepAliveOnce(b.ctx, b.leases[caller])) }

// addExpiringLeases grants leases with a key each for 4 s, at most 50,000. They all expire within a second after it returns.
func addExpiringLeases(b *busyClient) error {
	expiry := time.Now().Add((4 + leaseTTL) * time.Second)
	err := each(50_000, 500, func(i int) error {
		ttl := int64(math.Ceil(time.Until(expiry).Seconds()))
		if ttl <= leaseTTL {
			return nil
		}
		lease, err := b.Grant(b.ctx, ttl)
		if err != nil {
			return err
		}
		return errOf(b.Put(b.ctx, fmt.Sprint("expiring/", i), "", clientv3.WithLease(lease.ID)))
	})
	ctxtime.Sleep(b.ctx, time.Until(expiry))
	return err
}

func addWatchers(n int) func(*busyClient) error {
	return func(b *busyClient) error {
		for range n {
			go b.countEvents(b.Watch(b.ctx, "watched/", clientv3.WithPrefix()), math.MaxInt)
		}
		return nil
	}
}

func putWatched(b *busyClient, caller int) error {
	return errOf(b.Put(b.ctx, fmt.Sprint("watched/", caller), "v"))
}

func watchHistory(b *busyClient, _ int) error {
	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	return b.countEvents(b.Watch(ctx, history, clientv3.WithPrefix(), clientv3.WithRev(1)), historyKeys)
}

// changeUserAndRole leaves no user or role behind, even after an error.
func changeUserAndRole(b *busyClient, caller int) error {
	name := fmt.Sprint("tenant", caller)
	return cmp.Or(
		b.count(b.UserAddWithOptions(b.ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})),
		b.count(b.RoleAdd(b.ctx, name)),
		b.count(b.RoleGrantPermission(b.ctx, name, name+"/", name+"0", clientv3.PermissionType(clientv3.PermReadWrite))),
		b.count(b.UserGrantRole(b.ctx, name, name)),
		b.count(b.RoleRevokePermission(b.ctx, name, name+"/", name+"0")),
		b.count(b.RoleDelete(b.ctx, name)),
		b.count(b.UserDelete(b.ctx, name)))
}

func logIn(b *busyClient, _ int) error { return b.count(b.Authenticate(b.ctx, b.Username, b.Password)) }

// logInWrongly costs a bcrypt comparison each time, whereas a member caches a correct password.
func logInWrongly(b *busyClient, _ int) error {
	_, err := b.Authenticate(b.ctx, b.Username, "outdated")
	if errors.Is(err, rpctypes.ErrAuthFailed) {
		err = nil
	}
	return b.count(nil, err)
}

func backUp(b *busyClient, _ int) error {
	stream, err := b.Snapshot(b.ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	for err == nil {
		err = b.count(io.CopyN(io.Discard, stream, 1<<20))
	}
	if err == io.EOF {
		return nil
	}
	return err
}
