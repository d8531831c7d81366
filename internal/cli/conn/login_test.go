package conn

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// TestWhoLogsIn: flags win over HOLDFAST_ variables, and these over etcdctl's.
func TestWhoLogsIn(t *testing.T) {
	for _, c := range []struct {
		flags          LoginFlags
		env            map[string]string
		name, password string
	}{
		{},
		{flags: LoginFlags{user: "a:b:c"}, name: "a", password: "b:c"},
		{flags: LoginFlags{user: "a", password: "b"}, name: "a", password: "b"},
		{flags: LoginFlags{user: "a:b", password: "c"}, name: "a:b", password: "c"},
		{env: map[string]string{"ETCDCTL_USER": "a:b"}, name: "a", password: "b"},
		{env: map[string]string{"ETCDCTL_USER": "a", "ETCDCTL_PASSWORD": "b"}, name: "a", password: "b"},
		{env: map[string]string{"ETCDCTL_USER": "a", "ETCDCTL_PASSWORD": "b", "HOLDFAST_PASSWORD": "c"}, name: "a", password: "c"},
		{env: map[string]string{"ETCDCTL_USER": "a:b", "HOLDFAST_USER": "", "HOLDFAST_PASSWORD": ""}, name: "a", password: "b"},
		{flags: LoginFlags{user: "x:y"}, env: map[string]string{"HOLDFAST_USER": "a", "HOLDFAST_PASSWORD": "b"}, name: "x", password: "y"},
		{flags: LoginFlags{user: "x"}, env: map[string]string{"HOLDFAST_PASSWORD": "b"}, name: "x", password: "b"},
		{flags: LoginFlags{password: "z"}, env: map[string]string{"ETCDCTL_USER": "a:b"}, name: "a", password: "z"},
		{flags: LoginFlags{token: "t"}, env: map[string]string{"ETCDCTL_USER": "a:b"}},
		{env: map[string]string{"ETCDCTL_PASSWORD": "b"}},
	} {
		for name, value := range c.env {
			t.Setenv(name, value)
		}
		if name, password, err := c.flags.resolve(nil); name != c.name || password != c.password || err != nil {
			t.Errorf("%+v with %v: %q, %q, %v", c.flags, c.env, name, password, err)
		}
		for name := range c.env {
			t.Setenv(name, "")
		}
	}
	if _, _, err := (&LoginFlags{password: "b"}).resolve(nil); cli.ExitCode(err) != cli.ExitUsage {
		t.Errorf("a password without a user: %v", err)
	}
}

func TestPipedPasswordIsReadOnce(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprint(w, "two words\nrest")
	w.Close()
	defer func(stdin *os.File) { os.Stdin = stdin }(os.Stdin)
	os.Stdin = r
	f := LoginFlags{user: "ann"}
	for range 2 {
		if _, password, err := f.resolve(func(_, _ string) error { return nil }); password != "two words" || err != nil {
			t.Fatalf("got %q and %v, want the first line", password, err)
		}
	}
	if rest, _ := io.ReadAll(r); string(rest) != "rest" {
		t.Errorf("%q remains, want the second line", rest)
	}
}

func TestAdviceNamesTheWithheldPassword(t *testing.T) {
	if err := new(LoginFlags).Explain(rpctypes.ErrUserEmpty); !strings.Contains(err.Error(), "env and register withhold") {
		t.Errorf("got %q, want the reason why the variables may have no effect", err)
	}
}
