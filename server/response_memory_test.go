package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Forty clients request all data at once, 32 MiB each, and read nothing: 1.3 GB if
// all were answered. The responses stay within the member's bound and small requests
// are served meanwhile. When the clients are gone all of the memory is released.
func TestHugeRangesAreBounded(t *testing.T) {
	const bound = 64 * mib
	t.Run("by the setting", func(t *testing.T) {
		boundsHugeRanges(t, bound, func(cfg *Config) { cfg.ResponseMemoryBytes = bound })
	})
	t.Run("by the memory limit", func(t *testing.T) {
		boundsHugeRanges(t, bound, withMemory(new(atomic.Int64), 4*bound))
	})
}

func boundsHugeRanges(t *testing.T, bound int64, limit func(*Config)) {
	// The large requests never time out, so a small request that waits behind them fails.
	c := newCluster(t, 1, limit, func(cfg *Config) { cfg.Seams.ResponseTimeout = time.Hour })
	putKeys(t, c, 32, mib)
	s := c.members[0]
	before := memory()
	greedy := make([]*badClient, 40)
	everything := message(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, SortOrder: pb.RangeRequest_DESCEND}) // encoded at once
	for i := range greedy {
		greedy[i] = newBadClient(t, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		stream, err := greedy[i].open("/etcdserverpb.KV/Range")
		if err == nil {
			err = greedy[i].framer.WriteData(stream, true, everything)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "the response memory to fill", func() bool { return s.front.ResponseBytes() >= bound/4 })
	most, mostHeap := int64(0), uint64(0)
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		most, mostHeap = max(most, s.front.ResponseBytes()), max(mostHeap, memory())
		if got, err := c.client().Get(within(t, poll.Limit), "k0001", clientv3.WithKeysOnly()); err != nil || len(got.Kvs) != 1 {
			t.Fatalf("a small request: %v, %v", got, err)
		}
	}
	if most > bound {
		t.Errorf("%d bytes were held, the bound is %d", most, bound)
	}
	if grown := int64(mostHeap) - int64(before); grown > 4*bound { // the garbage collector needs some, too
		t.Errorf("the heap grew by %d MiB", grown>>20)
	}
	t.Logf("held %d MiB at most, heap %d MiB before, %d MiB at most", most>>20, before>>20, mostHeap>>20)
	for _, r := range greedy {
		r.conn.Close()
	}
	waitNoResponseMemory(t, s)
	got, err := c.client().Get(within(t, poll.Limit), "", clientv3.WithPrefix())
	if err != nil || len(got.Kvs) != 32 {
		t.Errorf("afterwards: %d keys, %v", len(got.Kvs), err)
	}
	waitNoResponseMemory(t, s)
}

// Clients that together read many times the bound are all served in the end,
// over gRPC and HTTP, however slow the machine is.
func TestReadersShareResponseMemory(t *testing.T) {
	const patience = 2 * time.Minute
	c := newCluster(t, 1, func(cfg *Config) { cfg.ResponseMemoryBytes, cfg.Seams.ResponseTimeout = 8<<20, patience })
	putKeys(t, c, 12, 256<<10)
	cli := c.client()
	failed := make(chan error, 16)
	read := func(f func() (int, error)) {
		n, err := f()
		if err == nil && n != 12 {
			err = fmt.Errorf("%d keys", n)
		}
		failed <- err
	}
	for range 4 {
		go read(func() (int, error) {
			got, err := cli.Get(within(t, patience), "", clientv3.WithPrefix())
			if err != nil {
				return 0, err
			}
			return len(got.Kvs), nil
		})
		go read(func() (int, error) {
			got, err := cli.Txn(within(t, patience)).Then(clientv3.OpGet("", clientv3.WithPrefix())).Commit()
			if err != nil {
				return 0, err
			}
			return len(got.Responses[0].GetResponseRange().Kvs), nil
		})
		go read(func() (int, error) {
			return readStream(within(t, patience), cli)
		})
	}
	for range 4 {
		go read(func() (int, error) {
			resp, err := http.Post(c.configs[0].ListenClientURLs+"/v3/kv/range", "application/json", strings.NewReader(`{"key":"AA==","range_end":"AA=="}`))
			if err != nil {
				return 0, err
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if resp.StatusCode != http.StatusOK {
				return 0, fmt.Errorf("%s: %s", resp.Status, body)
			}
			return strings.Count(string(body), `"key":`), err
		})
	}
	for range 16 {
		if err := <-failed; err != nil {
			t.Error(err)
		}
	}
	waitNoResponseMemory(t, c.members[0])
}

func readStream(ctx context.Context, cli *clientv3.Client) (keys int, err error) {
	stream, err := pb.NewKVClient(cli.ActiveConnection()).RangeStream(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	for err == nil {
		var chunk *pb.RangeStreamResponse
		if chunk, err = stream.Recv(); err == nil {
			keys += len(chunk.RangeResponse.Kvs)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return keys, err
}

// putKeys puts the keys k0000, k0001 and so on.
func putKeys(t *testing.T, c *cluster, keys, valueBytes int) {
	t.Helper()
	value := strings.Repeat("v", valueBytes)
	for i := range keys {
		if _, err := c.client().Put(within(t, poll.Limit), fmt.Sprintf("k%04d", i), value); err != nil {
			t.Fatal(err)
		}
	}
}

// waitNoResponseMemory waits until no response holds memory.
func waitNoResponseMemory(t *testing.T, s *Server) {
	t.Helper()
	poll.Within(t, poll.Limit/2, func() error { // a call's deadline of a minute releases the memory too
		if held := s.front.ResponseBytes(); held != 0 {
			return fmt.Errorf("%d bytes are still held", held)
		}
		return nil
	})
}
