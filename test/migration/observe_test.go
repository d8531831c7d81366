package migration

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// facts lists the data that clients can read from a cluster.
type facts []string

func (f *facts) add(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

func (c *cluster) observe() facts { return c.observeMember(c.Members[0]) }

// expect fails the test unless every member serves want.
func (c *cluster) expect(stage string, want facts) {
	c.t.Helper()
	for _, m := range c.Members {
		got := c.observeMember(m)
		if slices.Equal(got, want) {
			continue
		}
		without := func(a, b facts) string {
			a = slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) })
			return strings.Join(a[:min(len(a), 10)], "\n")
		}
		c.t.Fatalf("%s: %s lacks\n%s\nand has instead\n%s", stage, m.Name, without(want, got), without(got, want))
	}
	c.t.Logf("%s: %d facts agree", stage, len(want))
}

// expectRestored is expect for a restore by Holdfast, which keeps only the last revision's keys, at a higher revision.
func (c *cluster) expectRestored(source facts) {
	c.t.Helper()
	var oldest, last int64
	revisions := source[slices.IndexFunc(source, func(fact string) bool { return strings.HasPrefix(fact, "revisions ") })]
	must(fmt.Sscanf(revisions, "revisions %d to %d", &oldest, &last))(c.t)
	client := c.root(c.Members[0])
	defer client.Close()
	raised := must(client.Get(patient(c.t), "any"))(c.t).Header.Revision
	if raised <= last {
		c.t.Fatalf("the restore at revision %d continues at %d", last, raised)
	}
	var want facts
	for _, fact := range source {
		key, current := strings.CutPrefix(fact, fmt.Sprintf("at %d: ", last))
		switch word, _, _ := strings.Cut(fact, " "); {
		case current:
			want.add("at %d: %s", raised, key)
		case word == "revisions":
			want.add("revisions %d to %[1]d", raised)
		case word != "at" && word != "PUT" && word != "DELETE":
			want = append(want, fact)
		}
	}
	c.expect("restored with etcdutl", want)
}

func (c *cluster) observeMember(m *proc.Member) (f facts) {
	c.t.Helper()
	t, ctx, client := c.t, patient(c.t), c.root(m)
	defer client.Close()
	c.observeHistory(client, &f)
	f.add("%d members", len(must(client.MemberList(ctx))(t).Members))
	var unordered facts
	for _, l := range must(client.Leases(ctx))(t).Leases {
		lease := must(client.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys()))(t)
		slices.SortFunc(lease.Keys, slices.Compare)
		unordered.add("lease %x: TTL %d, expired %t, keys %q", l.ID, lease.GrantedTTL, lease.TTL <= 0, lease.Keys)
	}
	alarms := must(client.AlarmList(ctx))(t).Alarms
	for _, a := range alarms {
		unordered.add("alarm %v", a.Alarm)
	}
	for _, role := range must(client.RoleList(ctx))(t).Roles {
		unordered.add("role %s", role)
		if role == legacy || role == "root" { // the import changes legacy, and only later versions list a range for root
			continue
		}
		for _, p := range must(client.RoleGet(ctx, role))(t).Perm {
			unordered.add("role %s: %v from %q to %q", role, p.PermType, p.Key, p.RangeEnd)
		}
	}
	for _, user := range must(client.UserList(ctx))(t).Users {
		unordered.add("user %s: roles %q", user, must(client.UserGet(ctx, user))(t).Roles)
		c.observeAccess(m, user, len(alarms) == 0, &unordered) // during an alarm, etcd 3.4.23 lets every user delete
	}
	slices.Sort(unordered)
	return append(f, unordered...)
}

// observeHistory reads every retained revision, and all events after the oldest.
func (c *cluster) observeHistory(client *clientv3.Client, f *facts) {
	t, ctx := c.t, patient(c.t)
	last := must(client.Get(ctx, "any"))(t).Header.Revision
	oldest := last + 1
	for ; oldest > 1; oldest-- {
		all, err := client.Get(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithRev(oldest-1))
		if errors.Is(err, rpctypes.ErrCompacted) {
			break
		}
		for _, kv := range must(all, err)(t).Kvs {
			f.add("at %d: %s", oldest-1, describe(kv))
		}
	}
	f.add("revisions %d to %d", oldest, last)
	events := client.Watch(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithRev(oldest+1), clientv3.WithPrevKV())
	for seen := oldest; seen < last; {
		response := <-events
		check(t, errors.Join(response.Err(), ctx.Err()))
		for _, e := range response.Events {
			f.add("%v %s after %s", e.Type, describe(e.Kv), describe(e.PrevKv))
			seen = e.Kv.ModRevision
		}
	}
}

func describe(kv *mvccpb.KeyValue) string {
	return fmt.Sprintf("%q create %d mod %d version %d lease %x value %08x", kv.GetKey(), kv.GetCreateRevision(), kv.GetModRevision(),
		kv.GetVersion(), kv.GetLease(), crc32.ChecksumIEEE(kv.GetValue()))
}

// observeAccess logs in, and tries reads and writes that change nothing.
func (c *cluster) observeAccess(m *proc.Member, user string, writes bool, f *facts) {
	ctx := patient(c.t)
	client, err := c.connect(m, user)
	f.add("user %s: can log in: %t", user, err == nil)
	if err != nil {
		return
	}
	defer client.Close()
	for _, prefix := range prefixes {
		for _, op := range []clientv3.Op{clientv3.OpGet(prefix, clientv3.WithPrefix()), clientv3.OpGet(prefix + "probe"), clientv3.OpDelete(prefix + "probe")} {
			if op.IsGet() || writes {
				_, err := client.Do(ctx, op)
				f.add("user %s: read %t from %q to %q: %v", user, op.IsGet(), op.KeyBytes(), op.RangeBytes(), err)
			}
		}
	}
}
