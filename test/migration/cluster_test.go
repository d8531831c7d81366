package migration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// cluster runs etcd or Holdfast.
type cluster struct {
	*proc.Cluster
	t *testing.T
	// version is that of etcd. For Holdfast it selects etcdctl.
	version string
	// auth is true once the workload has enabled auth.
	auth bool
}

func program(t *testing.T, version, name string) string {
	t.Helper()
	path, err := proc.Etcd(t.Context(), version, name)
	if errors.Is(err, proc.ErrNoPackage) && *versionList == "" {
		t.Skip(err)
	}
	return must(path, err)(t)
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	t.Cleanup(cancel)
	return ctx
}

// run runs a command that must succeed, and returns its output.
func run(t *testing.T, path string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(patient(t), path, args...)
	cmd.Env, cmd.Dir = []string{}, t.TempDir() // without the caller's ETCD_ and ETCDCTL_ variables
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", path, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// newCluster prepares a cluster of server, and starts nothing.
func newCluster(t *testing.T, server, version string) *cluster {
	t.Helper()
	o := proc.Options{Binary: server, Members: *members, Dir: t.TempDir(), Args: []string{"--bcrypt-cost=4"}}
	o.Env = []string{"ETCD_NOSPACE_AUTO_DISARM_PERCENT=0"} // alarms stay, as in etcd, which ignores the variable
	c := &cluster{Cluster: must(proc.New(o))(t), t: t, version: version}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.LogTails(8))
		}
		check(t, c.KillAll())
	})
	return c
}

func startEtcd(t *testing.T, version string) *cluster {
	t.Helper()
	c := newCluster(t, program(t, version, "etcd"), version)
	c.start()
	c.awaitVersion(version)
	return c
}

// successor starts a new cluster of server. command, with the flags of each member, creates the data directories.
// successor also returns the command's output for the last member.
func (c *cluster) successor(server string, command ...string) (next *cluster, output string) {
	c.t.Helper()
	next = newCluster(c.t, server, c.version)
	next.auth = c.auth
	var initial []string
	for _, m := range next.Members {
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	for _, m := range next.Members {
		output = run(c.t, command[0], append(command[1:], "--name="+m.Name, "--data-dir="+m.DataDir,
			"--initial-cluster="+strings.Join(initial, ","), "--initial-advertise-peer-urls="+m.PeerURL)...)
	}
	next.start()
	return next, output
}

// restored restores a file with the etcdutl of c's version, and starts server on the result.
func (c *cluster) restored(server, file string) *cluster {
	c.t.Helper()
	next, _ := c.successor(server, program(c.t, c.version, "etcdutl"), "snapshot", "restore", file)
	return next
}

func (c *cluster) start() {
	c.t.Helper()
	check(c.t, c.StartAll())
	check(c.t, c.WaitReady(patient(c.t)))
}

// stop stops the followers first, as the manual says.
func (c *cluster) stop() (leader *proc.Member) {
	c.t.Helper()
	client := c.root(c.Members[0])
	for _, m := range c.Members {
		if s := must(client.Status(patient(c.t), m.ClientURL))(c.t); s.Leader == s.Header.MemberId {
			leader = m
		}
	}
	check(c.t, client.Close())
	if leader == nil {
		c.t.Fatal("no member is the leader")
	}
	for _, m := range c.Members {
		if m != leader {
			check(c.t, m.Stop(poll.Limit))
		}
	}
	check(c.t, leader.Stop(poll.Limit))
	return leader
}

// replace restarts one member after another with another version of etcd.
func (c *cluster) replace(version string) {
	c.t.Helper()
	for _, m := range c.Members {
		check(c.t, m.Stop(poll.Limit))
		m.SetBinary(program(c.t, version, "etcd"))
		check(c.t, m.Restart(patient(c.t)))
	}
	c.version = version
	c.awaitVersion(version)
}

func (c *cluster) downgrade(version string) {
	c.t.Helper()
	c.etcdctl("downgrade", "enable", version)
	c.awaitVersion(version)
	c.replace(version)
	// etcd ends the downgrade in the background, and refuses another until then.
	poll.Until(c.t, "the end of the downgrade", func() bool {
		return strings.TrimSpace(c.get(c.Members[0].PeerURL+"/downgrade/enabled")) == "false"
	})
}

// awaitVersion waits until all members of etcd report version for the cluster, and for the storage if they report one.
func (c *cluster) awaitVersion(version string) {
	c.t.Helper()
	for _, m := range c.Members {
		poll.Within(c.t, poll.Limit, func() error {
			got := c.get(m.ClientURL + "/version")
			if !strings.Contains(got, `"etcdcluster":"`+version) || strings.Contains(got, `"storage"`) && !strings.Contains(got, `"storage":"`+version) {
				return fmt.Errorf("%s reports %s, want %s", m.Name, got, version)
			}
			return nil
		})
	}
}

// get returns a page, or the text of an error.
func (c *cluster) get(url string) string {
	response, err := http.DefaultClient.Do(must(http.NewRequestWithContext(patient(c.t), http.MethodGet, url, nil))(c.t))
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body))(c.t))
}

func (c *cluster) etcdctl(args ...string) string {
	c.t.Helper()
	flags := []string{"--endpoints=" + c.Members[0].ClientURL, "--dial-timeout=1m", "--command-timeout=1m"}
	if c.auth {
		flags = append(flags, "--user=root:"+password("root"))
	}
	return run(c.t, program(c.t, c.version, "etcdctl"), append(flags, args...)...)
}

func (c *cluster) snapshot() (file string) {
	c.t.Helper()
	file = filepath.Join(c.t.TempDir(), "snapshot.db")
	c.etcdctl("snapshot", "save", file)
	return file
}

// connect logs in if auth is enabled. The caller closes the client.
func (c *cluster) connect(m *proc.Member, user string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: []string{m.ClientURL}, DialTimeout: poll.Limit, Logger: zap.NewNop()}
	if c.auth {
		config.Username, config.Password = user, password(user)
	}
	return clientv3.New(config)
}

func (c *cluster) root(m *proc.Member) *clientv3.Client {
	c.t.Helper()
	return must(c.connect(m, "root"))(c.t)
}
