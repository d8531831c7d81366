package admin

import (
	"context"
	"errors"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// startWithUsers runs a member with the users root, who may do everything, and bob, who may do nothing.
func startWithUsers(t *testing.T) (address string) {
	t.Helper()
	address = servertest.Start(t, 1).Addr(0)
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	_, err1 := c.UserAdd(ctx, "root", "secret")
	_, err2 := c.UserGrantRole(ctx, "root", "root")
	_, err3 := c.UserAdd(ctx, "bob", "secret")
	_, err4 := c.AuthEnable(ctx)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	return address
}

// TestLogin: each command says that somebody has to log in, and does its work for a user.
func TestLogin(t *testing.T) {
	t.Setenv("HOLDFAST_ENDPOINTS", startWithUsers(t))
	file := t.TempDir() + "/backup.db"
	for _, command := range []string{"put a 1", "get a", "status", "export " + file, "del a", "watch a"} {
		args := strings.Fields(command)
		if _, err := holdfast(t, args...); err == nil || cli.ExitCode(err) != cli.ExitNo || !strings.Contains(err.Error(), "login required") {
			t.Errorf("%s: %v", command, err)
		}
		if _, err := holdfast(t, append(args, "--user", "root:wrong")...); err == nil || cli.ExitCode(err) != cli.ExitNo || !strings.Contains(err.Error(), "login failed") {
			t.Errorf("%s with a wrong password: %v", command, err)
		}
		if command == "watch a" {
			continue // it has no end
		}
		if out, err := holdfast(t, append(args, "--user", "root", "--password", "secret")...); err != nil {
			t.Errorf("%s as root: %s, %v", command, out, err)
		}
	}
	if _, err := holdfast(t, "get", "a", "--user", "bob:secret"); err == nil || !strings.Contains(err.Error(), `user "bob" has no role with the permission to read the key "a"`) {
		t.Errorf("as bob: %v", err)
	}
	if _, err := holdfast(t, "health", "--user", "root"); err != nil {
		t.Errorf("health: %v", err)
	}
}
