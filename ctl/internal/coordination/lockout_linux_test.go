package coordination

import (
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// enableAuth adds the users root and app with the password pw, and returns a client of root.
func (f fixture) enableAuth() *clientv3.Client {
	c, ctx := f.Client(), f.t.Context()
	for _, name := range []string{"root", "app"} {
		must(c.UserAdd(ctx, name, "pw"))
		must(c.UserGrantRole(ctx, name, "root"))
	}
	must(c.AuthEnable(ctx))
	root := must(clientv3.New(clientv3.Config{Endpoints: f.Endpoints(), Username: "root", Password: "pw"}))
	f.t.Cleanup(func() { root.Close() })
	return root
}

func TestRegisterExitsOnlyAfterALastingRefusalOfItsLogin(t *testing.T) {
	f := start(t, 1)
	root, ctx := f.enableAuth(), t.Context()
	p := f.run("register k v --ttl 1h --user app:pw", `trap 'echo ignored' TERM; echo serving; while :; do sleep .1 & wait $!; done`)
	p.prints("serving")
	must(root.UserChangePassword(ctx, "app", "mistake"))
	p.prints("not registered.*wrong user name or password")
	must(root.UserChangePassword(ctx, "app", "pw"))
	p.prints("(?s)wrong user name.*holdfast: registered k")
	if strings.Contains(p.output.String(), "stopping") {
		t.Fatal("a brief refusal has stopped the command")
	}

	must(root.UserChangePassword(ctx, "app", "new"))
	f.suspend(restlessFile, "")
	p.prints("(?s)stopping the command.*killing the command")
	p.exits(cli.ExitNo)
}

func TestRegisterWithoutCredentialsOutlastsARequiredLogin(t *testing.T) {
	f := start(t, 1)
	p := f.run("register k v --ttl 1h", `echo serving; read line; echo "still $line"`)
	p.prints("registered k")
	p.prints("serving")
	f.suspend(restlessFile, "") // the first refusal already seems to have lasted an hour
	root := f.enableAuth()
	p.prints("not registered.*login required")
	must(root.AuthDisable(f.t.Context()))
	p.prints("(?s)login required.*holdfast: registered k")
	p.send("serving\n")
	p.prints("still serving")
	p.exits(0)
}

func TestRefusalIsFinalOnlyWithAPasswordOrToken(t *testing.T) {
	for _, c := range []struct {
		login  clientv3.Config
		result error
		final  bool
	}{
		{clientv3.Config{Username: "app", Password: "pw"}, rpctypes.ErrAuthFailed, true},
		{clientv3.Config{Username: "app", Password: "pw"}, rpctypes.ErrPermissionDenied, false},
		{clientv3.Config{Token: "jwt"}, rpctypes.ErrInvalidAuthToken, true},
		{clientv3.Config{}, rpctypes.ErrUserEmpty, false},
		{clientv3.Config{}, rpctypes.ErrInvalidAuthToken, false},
	} {
		overdue := lockout{end: time.Nanosecond}
		if got := overdue.isFinal(&cluster{flags: new(conn.Flags), config: c.login}, c.result); got != c.final {
			t.Errorf("user %q, token %q, %v: final is %t", c.login.Username, c.login.Token, c.result, got)
		}
	}
}
