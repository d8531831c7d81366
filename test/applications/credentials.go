package applications

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
)

const (
	user         = "app" // of all applications
	password     = "secret"
	cheapestHash = "4" // bcrypt cost
)

func (t *trial) bootWithPasswords(bcryptCost string) {
	t.password = password
	t.Set("bcrypt-cost", bcryptCost, 1, 2, 3)
	t.boot()
	t.addUsers()
	t.enableAuth()
}

// addUsers creates root and the applications' user, each with a role of the same name.
func (t *trial) addUsers() {
	t.RootPassword = password
	for _, name := range []string{"root", user} {
		t.Retry("add the user "+name, 1, func(ctx context.Context, c *clientv3.Client) error {
			if _, err := c.UserAdd(ctx, name, password); err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
				return err
			}
			if _, err := c.RoleAdd(ctx, name); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
				return err
			}
			if _, err := c.RoleGrantPermission(ctx, name, "a", "z", clientv3.PermissionType(clientv3.PermReadWrite)); err != nil {
				return err
			}
			_, err := c.UserGrantRole(ctx, name, name)
			return err
		})
	}
}

func (t *trial) enableAuth() {
	t.Retry("auth enable", 1, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.AuthEnable(ctx)
		return err
	})
	t.Await(1, 2, 3)
}

// bootWithCertificates starts a cluster with mutual TLS, and writes the applications' certificate, key and CA.
func (t *trial) bootWithCertificates() {
	const step = "issue the applications' certificate"
	t.BootWithTLS(1, 2, 3)
	_, err := t.CA.IssueClient(user)
	t.Must(step, err)
	t.tls, t.certificates = t.CA.Client(user), t.Dir
	pair, err := t.tls.GetClientCertificate(nil)
	t.Must(step, err)
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	t.Must(step, err)
	for name, block := range map[string]*pem.Block{
		"app.crt": {Type: "CERTIFICATE", Bytes: pair.Certificate[0]},
		"app.key": {Type: "PRIVATE KEY", Bytes: key},
	} {
		t.Must(step, os.WriteFile(filepath.Join(t.Dir, name), pem.EncodeToMemory(block), 0o600))
	}
	t.Shell("cp n1/%s ca.crt", testca.TrustedCAs)
}
