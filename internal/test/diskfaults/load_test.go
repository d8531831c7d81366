package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// underLoad is a cluster of three while clients write.
type underLoad struct {
	series
	t    testing.TB
	load *load
}

func newUnderLoad(t testing.TB, binary string, args ...string) *underLoad {
	u := &underLoad{t: t, series: series{server: holdfast(binary)}}
	u.cluster = proc.StartForTest(t, proc.Options{Binary: binary, Members: 3, Args: args, Env: []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}})
	if err := u.keys.write(t.Context(), u.cluster.Members, groupKeys); err != nil {
		t.Fatal(err)
	}
	u.load = startLoad(t, u.cluster.Members)
	return u
}

func (u *underLoad) zeroSector(m *proc.Member) error {
	place, err := u.server.locate(m.DataDir, keyName(groupKeys/2))
	if err != nil {
		return err
	}
	return zero(place.file, place.value/sectorBytes*sectorBytes, sectorBytes)
}

func (u *underLoad) awaitBack(i int) {
	u.t.Helper()
	begin, members := time.Now(), u.cluster.Members
	u.victim, u.others = members[i], []*proc.Member{members[(i+1)%3], members[(i+2)%3]}
	ctx, cancel := context.WithTimeout(u.t.Context(), recoveryTime)
	defer cancel()
	if err := u.victim.WaitReady(ctx); err != nil {
		u.t.Fatal(err)
	}
	if !u.series.awaitBack(ctx, &result{}) {
		u.t.Fatalf("%s is not back", u.victim.Name)
	}
	u.t.Logf("%s is back after %v", u.victim.Name, time.Since(begin))
}

// end checks that each member has all that was acknowledged, and that the one which had a fault votes.
func (u *underLoad) end(faulty *proc.Member) {
	u.t.Helper()
	u.load.end()
	for i, m := range u.cluster.Members {
		u.awaitBack(i)
		u.load.mustBeOn(m)
	}
	u.awaitBack(slices.Index(u.cluster.Members, faulty))
	if voter, err := u.votes(u.t.Context()); err != nil || !voter {
		u.t.Errorf("two members are no majority: %v", err)
	}
}

// load is a few clients that write while members come and go.
type load struct {
	t        testing.TB
	cancel   context.CancelFunc
	clients  sync.WaitGroup
	written  [4]atomic.Int64 // acknowledged keys of each client
	retries  [4]int
	timeouts [4]int // retries after the server's request timeout
	slowest  [4]time.Duration
}

func startLoad(t testing.TB, members []*proc.Member) *load {
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{t: t, cancel: cancel}
	for i := range l.written {
		l.clients.Go(func() {
			c, err := connect(members...)
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			for ctx.Err() == nil {
				if err := l.put(c, i); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	return l
}

func loadKey(client int, n int64) string { return fmt.Sprintf("load/%d/%06d", client, n) }

// put writes a client's next key. "Unavailable" is what clients are told when the leader changes or their member ends;
// they try again, and nothing else may go wrong.
func (l *load) put(c *clientv3.Client, client int) error {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	for {
		_, err := c.Put(ctx, loadKey(client, l.written[client].Load()), "v")
		if err == nil {
			l.written[client].Add(1)
			l.slowest[client] = max(l.slowest[client], time.Since(begin))
			return nil
		}
		var refused rpctypes.EtcdError
		if status.Code(err) != codes.Unavailable && !(errors.As(err, &refused) && refused.Code() == codes.Unavailable) {
			return err
		}
		l.retries[client]++
		if strings.Contains(err.Error(), "request timed out") {
			l.timeouts[client]++
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// acknowledged returns the number of acknowledged keys of each client.
func (l *load) acknowledged() (keys [4]int64) {
	for client := range keys {
		keys[client] = l.written[client].Load()
	}
	return keys
}

// awaitWrites waits until each client has n more acknowledged keys. The time limit applies to each key, so a slow disk
// doesn't fail the test.
func (l *load) awaitWrites(n int64) {
	l.t.Helper()
	for client, before := range l.acknowledged() {
		for key := before; key < before+n; key++ {
			poll.Until(l.t, loadKey(client, key), func() bool { return l.written[client].Load() > key })
		}
	}
}

func (l *load) end() {
	l.cancel()
	l.clients.Wait()
	l.t.Logf("acknowledged %v, tried again %v, the slowest took %v", l.acknowledged(), l.retries, l.slowest)
}

// mustBeOn checks that a member has every acknowledged key. It may ask the leader how far it must be, and answers from
// its own data.
func (l *load) mustBeOn(m *proc.Member) {
	l.t.Helper()
	c, err := connect(m)
	if err != nil {
		l.t.Fatal(err)
	}
	defer c.Close()
	for client, n := range l.acknowledged() {
		got, err := c.Get(l.t.Context(), fmt.Sprintf("load/%d/", client), clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			l.t.Fatal(err)
		}
		if got.Count < n || n == 0 {
			l.t.Errorf("%s has %d of %d keys of client %d", m.Name, got.Count, n, client)
		}
	}
}
