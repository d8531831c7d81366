package main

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

// request runs f with a new connection to one member.
func (t *trial) request(n int, f func(context.Context, *clientv3.Client) error) error {
	ctx, cancel := context.WithTimeout(t.ctx, requestTimeout)
	defer cancel()
	url := t.member(n).flags["advertise-client-urls"]
	config := clientv3.Config{Endpoints: []string{url}, Context: ctx, Logger: zap.NewNop()}
	if strings.HasPrefix(url, "https:") {
		config.TLS = t.ca.Client(clientName)
	}
	c, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer c.Close()
	return f(ctx, c)
}

// retry repeats a request to one member until it succeeds.
func (t *trial) retry(step string, via int, f func(context.Context, *clientv3.Client) error) {
	for deadline := time.Now().Add(t.patience); ; t.pause(retryInterval) {
		t.supervise()
		err := t.request(via, f)
		if err == nil || time.Now().After(deadline) {
			t.must(fmt.Sprintf("%s through n%d", step, via), err)
			return
		}
	}
}

// moveLeader transfers leadership to a member.
func (t *trial) moveLeader(n int) {
	t.retry("move-leader", n, func(ctx context.Context, c *clientv3.Client) error {
		status, err := c.Status(ctx, c.Endpoints()[0])
		if err != nil || status.Leader == t.member(n).id {
			return err
		}
		for _, m := range t.members {
			if m.expected && m.id == status.Leader {
				err = t.request(m.number, func(ctx context.Context, c *clientv3.Client) error {
					_, err := c.MoveLeader(ctx, t.member(n).id)
					return err
				})
			}
		}
		return errors.Join(err, errors.New("another member leads"))
	})
}

// update registers a member's advertised peer URL through the member via.
func (t *trial) update(n, via int) {
	t.retry(fmt.Sprintf("member update n%d", n), via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberUpdate(ctx, t.member(n).id, strings.Split(t.peerURL(n), ","))
		return err
	})
}

// remove removes a member from the cluster, and stops its process.
func (t *trial) remove(n, via int) {
	t.ignore(n)
	t.retry(fmt.Sprintf("member remove n%d", n), via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberRemove(ctx, t.member(n).id)
		return unless(err, rpctypes.ErrMemberNotFound)
	})
	t.stop(n)
}

// add registers a new member, and sets the flags that etcdctl member add prints.
func (t *trial) add(n, via int, learner bool) {
	m := t.member(n)
	t.retry("member add "+m.Name, via, func(ctx context.Context, c *clientv3.Client) error {
		add := c.MemberAdd
		if learner {
			add = c.MemberAddAsLearner
		}
		if _, err := add(ctx, []string{t.peerURL(n)}); unless(err, rpctypes.ErrPeerURLExist) != nil {
			return err
		}
		list, err := c.MemberList(ctx, clientv3.WithSerializable()) // the addition may have cost the quorum
		if err != nil {
			return err
		}
		var cluster []string
		for _, listed := range list.Members {
			name := listed.Name
			if slices.Contains(listed.PeerURLs, t.peerURL(n)) {
				name, m.id = m.flags["name"], listed.ID
			}
			cluster = append(cluster, name+"="+listed.PeerURLs[0])
		}
		t.set("initial-cluster", strings.Join(cluster, ","), n)
		return nil
	})
	t.set("initial-cluster-state", "existing", n)
	m.keys = t.member(via).keys
}

// join adds one member after the other with an empty disk, and waits until each serves.
func (t *trial) join(via int, ns ...int) {
	for _, n := range ns {
		t.wipe(n)
		t.add(n, via, false)
		t.start(n)
		t.await(n)
	}
}

func (t *trial) promote(n, via int) {
	t.retry(fmt.Sprintf("member promote n%d", n), via, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberPromote(ctx, t.member(n).id)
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

// force starts a stopped member once with --force-new-cluster, then restarts it without the flag.
func (t *trial) force(n int) {
	t.set("force-new-cluster", "true", n)
	t.start(n)
	t.await(n)
	t.set("force-new-cluster", "", n)
	t.restart(n)
}

const backupFile = "backup.db"

// backup saves a member's snapshot as backupFile.
func (t *trial) backup(via int) {
	t.retry("snapshot save", via, func(ctx context.Context, c *clientv3.Client) error {
		stream, err := c.Snapshot(ctx)
		if err != nil {
			return err
		}
		defer stream.Close()
		data, err := io.ReadAll(stream)
		return errors.Join(err, os.WriteFile(filepath.Join(t.dir, backupFile), data, 0o600))
	})
}

// restore replaces a stopped member's data directory with backupFile. Runbooks use etcdutl, so both servers get it.
func (t *trial) restore(n int, args ...string) {
	t.wipe(n)
	t.command(t.bin.etcdutl, slices.Concat([]string{"snapshot", "restore", backupFile}, t.member(n).identity(), args)...)
}
