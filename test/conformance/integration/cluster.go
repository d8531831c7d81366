//go:build e2e

// Package integration replaces the framework of etcd's integration tests, whose members run inside the test
// process. Its members are processes, so the tests that use only their clients and metrics can run against Holdfast.
package integration

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
)

// ThroughProxy is false, because clients connect to the members.
const ThroughProxy = false

// BeforeTest prepares a test.
func BeforeTest(t testing.TB) { e2e.BeforeTest(t) }

// SkipIfNoGoFail skips a case that needs failpoints in etcd's code.
func SkipIfNoGoFail(t testing.TB) { t.Skip("needs etcd's failpoints") }

// ClusterConfig describes a cluster.
type ClusterConfig struct{ Size int }

// Cluster is a running cluster.
type Cluster struct {
	Members   []*Member
	processes *e2e.EtcdProcessCluster
}

// NewCluster starts a cluster.
func NewCluster(t testing.TB, config *ClusterConfig) *Cluster {
	processes, err := e2e.NewEtcdProcessCluster(t.Context(), t, e2e.WithClusterSize(config.Size))
	require.NoError(t, err)
	c := &Cluster{processes: processes}
	for _, p := range processes.Procs {
		client, err := clientv3.New(clientv3.Config{Endpoints: p.EndpointsGRPC()})
		require.NoError(t, err)
		c.Members = append(c.Members, &Member{Client: client, process: p})
	}
	return c
}

// WaitLeader returns the leader's index.
func (c *Cluster) WaitLeader(t testing.TB) int { return c.processes.WaitLeader(t) }

// Terminate closes the clients and stops the members.
func (c *Cluster) Terminate(t testing.TB) {
	for _, m := range c.Members {
		require.NoError(t, m.Client.Close())
	}
	require.NoError(t, c.processes.Close())
}

// Member is a member and its client.
type Member struct {
	Client  *clientv3.Client
	process e2e.EtcdProcess
}

// Stop stops the member gracefully.
func (m *Member) Stop(t testing.TB) { require.NoError(t, m.process.Stop()) }

// Metric returns the value of the first series that has this name and these labels, or "".
func (m *Member) Metric(name string, labels ...string) (string, error) {
	resp, err := http.Get(m.process.EndpointsHTTP()[0] + "/metrics")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	for line := range strings.Lines(string(page)) {
		lacks := func(label string) bool { return !strings.Contains(line, label) }
		if strings.HasPrefix(line, name) && !slices.ContainsFunc(labels, lacks) {
			return strings.Fields(line)[1], err
		}
	}
	return "", err
}

// Services are the gRPC clients on one connection.
type Services struct{ Lease pb.LeaseClient }

// ToGRPC returns the services on a client's connection.
func ToGRPC(c *clientv3.Client) Services { return Services{pb.NewLeaseClient(c.ActiveConnection())} }
