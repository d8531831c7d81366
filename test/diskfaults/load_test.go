package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/test/runner"
	"github.com/holdfast-db/holdfast/test/writers"
)

// underLoad is a cluster of three while clients write.
type underLoad struct {
	*cluster
	load *load
}

// runUnderLoad performs steps on a cluster with this value of --test-disk. The steps return the member
// that had a fault. Each member must then have all acknowledged keys, and the faulty one must vote.
func runUnderLoad(t testing.TB, testDisk string, steps func(*underLoad) (faulty int)) *load {
	u, trial, s := &underLoad{}, newTrial(t), holdfast()
	trial.Env = []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}
	s.flags = map[string]string{"test-disk": testDisk}
	err := trial.Try(func() {
		u.cluster = newCluster(trial, s)
		u.startReady(all...)
		u.write(groupKeys, all...)
		u.load = startLoad(t, trial)
		faulty := steps(u)
		u.load.end()
		u.awaitBack(all...)
		u.Must("check the members", u.verdict())
		u.victim, u.others = faulty, []int{all[faulty%3], all[(faulty+1)%3]}
		if !u.victimVotes() {
			t.Error("two members are no majority")
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return u.load
}

// awaitBack waits until these members have logged that they serve, and have all keys.
func (u *underLoad) awaitBack(ns ...int) {
	u.awaitReady(recoveryTime, ns...)
	u.Await(ns...)
}

func (u *underLoad) zeroSector(n int) {
	u.Must("zero a sector", zeroSector(u.locate(n, keyName(groupKeys/2))))
}

// load is a few clients that write while members come and go.
type load struct {
	t        testing.TB
	ledger   *runner.Ledger
	writers  *writers.Group
	retries  [4]int
	timeouts [4]int // retries after the server's request timeout
	slowest  [4]time.Duration
}

func startLoad(t testing.TB, trial *runner.Trial) *load {
	l := &load{t: t, ledger: trial.Member(1).Ledger}
	var clients []*clientv3.Client
	for range l.retries {
		c, err := trial.Connect(t.Context(), all...)
		trial.Must("connect", err)
		clients = append(clients, c)
	}
	// The end of the load doesn't cancel a put, so that the ledger knows the outcome of every key.
	l.writers = writers.Start(t, string(runner.Kept)+"load/", clients, func(_ context.Context, client int, key string) error {
		time.Sleep(5 * time.Millisecond)
		return l.put(clients[client], client, key)
	})
	return l
}

// put writes a client's next key. "Unavailable" is what clients are told when the leader changes or their member ends;
// they try again, and nothing else may go wrong.
func (l *load) put(c *clientv3.Client, client int, key string) error {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	for {
		_, err := c.Put(ctx, key, "v")
		if err == nil {
			l.ledger.Record(key, "v")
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

// awaitWrites waits until each client has n more acknowledged keys. The time limit applies to each key, so a slow disk
// doesn't fail the test.
func (l *load) awaitWrites(n int) {
	l.t.Helper()
	for client, before := range l.writers.Counts() {
		for key := before; key < before+n; key++ {
			poll.Until(l.t, fmt.Sprintf("key %d of client %d", key, client), func() bool { return l.writers.Counts()[client] > key })
		}
	}
}

func (l *load) end() {
	l.writers.Stop()
	l.t.Logf("acknowledged %v, tried again %v, the slowest took %v", l.writers.Counts(), l.retries, l.slowest)
	if slices.Contains(l.writers.Counts(), 0) {
		l.t.Error("a client has written nothing")
	}
}
