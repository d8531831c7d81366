package server

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// awaitRemoved waits until a member has noticed the loss, and checks what its clients see.
func (c *cluster) awaitRemoved(t *testing.T, i int) {
	t.Helper()
	poll.Until(t, "the member to notice the removal", func() bool { return c.members[i].Status().DataDirRemoved != "" })
	cli, url := c.client(i), c.configs[i].AdvertiseClientURLs
	if _, err := cli.Put(within(t, poll.Limit), "late", "v"); err == nil || !strings.Contains(err.Error(), "data directory was removed") {
		t.Errorf("put: %v", err)
	}
	if st, err := cli.Status(within(t, poll.Limit), url); err != nil || st.Leader != 0 || !strings.Contains(strings.Join(st.Errors, "\n"), "[data-dir-removed] ") {
		t.Errorf("status: %v, %v", st, err)
	}
	for path, passes := range map[string]bool{"/health": false, "/readyz": false, "/livez": true, "/health?serializable=true": true} {
		resp, err := http.Get(url + path)
		noError(t, err)
		body, err := io.ReadAll(resp.Body)
		noError(t, err, resp.Body.Close())
		if (resp.StatusCode == http.StatusOK) != passes || strings.Contains(string(body), "[data-dir-removed]") == passes {
			t.Errorf("%s: %s %s", path, resp.Status, body)
		}
	}
}

func snapshotRevision(t *testing.T, cli *clientv3.Client) int64 {
	t.Helper()
	found, err := interchange.Verify(fileWith(t, downloadSnapshot(t, cli)))
	noError(t, err)
	return found.Revision
}

func TestDataDirRemoved(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(Config) error{
		"data directory": func(c Config) error { return os.RemoveAll(c.DataDir) },
		"WAL directory":  func(c Config) error { return os.Rename(c.WALDir, c.WALDir+".old") },
		"segment":        func(c Config) error { return os.Remove(filepath.Join(c.WALDir, "0000000000000001.wal")) },
		"replaced super": func(c Config) error { return os.Rename(fileWith(t, nil), filepath.Join(c.WALDir, "super")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, func(c *Config) { c.WALDir = c.DataDir + "-wal" })
			t.Cleanup(c.ignoreStopErrors)
			put, err := c.client().Put(within(t, poll.Limit), "k", "v")
			noError(t, err, lose(c.configs[0]))
			c.awaitRemoved(t, 0)
			if got := snapshotRevision(t, c.client()); got != put.Header.Revision {
				t.Errorf("the snapshot has revision %d, want %d", got, put.Header.Revision)
			}
		})
	}
}

// ignoreStopErrors stops the members: a WAL whose files are gone may fail to close.
func (c *cluster) ignoreStopErrors() {
	for _, s := range c.members {
		_ = s.Stop()
	}
	c.members = nil
}

// A busy member fails to write a snapshot before the periodic check runs. The process must survive.
func TestDataDirRemovedUnderLoad(t *testing.T) {
	c := newCluster(t, 1, func(c *Config) { c.Seams.SnapshotLogBytes = 16 << 10 })
	t.Cleanup(c.ignoreStopErrors)
	cli, acknowledged := c.client(), int64(0)
	put := func(timeout time.Duration) error {
		resp, err := cli.Put(within(t, timeout), "k", strings.Repeat("v", 8<<10))
		if err == nil {
			acknowledged = resp.Header.Revision
		}
		return err
	}
	for range 50 { // the member's own removal of snapshots is not a loss
		noError(t, put(poll.Limit))
	}
	noError(t, os.Rename(c.configs[0].DataDir, c.configs[0].DataDir+".old"))
	for began := time.Now(); put(time.Second) == nil; {
		if time.Since(began) > poll.Limit {
			t.Fatal("writes are still acknowledged")
		}
	}
	c.awaitRemoved(t, 0)
	if got := snapshotRevision(t, cli); got < acknowledged {
		t.Errorf("the snapshot has revision %d, but %d was acknowledged", got, acknowledged)
	}
	_ = c.members[0].Stop() // see ignoreStopErrors
	noError(t, os.Rename(c.configs[0].DataDir+".old", c.configs[0].DataDir))
	c.start(0)
	c.ready(0)
	if got := c.members[0].Status().Revision; got < acknowledged {
		t.Errorf("the directory that was moved back has revision %d, but %d was acknowledged", got, acknowledged)
	}
}

// The majority continues without its leader. A follower without files then no longer counts.
func TestDataDirRemovedInCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	t.Cleanup(c.ignoreStopErrors)
	lose := func(i int) {
		noError(t, os.Rename(c.configs[i].DataDir, c.configs[i].DataDir+".old"))
		c.awaitRemoved(t, i)
	}
	first := c.leader()
	lose(first)
	second := c.leader()
	cli := c.client(second)
	_, err := cli.Put(within(t, poll.Limit), "k", "v")
	noError(t, err)
	lose(3 - first - second)
	if _, err := cli.Put(within(t, 500*time.Millisecond), "k", "v"); err == nil {
		t.Error("a write was acknowledged with one disk of three")
	}
}

func TestDataDirRemovedWithAuth(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.BcryptCost = 4 })
	t.Cleanup(c.ignoreStopErrors)
	admin, ctx := c.client(), within(t, poll.Limit)
	ok := func(_ any, err error) { t.Helper(); noError(t, err) }
	ok(admin.Put(ctx, "k", "v"))
	ok(admin.UserAdd(ctx, "root", "secret"))
	ok(admin.UserAdd(ctx, "guest", "secret"))
	ok(admin.UserGrantRole(ctx, "root", "root"))
	ok(admin.AuthEnable(ctx))
	noError(t, os.Rename(c.configs[0].DataDir, c.configs[0].DataDir+".old"))
	poll.Until(t, "the member to notice the removal", func() bool { return c.members[0].Status().DataDirRemoved != "" })
	save := func(user, password string) error {
		cli, err := clientv3.New(clientv3.Config{Endpoints: admin.Endpoints(), Username: user, Password: password, Context: ctx, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		defer cli.Close()
		stream, err := cli.Snapshot(ctx)
		if err == nil {
			_, err = io.Copy(io.Discard, stream)
		}
		return err
	}
	noError(t, save("root", "secret"))
	for _, c := range [][3]string{{"root", "wrong", "authentication failed"}, {"guest", "secret", "permission denied"}, {"", "", "user name is empty"}} {
		if err := save(c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: %v", c, err)
		}
	}
}
