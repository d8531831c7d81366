package patroni

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const password = "secret"

// store is three members that run etcd or Holdfast, always at the same addresses.
type store struct {
	*proc.Cluster
	t        *testing.T
	holdfast string // the program
	version  string // of etcd
	auth     bool
}

func startStore(t *testing.T, holdfast, version string, auth bool) *store {
	s := &store{t: t, holdfast: holdfast, version: version}
	s.Cluster = proc.StartForTest(t, proc.Options{Binary: s.program("etcd"), Members: 3, Args: []string{"--bcrypt-cost=4"}})
	if !auth {
		return s
	}
	for _, command := range []string{
		"user add root:" + password, "user grant-role root root", "user add patroni:" + password, "role add patroni",
		"role grant-permission patroni --prefix readwrite /service/", "user grant-role patroni patroni", "auth enable",
	} {
		s.run(s.program("etcdctl"), append(strings.Fields(command), "--command-timeout=1m", "--endpoints="+s.Members[0].ClientURL)...)
	}
	s.auth = true
	return s
}

// settings returns Patroni's section etcd3.
func (s *store) settings() string {
	settings := fmt.Sprintf("hosts: %q", strings.ReplaceAll(strings.Join(s.Endpoints(), ","), "http://", ""))
	if s.auth {
		settings += ", username: patroni, password: " + password
	}
	return settings
}

func (s *store) program(name string) string {
	return must(proc.Etcd(s.t.Context(), s.version, name))(s.t)
}

func (s *store) run(program string, args ...string) {
	s.t.Helper()
	check(s.t, execute(s.Members[0].Dir, program, args...))
}

// ask repeats question, each time with a new login, until it succeeds.
func (s *store) ask(question func(context.Context, *clientv3.Client) error) {
	s.t.Helper()
	config := clientv3.Config{Endpoints: s.Endpoints(), DialTimeout: 10 * time.Second, Logger: zap.NewNop()}
	if s.auth {
		config.Username = "root"
		config.Password = password
	}
	eventually(s.t, func() error {
		client, err := clientv3.New(config)
		if err != nil {
			return err
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		return question(ctx, client)
	})
}

func (s *store) leader() (leader *proc.Member) {
	s.t.Helper()
	s.ask(func(ctx context.Context, client *clientv3.Client) error {
		for _, leader = range s.Members {
			status, err := client.Status(ctx, leader.ClientURL)
			if err != nil || status.Leader == status.Header.MemberId {
				return err
			}
		}
		return errors.New("no member is the leader")
	})
	return leader
}

// awaitRenewal waits until the remaining time of a node's lease rises, and returns the lease's ID.
func (s *store) awaitRenewal(node string) (id int64) {
	s.t.Helper()
	remaining := int64(math.MaxInt64) // in seconds
	s.ask(func(ctx context.Context, client *clientv3.Client) error {
		member, err := client.Get(ctx, "/service/main/members/"+node)
		if err != nil || member.Count == 0 {
			return fmt.Errorf("%s has no key in the store (error: %v)", node, err)
		}
		id = member.Kvs[0].Lease
		lease, err := client.TimeToLive(ctx, clientv3.LeaseID(id))
		if err != nil {
			return err
		}
		previous := remaining
		remaining = lease.TTL
		if remaining <= previous {
			return fmt.Errorf("%s doesn't renew its lease", node)
		}
		return nil
	})
	return id
}

// age lengthens the log, as a day of use would. A token names the log index of its login, and etcd delays a request
// until its own log has reached that index, so a short log would hide a token that etcd doesn't refuse.
func (s *store) age() {
	s.t.Helper()
	written := 0
	s.ask(func(ctx context.Context, client *clientv3.Client) error {
		for ; written < 300; written++ {
			if _, err := client.Put(ctx, "/other", ""); err != nil {
				return err
			}
		}
		return nil
	})
}
