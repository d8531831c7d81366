package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	requestTimeout = 2 * time.Second
	retryInterval  = 200 * time.Millisecond
	clientName     = "operator"
)

// Connect returns the operator's client for these members.
func (t *Trial) Connect(ctx context.Context, ns ...int) (*clientv3.Client, error) {
	return clientv3.New(t.ClientConfig(ctx, ns...))
}

// ClientConfig returns the configuration that Connect uses.
func (t *Trial) ClientConfig(ctx context.Context, ns ...int) clientv3.Config {
	config := clientv3.Config{Context: ctx, Logger: zap.NewNop()}
	for _, n := range ns {
		config.Endpoints = append(config.Endpoints, t.ClientURL(n))
	}
	if strings.HasPrefix(config.Endpoints[0], "https:") {
		config.TLS = t.CA.Client(clientName)
	}
	if t.RootPassword != "" {
		config.Username, config.Password = "root", t.RootPassword
	}
	return config
}

// Request runs f with a new connection to one member.
func (t *Trial) Request(n int, f func(context.Context, *clientv3.Client) error) error {
	ctx, cancel := context.WithTimeout(t.Context, requestTimeout)
	defer cancel()
	c, err := t.Connect(ctx, n)
	if err != nil {
		return err
	}
	defer c.Close()
	return f(ctx, c)
}

// Retry repeats a request to one member until it succeeds.
func (t *Trial) Retry(step string, via int, f func(context.Context, *clientv3.Client) error) {
	for deadline := time.Now().Add(t.Patience); ; t.Pause(retryInterval) {
		t.Supervise()
		err := t.Request(via, f)
		if err == nil || time.Now().After(deadline) {
			t.Must(fmt.Sprintf("%s through n%d", step, via), err)
			return
		}
	}
}

// MoveLeader transfers leadership to a member.
func (t *Trial) MoveLeader(n int) {
	t.Retry("move-leader", n, func(ctx context.Context, c *clientv3.Client) error {
		status, err := c.Status(ctx, c.Endpoints()[0])
		if err != nil || status.Leader == t.Member(n).ID {
			return err
		}
		for _, m := range t.members {
			if m.expected && m.ID == status.Leader {
				err = t.Request(m.number, func(ctx context.Context, c *clientv3.Client) error {
					_, err := c.MoveLeader(ctx, t.Member(n).ID)
					return err
				})
			}
		}
		return errors.Join(err, errors.New("another member leads"))
	})
}

// Update registers a member's advertised peer URL through the member via.
func (t *Trial) Update(n, via int) {
	t.Retry(fmt.Sprintf("member update n%d", n), via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberUpdate(ctx, t.Member(n).ID, strings.Split(t.PeerURL(n), ","))
		return err
	})
}

// Remove removes a member from the cluster, and stops its process.
func (t *Trial) Remove(n, via int) {
	t.Ignore(n)
	t.Retry(fmt.Sprintf("member remove n%d", n), via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberRemove(ctx, t.Member(n).ID)
		return unless(err, rpctypes.ErrMemberNotFound)
	})
	t.Stop(n)
}

// Add registers a new member, and sets the flags that etcdctl member add prints.
func (t *Trial) Add(n, via int, learner bool) {
	m := t.Member(n)
	t.Retry("member add "+m.Name, via, func(ctx context.Context, c *clientv3.Client) error {
		add := c.MemberAdd
		if learner {
			add = c.MemberAddAsLearner
		}
		if _, err := add(ctx, []string{t.PeerURL(n)}); unless(err, rpctypes.ErrPeerURLExist) != nil {
			return err
		}
		list, err := c.MemberList(ctx, clientv3.WithSerializable()) // the addition may have cost the quorum
		if err != nil {
			return err
		}
		var cluster []string
		for _, listed := range list.Members {
			name := listed.Name
			if slices.Contains(listed.PeerURLs, t.PeerURL(n)) {
				name, m.ID = m.flags["name"], listed.ID
			}
			cluster = append(cluster, name+"="+listed.PeerURLs[0])
		}
		t.Set("initial-cluster", strings.Join(cluster, ","), n)
		return nil
	})
	t.Set("initial-cluster-state", "existing", n)
	m.Ledger = t.Member(via).Ledger
}

// Join adds one member after the other with an empty disk, and waits until each serves.
func (t *Trial) Join(via int, ns ...int) {
	for _, n := range ns {
		t.Wipe(n)
		t.Add(n, via, false)
		t.Start(n)
		t.Await(n)
	}
}

func (t *Trial) Promote(n, via int) {
	t.Retry(fmt.Sprintf("member promote n%d", n), via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberPromote(ctx, t.Member(n).ID)
		return unless(err, rpctypes.ErrMemberNotLearner)
	})
}

// unless drops the error that a repeated request gets if an earlier attempt took effect.
func unless(err, done error) error {
	if errors.Is(err, done) {
		return nil
	}
	return err
}

// Force starts a stopped member once with --force-new-cluster, then restarts it without the flag.
func (t *Trial) Force(n int) {
	t.Set("force-new-cluster", "true", n)
	t.Start(n)
	t.Await(n)
	t.Set("force-new-cluster", "", n)
	t.Restart(n)
}

const BackupFile = "backup.db"

// Backup saves a member's snapshot as BackupFile.
func (t *Trial) Backup(via int) {
	t.Retry("snapshot save", via, func(ctx context.Context, c *clientv3.Client) error {
		stream, err := c.Snapshot(ctx)
		if err != nil {
			return err
		}
		defer stream.Close()
		data, err := io.ReadAll(stream)
		return errors.Join(err, os.WriteFile(filepath.Join(t.Dir, BackupFile), data, 0o600))
	})
}

// Restore replaces a stopped member's data directory with BackupFile. Runbooks use etcdutl, so both servers get it.
func (t *Trial) Restore(n int, args ...string) {
	t.Wipe(n)
	t.Command(t.Bin.Etcdutl, slices.Concat([]string{"snapshot", "restore", BackupFile}, t.Member(n).Identity(), args)...)
}
