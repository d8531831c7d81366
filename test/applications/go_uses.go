package applications

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func createdAt(key string, revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(key), "=", revision)
}

func (a *goApplication) commit(conditions []clientv3.Cmp, ops ...clientv3.Op) bool {
	return a.do(clientv3.OpTxn(conditions, ops, nil)).Txn().Succeeded
}

// create writes a key once, together with more operations.
func (a *goApplication) create(key string, lease clientv3.LeaseID, more ...clientv3.Op) {
	a.commit([]clientv3.Cmp{createdAt(key, 0)}, append(more, clientv3.OpPut(key, a.id, clientv3.WithLease(lease)))...)
	a.report("wrote", key)
}

// watch opens one watch, and reports its responses in the background.
func (a *goApplication) watch(from int64) {
	a.report("watching", from)
	responses := a.client.Watch(a.ctx, a.key, clientv3.WithPrefix(), clientv3.WithRev(from))
	go func() {
		for r := range responses {
			a.must("watch", r.Err())
			words := []any{"saw", r.Header.Revision}
			for _, e := range r.Events {
				words = append(words, fmt.Sprintf("%d=%s", e.Kv.ModRevision, e.Kv.Value))
			}
			a.report(words...)
		}
		a.exit("stopped watch: closed without an error")
	}()
}

// session returns a new lease that the library keeps alive.
func (a *goApplication) session() *concurrency.Session {
	lease, err := repeat(a.ctx, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) { return a.client.Grant(ctx, leaseTTL) })
	a.must("grant", err)
	a.report("lease", int64(lease.ID))
	session, err := concurrency.NewSession(a.client, concurrency.WithLease(lease.ID))
	a.must("session", err)
	return session
}

func (a *goApplication) configure() {
	a.watch(1)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		select {
		case <-a.put:
			_, err := a.client.Put(a.ctx, "once/"+a.id, "")
			a.must("put", err)
			a.report("wrote", "once/"+a.id)
		case <-a.finish:
		case <-a.ctx.Done():
		}
	}()
	a.rounds(func(name string) { a.create("config-history/"+name, clientv3.NoLease, clientv3.OpPut(a.key, name)) })
	<-sent
}

func (a *goApplication) reload() {
	a.watch(a.do(clientv3.OpGet(a.key)).Get().Header.Revision + 1)
	a.report("ready")
}

// register returns at the first renewal after the event.
func (a *goApplication) register() {
	lease := a.session().Lease()
	renewals, err := a.client.KeepAlive(a.ctx, lease)
	a.must("keep-alive", err)
	a.watch(1)
	a.create(a.key+a.id, lease)
	a.report("ready")
	for range renewals {
		if closed(a.finish) {
			return
		}
	}
	a.exit("lost the lease")
}

func (a *goApplication) takeTurns() {
	a.rounds(func(string) {
		session := a.session()
		defer session.Orphan()
		var release func(context.Context) error
		if a.use == lock {
			m := concurrency.NewMutex(session, a.key)
			a.must("acquire", m.Lock(session.Ctx()))
			a.hold(m.Key())
			release = m.Unlock
		} else {
			e := concurrency.NewElection(session, a.key)
			a.must("acquire", e.Campaign(session.Ctx(), a.id))
			a.hold(e.Key())
			key, revision := e.Key(), e.Rev() // Resign forgets the key even if the request fails
			release = func(ctx context.Context) error {
				return concurrency.ResumeElection(session, a.key, key, revision).Resign(ctx)
			}
		}
		_, err := repeat(a.ctx, func(ctx context.Context) (any, error) { return nil, release(ctx) })
		a.must("release", err)
	})
}

// hold makes fenced writes: two in a busy application, and otherwise until the event is over.
func (a *goApplication) hold(key string) {
	own := a.do(clientv3.OpGet(key)).Get()
	a.report("acquired", own.Header.Revision)
	if len(own.Kvs) == 0 {
		a.exit("lost the key")
	}
	token := own.Kvs[0].CreateRevision
	write := func(string) {
		if !a.commit([]clientv3.Cmp{createdAt(key, token)}, clientv3.OpPut("fenced/"+a.key, fmt.Sprint(token))) {
			a.exit("lost the key")
		}
	}
	write("")
	if a.role == busy {
		time.Sleep(workInterval / 2)
		write("")
	} else {
		a.rounds(write)
	}
}

// work adds tasks, and competes for the tasks of all workers.
func (a *goApplication) work() {
	lease := a.session().Lease()
	a.rounds(func(name string) {
		a.runTask(lease)
		a.commit([]clientv3.Cmp{createdAt(a.key+name, 0), createdAt("results/"+name, 0)}, clientv3.OpPut(a.key+name, ""))
		a.report("wrote", a.key+name)
	})
	for a.runTask(lease) > 0 {
		time.Sleep(pollInterval)
	}
}

// runTask tries to claim and complete a random task, and returns the number of pending tasks.
func (a *goApplication) runTask(lease clientv3.LeaseID) int {
	pending := a.do(clientv3.OpGet(a.key, clientv3.WithPrefix())).Get().Kvs
	if len(pending) > 0 {
		kv := pending[rand.IntN(len(pending))]
		name := strings.TrimPrefix(string(kv.Key), a.key)
		task, claim := a.key+name, "claims/"+name
		a.commit([]clientv3.Cmp{createdAt(claim, 0), createdAt(task, kv.CreateRevision)}, clientv3.OpPut(claim, a.id, clientv3.WithLease(lease)))
		a.commit([]clientv3.Cmp{clientv3.Compare(clientv3.Value(claim), "=", a.id)},
			clientv3.OpPut("results/"+name, a.id), clientv3.OpDelete(claim), clientv3.OpDelete(task))
	}
	return len(pending)
}
