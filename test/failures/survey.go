package failures

import (
	"context"
	"errors"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// compactedRevision precedes every fixture.
const compactedRevision = 2

// queueKey is the fact that a lock or an election has a key besides the fixture's.
const queueKey = "queue key"

// survey returns the facts about each caller's data, in words that are the same on every server.
func (t *trial) survey() [][]string {
	t.connectAdmin() // the old connection may be waiting to redial a restarted member
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	facts := make([][]string, len(t.callers))
	note := func(fact string, owns func(*caller) bool) bool {
		i := slices.IndexFunc(t.callers, owns)
		if i >= 0 {
			facts[i] = append(facts[i], fact)
		}
		return i >= 0
	}
	t.surveyKeys(ctx, note)
	t.surveyLeases(ctx, note)
	t.surveyUsers(ctx, note)
	t.surveyMembers(ctx, note)
	return facts
}

// noteFunc adds a fact to the caller that owns it, and reports whether there is one.
type noteFunc func(fact string, owns func(*caller) bool) bool

// named matches the owner of a key, a user or a role.
func named(name string) func(*caller) bool {
	return func(c *caller) bool { return strings.HasPrefix(name+"/", c.queue+"/") }
}

func (t *trial) surveyKeys(ctx context.Context, note noteFunc) {
	keys, err := t.admin.Get(ctx, "call", clientv3.WithPrefix())
	t.Must("list the keys", err)
	for _, kv := range keys.Kvs {
		if key := string(kv.Key); kv.Lease != 0 && !strings.HasSuffix(key, "/holder") {
			note(queueKey, named(key))
		} else { // the trial itself changes the keys of established calls
			note(string(kv.Value)+" value", func(c *caller) bool { return c.key == key && c.start != established })
		}
	}
	if _, err = t.admin.Get(ctx, "any", clientv3.WithRev(compactedRevision-1)); errors.Is(err, rpctypes.ErrCompacted) {
		note("compaction", func(c *caller) bool { return c.name == "KV.Compact" })
	} else {
		t.Must("read the history", err)
	}
}

func (t *trial) surveyLeases(ctx context.Context, note noteFunc) {
	list, err := t.admin.Leases(ctx)
	t.Must("list the leases", err)
	for _, listed := range list.Leases {
		if note("lease", func(c *caller) bool { return c.lease == listed.ID }) {
			continue
		}
		lease, err := t.admin.TimeToLive(ctx, listed.ID)
		t.Must("read a lease", err)
		note("new lease", func(c *caller) bool { return c.ttl == lease.GrantedTTL })
	}
}

func (t *trial) surveyUsers(ctx context.Context, note noteFunc) {
	users, err := t.admin.UserList(ctx)
	t.Must("list the users", err)
	for _, name := range users.Users {
		user, err := t.admin.UserGet(ctx, name)
		t.Must("read a user", err)
		note("user", named(name))
		for range user.Roles {
			note("grant", named(name))
		}
	}
	roles, err := t.admin.RoleList(ctx)
	t.Must("list the roles", err)
	for _, name := range roles.Roles {
		role, err := t.admin.RoleGet(ctx, name)
		t.Must("read a role", err)
		note("role", named(name))
		for range role.Perm {
			note("permission", named(name))
		}
	}
}

func (t *trial) surveyMembers(ctx context.Context, note noteFunc) {
	list, err := t.admin.MemberList(ctx)
	t.Must("list the members", err)
	for _, m := range list.Members {
		note("learner", func(c *caller) bool { return c.oldURL == m.PeerURLs[0] && m.IsLearner })
		note("new learner", func(c *caller) bool { return c.newURL == m.PeerURLs[0] })
	}
}

// changes lists the facts that were added and removed, such as "+new value -old value".
func changes(before, after []string) string {
	count := map[string]int{}
	for _, fact := range before {
		count[fact]--
	}
	for _, fact := range after {
		count[fact]++
	}
	var list []string
	for fact, n := range count {
		if n > 0 {
			list = append(list, "+"+fact)
		} else if n < 0 {
			list = append(list, "-"+fact)
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}
