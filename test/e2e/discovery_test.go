package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestDiscovery lets three members find each other through another cluster, of etcd or of the server under test,
// without TLS, and with TLS, client certificates and a login. They use etcd's keys, and end up with the ids and
// addresses that they registered.
func TestDiscovery(t *testing.T) {
	t.Parallel()
	for name, binary := range map[string]string{"etcd": etcdBinary, "server under test": serverBinary} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			service := startBinary(t, binary, 1)
			discover(t, connect(t, service.Endpoints()...), "--discovery-endpoints", service.Endpoints()[0])
		})
		t.Run(name+", TLS and login", func(t *testing.T) {
			t.Parallel()
			service, flags, kv := secureService(t, binary)
			discover(t, kv, append(flags, "--discovery-endpoints", service.Endpoints()[0])...)
		})
	}
}

// TestMemberWaitingForDiscoveryStops: a member that waits for a service that doesn't answer ends on SIGTERM.
func TestMemberWaitingForDiscoveryStops(t *testing.T) {
	t.Parallel()
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 1,
		Args: []string{"--initial-cluster=", "--discovery-token", "t", "--discovery-endpoints", proc.UnusedAddress(t)}})
	m := c.Members[0]
	if err := m.Start(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the member to call the discovery service", func() bool {
		if !m.Running() {
			t.Fatal("the member has exited")
		}
		return strings.Contains(m.LogTail(20), "Bootstrapping cluster using v3 discovery.")
	})
	if err := m.Stop(poll.Limit); err != nil {
		t.Error(err)
	}
	if code := m.ExitCode(); code != 0 && code != -1 { // -1: the signal has ended it, as it ends etcd
		t.Errorf("it ended with exit code %d:\n%s", code, m.LogTail(20))
	}
}

// secureService starts a cluster of one that demands certificates and logins, and returns the flags with which members
// use it for discovery.
func secureService(t *testing.T, binary string) (*proc.Cluster, []string, *clientv3.Client) {
	ca, options := secureOptions(t, binary, 1)
	c := proc.StartForTest(t, options)
	logIn(t, patient(t), dialSecure(t, ca.Client(clientName), c.Endpoints()))
	kv := must(clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), DialTimeout: poll.Limit, TLS: ca.Client(clientName), Username: "root", Password: "secret"}))(t)
	t.Cleanup(func() { kv.Close() })
	file := func(name string) string { return filepath.Join(c.Members[0].Dir, name) }
	return c, []string{"--discovery-insecure-transport=false", "--discovery-cacert", file(testca.TrustedCAs),
		"--discovery-cert", file(testca.PeerCert), "--discovery-key", file(testca.PeerKey),
		"--discovery-dial-timeout=1m", "--discovery-request-timeout=1m", // a login hashes a password, which is slow on a busy machine
		"--discovery-user", "finder", "--discovery-password", "keeper"}, kv
}

// logIn turns auth on, with a user that has the permissions that discovery needs and no others. The common name in the
// clients' certificate belongs to no user; the login counts.
func logIn(t *testing.T, ctx context.Context, c *clientv3.Client) {
	t.Helper()
	for name, password := range map[string]string{"root": "secret", "finder": "keeper"} {
		must(c.UserAdd(ctx, name, password))(t)
	}
	must(c.UserGrantRole(ctx, "root", "root"))(t)
	must(c.RoleAdd(ctx, "finders"))(t)
	must(c.RoleGrantPermission(ctx, "finders", "/_etcd/registry/t/", clientv3.GetPrefixRangeEnd("/_etcd/registry/t/"), clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	must(c.UserGrantRole(ctx, "finder", "finders"))(t)
	must(c.AuthEnable(ctx))(t)
}

func discover(t *testing.T, kv *clientv3.Client, flags ...string) {
	t.Helper()
	ctx := patient(t)
	must(kv.Put(ctx, "/_etcd/registry/t/_config/size", "3"))(t)
	c := startBinary(t, serverBinary, 3, append([]string{"--initial-cluster=", "--discovery-token", "t"}, flags...)...)
	cli := connect(t, c.Endpoints()...)
	must(cli.Put(ctx, "k", "v"))(t)
	var want, got []string
	for _, m := range must(cli.MemberList(ctx))(t).Members {
		want = append(want, fmt.Sprintf("/_etcd/registry/t/members/%x %s=%s", m.ID, m.Name, strings.Join(m.PeerURLs, ",")))
	}
	for _, k := range must(kv.Get(ctx, "/_etcd/registry/t/members/", clientv3.WithPrefix()))(t).Kvs {
		got = append(got, string(k.Key)+" "+string(k.Value))
	}
	slices.Sort(want)
	slices.Sort(got)
	if len(got) != 3 || !slices.Equal(got, want) {
		t.Errorf("registered: %q\nmembers: %q", got, want)
	}
	restartWithoutService(t, ctx, c)
	fourthIsRefused(t, ctx, flags)
}

// restartWithoutService: a member that has data needs no discovery service.
func restartWithoutService(t *testing.T, ctx context.Context, c *proc.Cluster) {
	t.Helper()
	if err := c.Members[0].Kill(); err != nil {
		t.Fatal(err)
	}
	if err := c.Members[0].Restart(ctx, "--discovery-endpoints", proc.UnusedAddress(t)); err != nil {
		t.Error(err)
	}
}

// fourthIsRefused: a fourth member gets an error and ends with an exit code other than 0.
func fourthIsRefused(t *testing.T, ctx context.Context, flags []string) {
	t.Helper()
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 1,
		Args: append([]string{"--initial-cluster=", "--discovery-token", "t"}, flags...)})
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-c.Members[0].Exited():
	case <-ctx.Done():
		t.Fatalf("a fourth member doesn't end:\n%s", c.LogTails(12))
	}
	if text := c.LogTails(20); c.Members[0].ExitCode() == 0 || !strings.Contains(text, "failed to join discovery cluster (discovery: cluster is full") {
		t.Errorf("a fourth member ends with %d:\n%s", c.Members[0].ExitCode(), text)
	}
}
