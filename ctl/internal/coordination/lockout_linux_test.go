package coordination

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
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

func TestRegisterWithoutCredentialsExitsOnceALoginIsRequired(t *testing.T) {
	f := start(t, 1)
	p := f.run("register k v --ttl 1h", "")
	p.prints("registered k")
	f.enableAuth()
	p.prints("not registered.*login required")
	f.suspend(suspendedFile, "1m")
	p.exits(cli.ExitNo)
}
