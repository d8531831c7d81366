package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// facts is the state of a fenced cluster, as far as a migration must preserve it.
type facts struct {
	Revision int64  `json:"revision"`
	Hash     uint32 `json:"hash_kv"`
	// KeysSHA256 covers the current keys without their history. If set, it is compared in place of Hash.
	KeysSHA256 string `json:"keys_sha256,omitempty"`
	// PageEnds divide those keys into pages; see keysDigest.
	PageEnds [][]byte `json:"page_ends,omitempty"`
	// Leases, Users and Roles map each ID or name to a description. Names are quoted, because they may not be UTF-8.
	Leases map[string]string `json:"leases"`
	Users  map[string]string `json:"users"`
	Roles  map[string]string `json:"roles"`
	// AuthRevision counts changes of users and roles, including those of passwords, which no request can read. It is 0
	// for etcd 3.4, which has no AuthStatus. DatabaseHash, one member's hash of all its tables, then takes its place.
	AuthRevision uint64 `json:"auth_revision,omitempty"`
	AuthEnabled  bool   `json:"auth_enabled,omitempty"`
	DatabaseHash uint32 `json:"database_hash,omitempty"`
}

func newFacts(revision int64) *facts {
	return &facts{Revision: revision, Leases: map[string]string{}, Users: map[string]string{}, Roles: map[string]string{}}
}

// addLease omits the TTL, which can't change, and the keys, which the hash covers.
func (f *facts) addLease(id int64) { f.Leases[fmt.Sprintf("%016x", uint64(id))] = "" }

func (f *facts) addUser(name string, roles []string) {
	f.Users[fmt.Sprintf("%q", name)] = fmt.Sprintf("%q", slices.Sorted(slices.Values(roles)))
}

func (f *facts) addRole(name string, permissions []string) {
	if name == "root" { // may do everything, and only some versions list a range for it
		permissions = nil
	}
	f.Roles[fmt.Sprintf("%q", name)] = strings.Join(slices.Sorted(slices.Values(permissions)), ", ")
}

func permissionText(access int, key, end []byte) string {
	return fmt.Sprintf("%d %q %q", access, key, end)
}

// observe returns the facts of a fenced cluster, on which all members must agree. DatabaseHash is that of witness.
func (c *cluster) observe(witness *member) (*facts, error) {
	hash, err := c.commonHash()
	if err != nil {
		return nil, err
	}
	f, err := c.commonTables(witness, (*facts).readTables)
	if err != nil {
		return nil, err
	}
	f.Revision = hash.Header.Revision
	f.Hash = hash.Hash
	return f, nil
}

// commonTables calls read for every member, and returns the result of witness if all results agree.
func (c *cluster) commonTables(witness *member, read func(*facts, *member) error) (*facts, error) {
	tables := make([]*facts, len(c.members))
	errs := make([]error, len(c.members))
	var work sync.WaitGroup
	for i, m := range c.members {
		tables[i] = newFacts(0)
		work.Go(func() { errs[i] = read(tables[i], m) })
	}
	work.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	common := tables[slices.Index(c.members, witness)]
	for i, got := range tables {
		got.DatabaseHash = common.DatabaseHash // covers rows that are each member's own
		if differences := common.differences(got); len(differences) > 0 {
			return nil, cli.ExitWith(cli.ExitData, fmt.Errorf("member %s differs from member %s: %s", c.members[i].name, witness.name, listed(differences)))
		}
	}
	return common, nil
}

func (f *facts) readTables(m *member) error {
	if err := f.readLeases(m); err != nil {
		return err
	}
	return f.readAuth(m)
}

// readAuth reads the auth revision last, so that the revision reveals a change during the other reads.
func (f *facts) readAuth(m *member) error {
	for _, read := range []func(*member) error{f.readUsers, f.readRoles, f.readAuthStatus} {
		if err := read(m); err != nil {
			return err
		}
	}
	return nil
}

func (f *facts) readLeases(m *member) error {
	list, err := ask(m, m.Leases)
	if err != nil {
		return err
	}
	for _, l := range list.Leases {
		f.addLease(int64(l.ID))
	}
	return nil
}

func (f *facts) readUsers(m *member) error {
	list, err := ask(m, m.UserList)
	if err != nil {
		return err
	}
	for _, name := range list.Users {
		user, err := ask(m, func(ctx context.Context) (*clientv3.AuthUserGetResponse, error) { return m.UserGet(ctx, name) })
		if err != nil {
			return err
		}
		f.addUser(name, user.Roles)
	}
	return nil
}

func (f *facts) readRoles(m *member) error {
	list, err := ask(m, m.RoleList)
	if err != nil {
		return err
	}
	for _, name := range list.Roles {
		role, err := ask(m, func(ctx context.Context) (*clientv3.AuthRoleGetResponse, error) { return m.RoleGet(ctx, name) })
		if err != nil {
			return err
		}
		var permissions []string
		for _, p := range role.Perm {
			permissions = append(permissions, permissionText(int(p.PermType), p.Key, p.RangeEnd))
		}
		f.addRole(name, permissions)
	}
	return nil
}

func (f *facts) readAuthStatus(m *member) error {
	auth, err := ask(m, m.AuthStatus)
	if err == nil {
		f.AuthRevision = max(auth.AuthRevision, 1) // as in an import
		f.AuthEnabled = auth.Enabled
		return nil
	}
	if status.Code(err) != codes.Unimplemented {
		return err
	}
	database, err := askLong(m, func(ctx context.Context) (*pb.HashResponse, error) {
		return pb.NewMaintenanceClient(m.ActiveConnection()).Hash(ctx, &pb.HashRequest{})
	})
	f.DatabaseHash = database.GetHash()
	return err
}

// keysDigest reads all keys at a revision, and returns their SHA-256, which doesn't depend on pageEnds. Those ascending
// keys bound the requests, because etcd counts all keys in a request's range, whatever the limit.
func (m *member) keysDigest(revision int64, pageEnds [][]byte) (string, error) {
	digest := sha256.New()
	ends := slices.Concat(pageEnds, [][]byte{{0}}) // the last range has no end
	for from := "\x00"; len(ends) > 0; {
		page, err := askLong(m, func(ctx context.Context) (*clientv3.GetResponse, error) {
			return m.Get(ctx, from, clientv3.WithRange(string(ends[0])), clientv3.WithRev(revision), clientv3.WithLimit(keysPerPage))
		})
		if err != nil {
			return "", err
		}
		for _, kv := range page.Kvs {
			fmt.Fprintf(digest, "%q %d %d %d %d %x\n", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, sha256.Sum256(kv.Value))
			from = string(kv.Key) + "\x00"
		}
		if !page.More {
			from, ends = string(ends[0]), ends[1:]
		}
	}
	return hex.EncodeToString(digest.Sum(nil)), nil
}

// differences describes how got departs from f. The result is empty if the two agree.
func (f *facts) differences(got *facts) (lines []string) {
	switch {
	case got.Revision != f.Revision:
		lines = append(lines, fmt.Sprintf("the revision is %d instead of %d", got.Revision, f.Revision))
	case got.KeysSHA256 != f.KeysSHA256:
		lines = append(lines, "the keys differ")
	case f.KeysSHA256 == "" && got.Hash != f.Hash:
		lines = append(lines, fmt.Sprintf("the hash of the keys is %d instead of %d", got.Hash, f.Hash))
	}
	lines = slices.Concat(lines, compareRows("lease", f.Leases, got.Leases), compareRows("user", f.Users, got.Users), compareRows("role", f.Roles, got.Roles))
	if len(lines) > 0 {
		return lines
	}
	bothReport := f.AuthRevision != 0 && got.AuthRevision != 0
	switch {
	case bothReport && got.AuthEnabled != f.AuthEnabled:
		return []string{fmt.Sprintf("auth enabled is %t instead of %t", got.AuthEnabled, f.AuthEnabled)}
	case bothReport && got.AuthRevision != f.AuthRevision:
		return []string{fmt.Sprintf("the auth revision is %d instead of %d, as after a change of a password", got.AuthRevision, f.AuthRevision)}
	case f.DatabaseHash != 0 && got.DatabaseHash != f.DatabaseHash:
		return []string{"the hash of the database differs, as after a change of a password"}
	}
	return nil
}

func compareRows(noun string, want, got map[string]string) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if row, found := got[name]; !found {
			lines = append(lines, fmt.Sprintf("%s %s is missing", noun, name))
		} else if row != want[name] {
			lines = append(lines, fmt.Sprintf("%s %s has other rights", noun, name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if _, found := want[name]; !found {
			lines = append(lines, fmt.Sprintf("%s %s is new", noun, name))
		}
	}
	return lines
}

// listed joins the first differences for a message.
func listed(differences []string) string {
	const shown = 5
	if more := len(differences) - shown; more > 0 {
		return fmt.Sprintf("%s, and %d more", strings.Join(differences[:shown], ", "), more)
	}
	return strings.Join(differences, ", ")
}

func (f *facts) String() string {
	return fmt.Sprintf("revision %d, %s, %s, %s", f.Revision, cli.Plural(len(f.Leases), "lease"), cli.Plural(len(f.Users), "user"), cli.Plural(len(f.Roles), "role"))
}
