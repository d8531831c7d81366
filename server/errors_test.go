package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/raft"
)

// promisesNoEffect returns whether the manual lists an error's text under "No effect".
func promisesNoEffect(t *testing.T) func(error) bool {
	page, err := os.ReadFile("../docs/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### No effect")
	section, _, _ = strings.Cut(section, "\n#")
	var texts []string
	for _, row := range regexp.MustCompile(`(?m)^\|[^|]*`).FindAllString(section, -1) {
		for _, quoted := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row, -1) {
			texts = append(texts, regexp.MustCompile(`\b[NM]\b`).ReplaceAllString(regexp.QuoteMeta(quoted[1]), `\d+`))
		}
	}
	listed := regexp.MustCompile(strings.Join(texts, "|"))
	return func(err error) bool { return listed.MatchString(status.Convert(err).Message()) }
}

// Writes with large responses go to a follower whose response memory is taken by clients that read
// nothing. Each write changes a key of its own, which is read back from the leader afterwards: a write
// that succeeded must be there, and one whose error promises "no effect" must not.
func TestErrorsKeepTheirPromise(t *testing.T) {
	noEffect := promisesNoEffect(t)
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.ResponseMemoryBytes, cfg.QuotaBytes = 8*mib, 16*mib
		cfg.Seams.ResponseTimeout, cfg.Seams.ResponseBytes = 100*time.Millisecond, 500_000
	})
	leader := c.leader()
	follower := (leader + 1) % 3
	ctx, oracle, cli := within(t, 2*time.Minute), c.client(leader), c.client(follower)
	large := strings.Repeat("x", 100_000)
	put := func(key, value string) clientv3.Op { return clientv3.OpPut(key, value) }
	then := func(ops ...clientv3.Op) clientv3.Op { return clientv3.OpTxn(nil, ops, nil) }
	all, prev := clientv3.WithPrefix(), clientv3.WithPrevKV()
	kinds := map[string]func(key string) clientv3.Op{
		"put":            func(k string) clientv3.Op { return put(k, "new") },
		"put prev_kv":    func(k string) clientv3.Op { return clientv3.OpPut(k, "new", prev) },
		"delete prev_kv": func(k string) clientv3.Op { return clientv3.OpDelete(k, prev) },
		"delete range":   func(k string) clientv3.Op { return clientv3.OpDelete(k, prev, all) },
		"txn get":        func(k string) clientv3.Op { return then(put(k, "new"), clientv3.OpGet("big/0")) },
		"txn list":       func(k string) clientv3.Op { return then(put(k, "new"), clientv3.OpGet("big/0", all)) },
		"txn nested":     func(k string) clientv3.Op { return then(then(put(k, "new")), clientv3.OpGet("big/0")) },
		"txn over limit": func(k string) clientv3.Op { return then(put(k, "new"), clientv3.OpGet("big/", all)) },
		"txn sorted": func(k string) clientv3.Op {
			return then(put(k, "new"), clientv3.OpGet("big/", all, clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend)))
		},
		"txn bad lease": func(k string) clientv3.Op { return then(put(k, "new"), clientv3.OpPut("l", "", clientv3.WithLease(5))) },
		"too large":     func(k string) clientv3.Op { return put(k, strings.Repeat(large, 17)) },
		"over quota":    func(k string) clientv3.Op { return put(k, strings.Repeat(large, 14)) },
	}
	type write struct {
		kind, key string
		before    int64
		err       error
	}
	var writes []*write
	create := func(key string) int64 {
		r, err := oracle.Put(ctx, key, large)
		if err != nil {
			t.Fatal(err)
		}
		return r.Header.Revision
	}
	for i := range 6 {
		create(fmt.Sprint("big/", i))
		for kind := range kinds {
			key := fmt.Sprintf("w/%s/%d", kind, i)
			writes = append(writes, &write{kind: kind, key: key, before: create(key)})
		}
	}
	for i := range 24 { // the quota has room for some of the large puts
		create(fmt.Sprint("ballast/", i))
	}
	if _, err := cli.Get(ctx, "l"); err != nil { // the follower has applied them
		t.Fatal(err)
	}
	for range 8 {
		stalledClient(t, c, follower).calls(10, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("big/0")})
	}
	poll.Until(t, "the response memory to fill", func() bool { return c.members[follower].front.ResponseBytes() > 2*mib-100_000 })
	plain, err := grpc.NewClient(strings.TrimPrefix(cli.Endpoints()[0], "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	noError(t, err)
	defer plain.Close()
	for _, end := range []string{"", "big/1"} { // the fast path and the slow path
		poll.Until(t, "a read to be rejected", func() bool {
			_, err = pb.NewKVClient(plain).Range(ctx, &pb.RangeRequest{Key: []byte("big/0"), RangeEnd: []byte(end)})
			return err != nil
		})
		if status.Code(err) != codes.Unavailable {
			t.Errorf("clients don't retry a read after %v", err)
		}
	}

	for _, overQuota := range []bool{false, true} {
		var writers sync.WaitGroup
		for _, w := range writes {
			if overQuota && w.kind == "over quota" {
				_, w.err = cli.Do(ctx, kinds[w.kind](w.key))
			} else if !overQuota && w.kind != "over quota" {
				writers.Go(func() { _, w.err = cli.Do(ctx, kinds[w.kind](w.key)) })
			}
		}
		writers.Wait()
	}

	seen := map[string]bool{}
	for _, w := range writes {
		got, err := oracle.Get(ctx, w.key, clientv3.WithKeysOnly())
		if err != nil {
			t.Fatal(err)
		}
		applied := len(got.Kvs) == 0 || got.Kvs[0].ModRevision != w.before
		if w.err == nil && !applied || w.err != nil && noEffect(w.err) && applied {
			t.Errorf("%s: error %v, applied: %v", w.key, w.err, applied)
		}
		seen[fmt.Sprintf("%s: %v, applied: %v\n", w.kind, w.err, applied)] = true
	}
	for _, want := range []string{
		"put: <nil>, applied: true", "delete range: .*too many requests, applied: false", "put prev_kv: .*timed out, applied: true",
		"txn over limit: .*more than the limit.*applied: false", "txn sorted: .*request was applied.*applied: true",
		"over quota: .*space exceeded", "too large: .*too large", "txn bad lease: .*lease not found",
	} {
		if !regexp.MustCompile(want).MatchString(fmt.Sprint(seen)) {
			t.Errorf("no write ended as %q:\n%v", want, seen)
		}
	}
}

func TestExpiredPutIsNotStored(t *testing.T) {
	c := newCluster(t, 1)
	r := newBadClient(t, c)
	r.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	r.calls(1, pb.KV_Put_FullMethodName, &pb.PutRequest{Key: []byte("late")}, hpack.HeaderField{Name: "grpc-timeout", Value: "1n"})
	r.conn.SetReadDeadline(time.Now().Add(poll.Limit))
	for ended := false; !ended; {
		f, err := r.framer.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		ended = f.Header().StreamID == 1 && (f.Header().Type == http2.FrameRSTStream || f.Header().Flags.Has(http2.FlagHeadersEndStream))
	}
	wantNoKey(t, c, "late")
}

// A put whose client gives up while the member has no leader is not proposed after the election.
func TestAbandonedPutIsNotProposedLater(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	cli := c.client(0)
	if _, err := cli.Get(within(t, poll.Limit), "late"); err != nil {
		t.Fatal(err)
	}
	if err := c.members[1].Stop(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the loss of the leader", func() bool { // a candidate may still win with the vote of the stopped member
		st := c.members[0].Status().Raft
		return st.Leader == 0 && st.Role != raft.Candidate
	})
	if _, err := cli.Put(within(t, 200*time.Millisecond), "late", ""); err != context.DeadlineExceeded {
		t.Fatal(err)
	}
	// The read follows the put on one connection. The member must notice the cancellation well before
	// its own request timeout.
	_, err := cli.Get(within(t, poll.Limit), "late", clientv3.WithSerializable())
	noError(t, err)
	poll.Within(t, c.members[0].settings.RequestTimeout()/2, func() error {
		if !strings.Contains(fetch(t, c.configs[0].AdvertiseClientURLs+"/metrics"), "\netcd_server_proposals_pending 0\n") {
			return errors.New("the abandoned put is still pending")
		}
		return nil
	})
	time.Sleep(300 * time.Millisecond) // the next tick removes the put from the queue
	c.start(1)
	c.ready(1)
	wantNoKey(t, c, "late")
}

// wantNoKey checks that a key is absent after a later write through the first member.
func wantNoKey(t *testing.T, c *cluster, key string) {
	t.Helper()
	got, err := c.client(0).Txn(within(t, poll.Limit)).Then(clientv3.OpPut("barrier", ""), clientv3.OpGet(key)).Commit()
	if err != nil || got.Responses[1].GetResponseRange().Count != 0 {
		t.Errorf("%v, %v", got, err)
	}
}
