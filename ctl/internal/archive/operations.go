package archive

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Operations lists the values of Change.Operation.
var Operations = []string{
	"put", "delete", "txn", "compact", "lease-grant", "lease-revoke", "lease-expire", "login", "auth-enable", "auth-disable",
	"user-add", "user-delete", "user-password", "user-grant", "user-revoke", "role-add", "role-delete", "role-grant", "role-revoke",
	"member-add", "member-remove", "member-update", "alarm-raise", "alarm-disarm",
}

// tables holds the parts of the state in which a successful command may change nothing.
type tables struct {
	auth    *auth.View
	alarms  []state.Alarm
	members []state.Member
}

func tablesOf(s *state.State) tables { return tables{s.Auth(), s.Alarms(), s.Members()} }

// describe sets the operation and detail of a successful command, and reports whether the command belongs in the audit
// log. It copies single fields, never a whole body, so that no secret can reach the log.
func (c *Change) describe(body state.Body, before, after tables) bool {
	switch b := body.(type) {
	case *mvcc.PutRequest:
		c.Operation = "put"
	case *mvcc.DeleteRangeRequest:
		c.Operation = "delete"
		return c.KeyCount() > 0
	case *mvcc.TxnRequest:
		c.Operation = "txn"
		return c.KeyCount() > 0
	case *state.CompactRequest:
		c.Operation, c.Detail = "compact", fmt.Sprintf("revision %d", b.Revision)
	case *state.LeaseGrantRequest:
		c.Operation, c.Detail = "lease-grant", fmt.Sprintf("lease %x, TTL %d s", b.ID, b.TTL)
	case *state.LeaseRevokeRequest:
		c.Operation, c.Detail = "lease-revoke", fmt.Sprintf("lease %x", b.ID)
		if b.Expired {
			c.Operation = "lease-expire"
		}
	case *state.LoginRequest:
		c.Operation, c.User = "login", b.User
	case *state.AlarmRequest:
		c.Operation, c.Detail = "alarm-disarm", fmt.Sprintf("%v, member %x", b.Kind, b.Member)
		if b.Activate {
			c.Operation = "alarm-raise"
		}
		return !slices.Equal(before.alarms, after.alarms)
	case auth.Change:
		c.Operation, c.Detail = describeAuth(b)
		return before.auth.Revision() != after.auth.Revision() || before.auth.Enabled() != after.auth.Enabled()
	}
	return c.Operation != "" // lease checkpoints and members' announcements are bookkeeping
}

func describeAuth(change auth.Change) (operation, detail string) {
	switch c := change.(type) {
	case *auth.Enable:
		return "auth-enable", ""
	case *auth.Disable:
		return "auth-disable", ""
	case *auth.UserAdd:
		return "user-add", fmt.Sprintf("user %q", c.Name)
	case *auth.UserDelete:
		return "user-delete", fmt.Sprintf("user %q", c.Name)
	case *auth.UserPassword:
		return "user-password", fmt.Sprintf("user %q", c.Name)
	case *auth.UserGrant:
		return "user-grant", fmt.Sprintf("user %q, role %q", c.User, c.Role)
	case *auth.UserRevoke:
		return "user-revoke", fmt.Sprintf("user %q, role %q", c.User, c.Role)
	case *auth.RoleAdd:
		return "role-add", fmt.Sprintf("role %q", c.Name)
	case *auth.RoleDelete:
		return "role-delete", fmt.Sprintf("role %q", c.Name)
	case *auth.RoleGrant:
		access := map[auth.Access]string{auth.Read: "read", auth.Write: "write", auth.ReadWrite: "readwrite"}[c.Permission.Access]
		return "role-grant", fmt.Sprintf("role %q, %s %s", c.Role, access, rangeText(c.Permission.Key, c.Permission.End))
	case *auth.RoleRevoke:
		return "role-revoke", fmt.Sprintf("role %q, %s", c.Role, rangeText(c.Key, c.End))
	}
	return fmt.Sprintf("%T", change), ""
}

func rangeText(key, end []byte) string {
	if len(end) == 0 {
		return fmt.Sprintf("%q", key)
	}
	return fmt.Sprintf("[%q, %q)", key, end)
}

var urlCredentials = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`://[^/]*@`) })

// withoutCredentials masks the user and password in peer URLs. A configuration stores the URLs joined by commas, so a
// password with a comma spans two elements.
func withoutCredentials(urls []string) []string {
	return strings.Split(urlCredentials().ReplaceAllString(strings.Join(urls, ","), "://xxxxx@"), ",")
}

// memberChanges compares two member lists. A configuration entry doesn't record its user.
func memberChanges(before, after []state.Member) (list []Change) {
	add := func(operation string, m state.Member) {
		role := "member"
		if m.Learner {
			role = "learner"
		}
		list = append(list, Change{Operation: operation, Detail: fmt.Sprintf("%s %x at %q", role, m.ID, withoutCredentials(m.PeerURLs))})
	}
	find := func(members []state.Member, id uint64) int {
		return slices.IndexFunc(members, func(m state.Member) bool { return m.ID == id })
	}
	for _, m := range before {
		if find(after, m.ID) < 0 {
			add("member-remove", m)
		}
	}
	for _, m := range after {
		if i := find(before, m.ID); i < 0 {
			add("member-add", m)
		} else if before[i].Learner != m.Learner || !slices.Equal(before[i].PeerURLs, m.PeerURLs) {
			add("member-update", m)
		}
	}
	return list
}
