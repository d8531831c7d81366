package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestServices(t *testing.T) {
	endpoint, client := startMember(t, manyOps)
	s, ctx := startConsole(t, false, endpoint), t.Context()
	var leases []clientv3.LeaseID
	for range 3 {
		granted, err := client.Grant(ctx, 3600)
		must(t, err)
		leases = append(leases, granted.ID)
	}
	slices.Sort(leases)
	// The holder has the highest lease ID, so the order of the keys is not the order of the queue.
	holder, err := concurrency.NewSession(client, concurrency.WithLease(leases[2]))
	must(t, err)
	defer holder.Orphan()
	must(t, concurrency.NewMutex(holder, "jobs/nightly").Lock(ctx))
	must(t, concurrency.NewElection(holder, "primary").Campaign(ctx, "a"))
	ok(t)(client.Put(ctx, fmt.Sprintf("jobs/nightly/%x", leases[0]), "", clientv3.WithLease(leases[0])))
	ok(t)(client.Put(ctx, "locks/python", "p", clientv3.WithLease(leases[1])))
	for _, service := range []string{"blocks/web", "services/door-lock/1", "services/lock/1", "services/locks/1", "smart.lock", "mutex/1"} {
		ok(t)(client.Put(ctx, service, "10.0.0.1", clientv3.WithLease(leases[1])))
	}
	describe := func(prefix string) (texts []string) {
		for _, l := range ask[serviceView](t, s, "services", fields{"key": prefix}).Locks {
			text := l.Kind + " " + string(l.Name)
			for _, k := range l.Queue {
				text += fmt.Sprint(" ", slices.IndexFunc(leases, func(id clientv3.LeaseID) bool { return leaseText(int64(id)) == k.Lease }))
			}
			texts = append(texts, text)
		}
		return texts
	}
	want := []string{"lock jobs/nightly/ 2 0", "key locks/python 1", "election primary/ 2"}
	if got := describe(""); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	// A view that holds only the waiter must not present it as the holder.
	if got := describe(fmt.Sprintf("jobs/nightly/%x", leases[0])); !slices.Equal(got, want[:1]) {
		t.Errorf("got %q, want %q", got, want[:1])
	}

	// The page names the locks that it has seen, which the leases may no longer lead to.
	named := ask[serviceView](t, s, "services", fields{"key": "absent", "locks": []string{"free/", "primary/"}})
	if len(named.Locks) != 2 || named.Locks[0].Count != 0 || named.Locks[1].Count != 1 || len(named.Leases) != 1 {
		t.Errorf("named locks: %+v", named)
	}

	// A foreign key with a value doesn't make a lock an election.
	put(t, client, "jobs/nightly/schedule", "03:00")
	if got := describe("jobs/"); len(got) != 1 || !strings.HasPrefix(got[0], "lock ") {
		t.Errorf("got %q, want a lock", got)
	}

	// The keys of one lease exceed the limit of a response.
	for batch := range 2 {
		var puts []clientv3.Op
		for i := range 600 {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("many/", batch, i, strings.Repeat("k", 1000)), "", clientv3.WithLease(leases[1])))
		}
		ok(t)(client.Txn(ctx).Then(puts...).Commit())
	}
	view := ask[serviceView](t, s, "services", nil)
	if len(view.Leases) != 3 || !view.Leases[1].More || view.Leases[1].Granted != 3600 || view.Leases[1].Remaining <= 0 || len(view.Notes) != 1 {
		t.Errorf("%d leases, notes %q, the large lease %+v", len(view.Leases), view.Notes, view.Leases[1])
	}
}

func TestShellLockIsALock(t *testing.T) {
	endpoint, client := startMember(t, manyOps)
	s, ctx := startConsole(t, false, endpoint), t.Context()
	granted, err := client.Grant(ctx, 3600)
	must(t, err)
	const value = `holdfast-lock {"host":"a\u001b","pid":7,"started":"2026-01-02T03:04:05Z"}`
	// After --hold-for, the key's name is not that of its lease.
	for _, k := range []string{"jobs/held/1f", fmt.Sprintf("jobs/running/%x", granted.ID)} {
		ok(t)(client.Put(ctx, k, value, clientv3.WithLease(granted.ID)))
	}
	const owner = `process 7 on "a\x1b", started 2026-01-02T03:04:05Z`
	for _, prefix := range []string{"", "jobs/"} {
		var got []string
		for _, l := range ask[serviceView](t, s, "services", fields{"key": prefix}).Locks {
			got = append(got, fmt.Sprintf("%s %s %s", l.Kind, string(l.Name), l.Queue[0].Owner))
		}
		if want := []string{"lock jobs/held/ " + owner, "lock jobs/running/ " + owner}; !slices.Equal(got, want) {
			t.Errorf("prefix %q: got %q, want %q", prefix, got, want)
		}
	}
}

func TestLeasesWithKeysComeFirst(t *testing.T) {
	endpoint, client := startMember(t, manyOps)
	s, ctx := startConsole(t, false, endpoint), t.Context()
	granted := int64(0)
	for i, total := range []int64{3, leasesMax + 1, leasesReadMax + 1} {
		var ids []int64
		for ; granted < total; granted++ {
			ids = append(ids, granted+1)
		}
		must(t, inParallel(ids, func(id int64) error {
			_, err := clientv3.RetryLeaseClient(client).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 3600})
			return err
		}))
		ok(t)(client.Put(ctx, fmt.Sprint("services/", i), "", clientv3.WithLease(clientv3.LeaseID(total))))
		leases := ask[serviceView](t, s, "services", nil).Leases
		if want := min(int(total), leasesMax); len(leases) != want {
			t.Fatalf("%d of %d leases are shown, want %d", len(leases), total, want)
		}
		for n, l := range leases {
			if got, want := len(l.Keys) > 0, n <= i; got != want {
				t.Errorf("of %d leases, number %d has keys: %v, want %v", total, n, got, want)
			}
		}
	}
}

// A member without a quorum can't know that there is no lease.
func TestServicesWithoutQuorum(t *testing.T) {
	members := servertest.Start(t, 2)
	s := startConsole(t, false, members.Endpoints(0)[0])
	ask[serviceView](t, s, "services", fields{})
	members.Kill(1)
	s.cluster.flags.Timeout = time.Second
	wantFailure(t, s, "services", fields{}, kindUnavailable, "list of leases needs a quorum")
}
