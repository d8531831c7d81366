//go:build linux

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func TestRepeatedEndpointsStayInTheLastCluster(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	for name, binary := range map[string]string{"holdfast": serverBinary, "etcd": etcdBinary} {
		t.Run(name, func(t *testing.T) {
			other := startBinary(t, binary, 1).Members[0].ClientURL
			c := startBinary(t, binary, 3, "--bcrypt-cost=4")
			up := c.Members[0].ClientURL
			down := c.Members[2].ClientURL
			enableAuth(t, connect(t, up))
			for _, line := range []string{"status", "endpoint status"} {
				if out, said, _ := withEndpoints(t, line, other, up); !strings.Contains(out, other) || strings.Contains(said, "ignoring") {
					t.Errorf("%s omits %s:\n%s%s", line, other, out, said)
				}
			}
			put := func(want int, endpoints ...string) {
				t.Helper()
				_, said, code := withEndpoints(t, "put k v --user root:secret", endpoints...)
				if code != want || !strings.Contains(said, "ignoring the endpoint "+other) || !strings.Contains(said, "comma-separated") {
					t.Errorf("%q: got exit code %d, want %d with a warning:\n%s", endpoints, code, want, said)
				}
			}
			put(0, other, up)
			put(69, other, proc.UnusedAddress(t))
			must(0, c.Members[2].Stop(poll.Limit))(t)
			poll.Within(t, poll.Limit, func() error { // a busy machine can delay the election, or an endpoint's identity
				if _, said, code := withEndpoints(t, "put k v --user root:secret", other, up, down); code != 0 {
					return fmt.Errorf("exit code %d: %s", code, said)
				}
				return nil
			})
			if _, said, code := withEndpoints(t, "get k --user root:secret", down, up); code != 0 || said != "" {
				t.Errorf("an earlier member that is down: exit code %d: %s", code, said)
			}
			if got := must(connect(t, other).Get(patient(t), "k"))(t); got.Count != 0 {
				t.Error("a put reached the overridden cluster")
			}
		})
	}
}

// Many examples for containers advertise the address on which the member listens.
func TestRepeatedEndpointsWithUnspecifiedHosts(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	advertise := func(members []*proc.Member) {
		for i, host := range []string{"0.0.0.0", "0.0.0.0", "[::]"} {
			members[i].SetExtra("--advertise-client-urls=" + strings.Replace(members[i].ClientURL, "127.0.0.1", host, 1))
		}
	}
	c := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 3, Prepare: advertise})
	up := c.Members[0].ClientURL
	must(0, c.Members[2].Stop(poll.Limit))(t)
	poll.Within(t, poll.Limit, func() error { // a busy machine can delay the election, or an endpoint's identity
		if _, said, code := withEndpoints(t, "put k v", up, c.Members[2].ClientURL); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, said)
		}
		return nil
	})
	if _, said, code := withEndpoints(t, "put k v", up, proc.UnusedAddress(t)); code != 69 {
		t.Errorf("another cluster that is down: exit code %d, want 69:\n%s", code, said)
	}
}

// After a power cut, the follower of an archive starts before its cluster, and the last member stays down.
func TestBackupFollowerRechecksEndpointsAfterAnOutage(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	other := startCluster(t, 1).Members[0].ClientURL
	c := startCluster(t, 3)
	must(0, c.KillAll())(t)
	logged := startFollowerWithEndpoints(t, "", append([]string{other}, c.Endpoints()...)...)
	poll.Until(t, "the warning", func() bool { return logged("ignoring the endpoint " + c.Members[1].ClientURL) })

	must(0, c.Members[0].Start())(t)
	must(0, c.Members[1].Start())(t)
	poll.Until(t, "the follower to follow a member", func() bool { return logged("following ") })
	if logged("following " + other) {
		t.Error("the follower followed the overridden cluster")
	}
}

// A follower that started in an outage learns its cluster from the last member, and then no longer needs that member.
func TestBackupFollowerOutlivesTheLastEndpoint(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	c := startCluster(t, 3)
	first, last := c.Members[0], c.Members[2]
	must(0, c.KillAll())(t)
	logged := startFollowerWithEndpoints(t, "", first.ClientURL, last.ClientURL)
	poll.Until(t, "the warning", func() bool { return logged("ignoring the endpoint " + first.ClientURL) })

	must(0, c.Members[1].Start())(t)
	must(0, last.Start())(t)
	poll.Until(t, "the follower to follow the last member", func() bool { return logged("following " + last.ClientURL) })

	must(0, first.Start())(t)
	client := connect(t, first.ClientURL)
	id := must(connect(t, last.ClientURL).Status(patient(t), last.ClientURL))(t).Header.MemberId
	poll.Within(t, poll.Limit, func() error { // a removal is refused until the first member has caught up
		_, err := client.MemberRemove(patient(t), id)
		if errors.Is(err, rpctypes.ErrMemberNotFound) {
			return nil
		}
		return err
	})
	poll.Until(t, "the follower to follow the first member", func() bool { return logged("following " + first.ClientURL) })
}

// A follower pauses after a refusal, and exits when every endpoint has refused. Otherwise each round would cost a login.
func TestBackupFollowerCountsRefusalsOfRecheckedEndpoints(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	other := startCluster(t, 1).Members[0].ClientURL
	member := startCluster(t, 1, "--bcrypt-cost=4").Members[0]
	enableAuth(t, connect(t, member.ClientURL))

	logged := startFollowerWithEndpoints(t, "root:wrong", member.ClientURL, proc.UnusedAddress(t))
	poll.Until(t, "the refusal", func() bool { return logged(member.ClientURL + ": login failed") })

	must(0, member.Stop(poll.Limit))(t)
	logged = startFollowerWithEndpoints(t, "root:wrong", other, member.ClientURL)
	poll.Until(t, "the warning", func() bool { return logged("ignoring the endpoint " + other) })
	must(0, member.Start())(t)
	poll.Until(t, "the follower to exit", func() bool { return logged("holdfast: " + member.ClientURL + ": login failed") })
}

// startFollowerWithEndpoints starts backup --follow with one --endpoints for each endpoint. logged searches its output.
func startFollowerWithEndpoints(t *testing.T, user string, endpoints ...string) (logged func(text string) bool) {
	log := must(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	t.Cleanup(func() { log.Close() })
	cmd := exec.Command(serverBinary, "backup", "--follow", t.TempDir(), "--user="+user)
	for _, endpoint := range endpoints {
		cmd.Args = append(cmd.Args, "--endpoints", endpoint)
	}
	cmd.Stdout = log
	cmd.Stderr = log
	must(0, cmd.Start())(t)
	process := proc.Watch(cmd)
	t.Cleanup(func() { process.WaitOrKill(time.Now()) })
	return func(text string) bool { return strings.Contains(string(must(os.ReadFile(log.Name()))(t)), text) }
}
