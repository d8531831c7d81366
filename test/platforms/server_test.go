package platforms

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// patience is the limit for any one step under an emulator.
const patience = 3 * time.Minute

// testServer takes three members through snapshots, WAL truncation, a snapshot transfer and kills. At the end the native
// build takes over one member's data directory.
func testServer(t *testing.T, b, native *build) {
	cluster := proc.NewForTest(t, proc.Options{Binary: b.holdfast, Members: 3, Args: []string{"--snapshot-catchup-entries=1", "--election-timeout=3000"}})
	s := &store{t: t, Cluster: cluster, acknowledged: map[string]string{}}
	s.start(s.Members...)
	s.put("first", "value")
	s.checkLock(b)

	behind := s.Members[2]
	s.must(behind.Kill())
	s.writeUntilTruncated()
	s.start(behind)
	s.verify()
	if len(s.files(behind, "*.snap")) == 0 {
		t.Error("the member caught up without a snapshot")
	}

	s.put("last", "value")
	s.must(s.KillAll())
	behind.SetBinary(native.holdfast)
	s.start(s.Members...)
	s.verify()
}

// store is a cluster and the writes that it has acknowledged.
type store struct {
	*proc.Cluster
	t            *testing.T
	acknowledged map[string]string
}

func (s *store) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%v\n%s", err, s.LogTails(15))
	}
}

func (s *store) start(members ...*proc.Member) {
	s.t.Helper()
	for _, m := range members {
		s.must(m.Start())
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	s.must(s.WaitReady(ctx))
}

// ask repeats a request at a member until it succeeds.
func (s *store) ask(m *proc.Member, request func(context.Context, *clientv3.Client) error) {
	s.t.Helper()
	s.must(ask(s.t.Context(), m.ClientURL, request))
}

func ask(ctx context.Context, endpoint string, request func(context.Context, *clientv3.Client) error) error {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if err := request(ctx, client); err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (s *store) put(key, value string) (revision int64) {
	s.t.Helper()
	s.ask(s.Members[0], func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Put(ctx, key, value)
		if err == nil {
			revision = r.Header.Revision
		}
		return err
	})
	s.acknowledged[key] = value
	return revision
}

func (s *store) files(m *proc.Member, pattern string) []string {
	var found []string
	s.must(filepath.WalkDir(m.DataDir, func(path string, _ os.DirEntry, _ error) error { // files may vanish meanwhile
		if ok, _ := filepath.Match(pattern, filepath.Base(path)); ok {
			found = append(found, path)
		}
		return nil
	}))
	return found
}

// checkLock starts a second process on a running member's data directory.
func (s *store) checkLock(b *build) {
	client, peer := "http://"+proc.UnusedAddress(s.t), "http://"+proc.UnusedAddress(s.t)
	out, err := b.command(s.t, "--name=n1", "--data-dir="+s.Members[0].DataDir, "--listen-client-urls="+client, "--advertise-client-urls="+client, "--listen-peer-urls="+peer).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "another process") {
		s.t.Fatalf("a second process on one data directory: %v\n%s", err, out)
	}
}

// writeUntilTruncated writes until the two running members have dropped their first WAL segment.
func (s *store) writeUntilTruncated() {
	const first = "0000000000000001.wal"
	kept := func() int { return len(s.files(s.Members[0], first)) + len(s.files(s.Members[1], first)) }
	if kept() != 2 {
		s.t.Fatalf("the members have no %s", first)
	}
	for i := 0; kept() > 0; i++ {
		if i == 1500 {
			s.t.Fatalf("no WAL truncation after %d MiB\n%s", i, s.LogTails(15))
		}
		revision := s.put(fmt.Sprint("large-", i%8), strings.Repeat(rand.Text(), 1<<20/26))
		if i%16 == 15 {
			s.ask(s.Members[0], func(ctx context.Context, c *clientv3.Client) error {
				_, _ = c.Compact(ctx, revision) // only saves memory
				return nil
			})
		}
	}
}

// verify reads every acknowledged write from every member.
func (s *store) verify() {
	s.t.Helper()
	for _, m := range s.Members {
		for key, want := range s.acknowledged {
			s.ask(m, func(ctx context.Context, c *clientv3.Client) error {
				r, err := c.Get(ctx, key)
				if err == nil && (len(r.Kvs) != 1 || string(r.Kvs[0].Value) != want) {
					s.t.Errorf("%s has lost the last write to %s", m.Name, key)
				}
				return err
			})
		}
	}
}
