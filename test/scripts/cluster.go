package scripts

import (
	"context"
	"crypto/x509"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/test/runner"
)

// The states of a cluster.
const (
	healthy    = "healthy"
	newLeader  = "new-leader"
	memberDown = "member-down"
	authOn     = "auth"
)

var states = []string{healthy, newLeader, memberDown, authOn}

const (
	password     = "secret" // of all users
	otherMachine = 4        // the sole member of another cluster
)

//go:embed testdata/library.sh
var library string

// cluster has three members, which run the same binary as the commands.
type cluster struct {
	*runner.Trial
	machines []int // the leader first; the manual's n1, n2 and n3 stand for these machines
	store    *store
	other    *store // nil until a case needs the other cluster
	freePort int    // this port and the next belong to the trial, and have no listener
}

func (c *cluster) start(state string) {
	c.machines = []int{1, 2, 3}
	c.Set("bcrypt-cost", "4", 1, 2, 3, otherMachine)
	c.Set("election-timeout", "3000", c.machines...) // a busy machine must not change the leader
	c.Configure(c.machines...)
	c.Start(c.machines...)
	c.Await(c.machines...)
	c.findLeader()
	switch state {
	case newLeader:
		c.MoveLeader(c.machines[1])
		c.Await(c.machines...)
		c.findLeader()
	case memberDown:
		c.Kill(c.machines[2])
	case authOn:
		c.RootPassword = password
	}
	c.store = openStore(c.Trial, c.machines[0])
	c.reservePorts()
	c.install()
}

func (c *cluster) findLeader() {
	c.Retry("find the leader", 1, func(ctx context.Context, client *clientv3.Client) error {
		status, err := client.Status(ctx, c.ClientURL(1))
		if err != nil {
			return err
		}
		i := slices.IndexFunc(c.machines, func(n int) bool { return c.Member(n).ID == status.Leader })
		if i < 0 {
			return errors.New("no member leads")
		}
		c.machines[0], c.machines[i] = c.machines[i], c.machines[0]
		return nil
	})
}

// startOther starts a second cluster with the same keys and users, which no command may change.
func (c *cluster) startOther() {
	if c.other == nil {
		c.Configure(otherMachine)
		c.Start(otherMachine)
		c.Await(otherMachine)
		c.other = openStore(c.Trial, otherMachine)
	}
}

// reservePorts finds two consecutive ports, as holdfast local needs them.
func (c *cluster) reservePorts() {
	for {
		port, err := proc.FreePort()
		c.Must("reserve a port", err)
		if port == c.freePort+1 {
			return
		}
		c.freePort = port
	}
}

// install writes the files that all cases of the trial share.
func (c *cluster) install() {
	c.Must("link the binary", os.Symlink(c.Binary(), filepath.Join(c.Dir, "holdfast")))
	c.Must("write the library", writeProgram(filepath.Join(c.Dir, "library"), library))
	expired, err := pki.NewAuthority("unrelated", time.Now().AddDate(-2, 0, 0), time.Hour)
	c.Must("create a CA", err)
	c.Must("write a CA", os.WriteFile(filepath.Join(c.Dir, "expired.crt"), pki.Encode([]*x509.Certificate{expired.Cert}), 0o600))
}

func (c *cluster) close() {
	for _, s := range []*store{c.store, c.other} {
		if s != nil {
			s.client.Close()
		}
	}
}

// environment returns all variables of a case that runs in dir. The variables replace every default address.
func (c *cluster) environment(dir string) []string {
	free1 := fmt.Sprint("127.0.0.1:", c.freePort)
	free2 := fmt.Sprint("127.0.0.1:", c.freePort+1)
	env := []string{
		"PATH=" + c.Dir + ":" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "TZ=UTC", "TERM=xterm", "GOPROXY=off",
		"TRIAL=" + c.Dir, "MEMBER_LOG=" + c.Member(1).LogPath, "OTHER_CLUSTER=" + c.ClientURL(otherMachine),
		"FREE1=" + free1, "FREE2=" + free2, fmt.Sprint("FREE_PORT=", c.freePort), fmt.Sprintf("lease=%x", leaseID),
		"ETCD_LISTEN_CLIENT_URLS=http://" + free1, "ETCD_ADVERTISE_CLIENT_URLS=http://" + free1,
		"ETCD_LISTEN_PEER_URLS=http://" + free2, "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://" + free2,
		"EDITOR=./editor", "HOLDFAST_COMMAND_TIMEOUT=15s", "HOLDFAST_PASSWORD=" + password,
	}
	var endpoints []string
	for i, n := range c.machines {
		endpoints = append(endpoints, c.ClientURL(n))
		env = append(env, fmt.Sprintf("NAME%d=%s", i+1, c.Member(n).Name),
			fmt.Sprintf("CLIENT%d=%s", i+1, strings.TrimPrefix(c.ClientURL(n), "http://")),
			fmt.Sprintf("PEER%d=%s", i+1, strings.TrimPrefix(c.PeerURL(n), "http://")))
	}
	if c.RootPassword != "" {
		env = append(env, "HOLDFAST_USER=root")
	}
	return append(env, "HOLDFAST_ENDPOINTS="+strings.Join(endpoints, ","))
}
