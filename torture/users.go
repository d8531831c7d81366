package torture

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
)

// The users of a secure cluster. One logs in with a password, one with its certificate alone; both may read and write
// the writers' keys, and nothing else.
const (
	administrator   = "root"
	passwordUser    = "wanda"
	certificateUser = "carl"
	writersRole     = "writers"
	spareRole       = "spare" // granted and taken back, which makes all tokens void
)

// secureArgs are flags of a member that shows certificates and demands them. Passwords are hashed cheaply: each watch
// logs in, and bcrypt is not what is tested.
func secureArgs(c Config) []string {
	if !c.Secure {
		return nil
	}
	return append(testca.Args(), "--bcrypt-cost=4")
}

// password of each user that has one.
const password = "correct horse"

// unnamedClient is a common name that belongs to no user. Clients that log in with a password show it, since members
// demand a certificate of every client.
const unnamedClient = "machine"

// createUsers creates the users with their roles and turns auth on.
func createUsers(ctx context.Context, c *clientv3.Client) error {
	steps := []func() error{
		func() (err error) { _, err = c.UserAdd(ctx, administrator, password); return },
		func() (err error) { _, err = c.UserAdd(ctx, passwordUser, password); return },
		func() (err error) {
			_, err = c.UserAddWithOptions(ctx, certificateUser, "", &clientv3.UserAddOptions{NoPassword: true})
			return
		},
		func() (err error) { _, err = c.RoleAdd(ctx, administrator); return },
		func() (err error) { _, err = c.RoleAdd(ctx, writersRole); return },
		func() (err error) { _, err = c.RoleAdd(ctx, spareRole); return },
		func() (err error) {
			_, err = c.RoleGrantPermission(ctx, writersRole, prefix, clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermReadWrite))
			return
		},
		func() (err error) { _, err = c.UserGrantRole(ctx, administrator, administrator); return },
		func() (err error) { _, err = c.UserGrantRole(ctx, passwordUser, writersRole); return },
		func() (err error) { _, err = c.UserGrantRole(ctx, certificateUser, writersRole); return },
		func() (err error) { _, err = c.AuthEnable(ctx); return },
	}
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("torture: creating users, step %d: %w", i+1, err)
		}
	}
	return nil
}
