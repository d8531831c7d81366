package compat

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// description writes down what a member holds.
type description struct {
	t      *testing.T
	client *clientv3.Client
	lines  strings.Builder
}

// describe lists a member's data after fill, one item a line.
func describe(t *testing.T, endpoint string) string {
	t.Helper()
	d := &description{t: t, client: connect(t, endpoint, "root", passwords["root"])}
	oldest, newest := d.revisions()
	d.hashes(endpoint, oldest, newest)
	d.keys(newest)
	d.history(oldest, newest)
	d.leases()
	d.users()
	d.permissions(endpoint)
	d.cluster()
	return d.lines.String()
}

func (d *description) printf(format string, values ...any) {
	fmt.Fprintf(&d.lines, format+"\n", values...)
}

func (d *description) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// revisions are the oldest that can be read and the newest.
func (d *description) revisions() (oldest, newest int64) {
	d.t.Helper()
	r, err := d.client.Get(d.t.Context(), "nothing")
	d.must(err)
	watch := d.client.Watch(d.t.Context(), "nothing", clientv3.WithRev(1))
	answer := <-watch
	d.printf("revision %d, compacted at %d", r.Header.Revision, answer.CompactRevision)
	_, err = d.client.Get(d.t.Context(), "keys/00", clientv3.WithRev(answer.CompactRevision-1))
	d.printf("read below the compaction: %v", err)
	return answer.CompactRevision, r.Header.Revision
}

func (d *description) hashes(endpoint string, oldest, newest int64) {
	d.t.Helper()
	for revision := oldest; revision <= newest; revision++ {
		h, err := d.client.HashKV(d.t.Context(), endpoint, revision)
		d.must(err)
		d.printf("hash at revision %d: %08x", revision, h.Hash)
	}
}

func (d *description) keys(revision int64) {
	d.t.Helper()
	r, err := d.client.Get(d.t.Context(), "", clientv3.WithPrefix(), clientv3.WithRev(revision))
	d.must(err)
	for _, kv := range r.Kvs {
		d.printf("key %s", pair(kv))
	}
}

func pair(kv *mvccpb.KeyValue) string {
	return fmt.Sprintf("%q = %q, created %d, modified %d, version %d, lease %d", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
}

// history lists every event above the compaction, with the value before it.
func (d *description) history(oldest, newest int64) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), poll.Limit)
	defer cancel()
	watch := d.client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(oldest+1), clientv3.WithPrevKV())
	for seen := oldest; seen < newest; {
		answer, open := <-watch
		if !open || answer.Err() != nil {
			d.t.Fatalf("watch from %d ended at %d: %v", oldest+1, seen, answer.Err())
		}
		for _, event := range answer.Events {
			seen = event.Kv.ModRevision
			before := "nothing"
			if event.PrevKv != nil {
				before = fmt.Sprintf("%q", event.PrevKv.Value)
			}
			d.printf("event %v %s; before it: %s", event.Type, pair(event.Kv), before)
		}
	}
}

func (d *description) leases() {
	d.t.Helper()
	r, err := d.client.Leases(d.t.Context())
	d.must(err)
	slices.SortFunc(r.Leases, func(a, b clientv3.LeaseStatus) int { return int(a.ID - b.ID) })
	for _, l := range r.Leases {
		ttl, err := d.client.TimeToLive(d.t.Context(), l.ID, clientv3.WithAttachedKeys())
		d.must(err)
		if ttl.TTL <= ttl.GrantedTTL/2 || ttl.TTL > ttl.GrantedTTL+60 { // a new leader adds a little
			d.t.Errorf("lease %d has %d seconds left of %d", l.ID, ttl.TTL, ttl.GrantedTTL)
		}
		d.printf("lease %d of %d s on %q", l.ID, ttl.GrantedTTL, ttl.Keys)
	}
}

func (d *description) users() {
	d.t.Helper()
	ctx := d.t.Context()
	status, err := d.client.AuthStatus(ctx)
	d.must(err)
	d.printf("authentication %t, revision %d", status.Enabled, status.AuthRevision)
	users, err := d.client.UserList(ctx)
	d.must(err)
	for _, name := range users.Users {
		user, err := d.client.UserGet(ctx, name)
		d.must(err)
		d.printf("user %s has roles %q", name, user.Roles)
	}
	roles, err := d.client.RoleList(ctx)
	d.must(err)
	for _, name := range roles.Roles {
		role, err := d.client.RoleGet(ctx, name)
		d.must(err)
		for _, p := range role.Perm {
			d.printf("role %s may %v [%q, %q)", name, p.PermType, p.Key, p.RangeEnd)
		}
	}
}

// permissions are tried: passwords are stored as hashes, which nobody can list.
func (d *description) permissions(endpoint string) {
	d.t.Helper()
	for _, name := range []string{"alice", "bob"} {
		c := connect(d.t, endpoint, name, passwords[name])
		for _, key := range []string{"keys/01", "txn/a"} {
			_, err := c.Get(d.t.Context(), key)
			d.printf("%s reads %s: %v", name, key, err)
		}
	}
	_, err := d.client.Authenticate(d.t.Context(), "alice", "wrong")
	d.printf("wrong password: %v", err)
}

func (d *description) cluster() {
	d.t.Helper()
	members, err := d.client.MemberList(d.t.Context())
	d.must(err)
	d.printf("cluster %x", members.Header.ClusterId)
	for _, m := range members.Members {
		d.printf("member %x %s at %q, learner %t", m.ID, m.Name, m.PeerURLs, m.IsLearner)
	}
	alarms, err := d.client.AlarmList(d.t.Context())
	d.must(err)
	for _, a := range alarms.Alarms {
		d.printf("alarm %v of %x", a.Alarm, a.MemberID)
	}
	_, err = d.client.Put(d.t.Context(), "a", "b")
	d.printf("write under the alarm: %v", err)
}
