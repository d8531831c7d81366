package server

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Requests and responses reuse memory. Each client still gets its own results, while other requests are abandoned.
func TestResponsesReachTheirCaller(t *testing.T) {
	cli := newCluster(t, 3).client()
	ctx := within(t, poll.Limit)
	var clients sync.WaitGroup
	for i := range 32 {
		clients.Go(func() {
			key, previous := fmt.Sprint("key", i), ""
			for j := range 30 {
				brief, cancel := context.WithTimeout(ctx, rand.N(3*time.Millisecond))
				cli.Do(brief, []clientv3.Op{clientv3.OpGet("other", clientv3.WithKeysOnly()), clientv3.OpPut("other", "x")}[j%2])
				cancel()
				value := strings.Repeat(fmt.Sprint(i, "/", j), 1<<rand.IntN(14))
				put, err := cli.Put(ctx, key, value, clientv3.WithPrevKV())
				if err != nil || string(put.PrevKv.GetValue()) != previous {
					t.Errorf("put %d of %s: wrong previous value, or error %v", j, key, err)
					return
				}
				got, err := cli.Txn(ctx).Then(clientv3.OpGet(key)).Commit()
				if err != nil || len(got.Responses) != 1 {
					t.Errorf("transaction %d of %s: wrong number of results, or error %v", j, key, err)
				}
				get, err := cli.Get(ctx, key)
				if err != nil || len(get.Kvs) != 1 || string(get.Kvs[0].Value) != value || get.Kvs[0].ModRevision != put.Header.Revision {
					t.Errorf("get %d of %s: wrong value or revision, or error %v", j, key, err)
				}
				previous = value
			}
		})
	}
	clients.Wait()
}

// The limits cover a whole member, from socket to socket, for a client that sends a new timeout with each request.
func TestAllocationsPerRequest(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.RPCServer = DefaultConfig().RPCServer })
	slack := 0.0
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		slack = 7 // sync.Pool then drops a quarter of its items, and the compiler optimizes less
	}
	for _, test := range []struct {
		method  string
		request proto.Message
		limit   float64
	}{
		{pb.KV_Put_FullMethodName, &pb.PutRequest{Key: []byte("key"), Value: make([]byte, 256)}, 11},
		{pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("key"), Limit: 1}, 4},
	} {
		got := allocationsPerCall(t, strings.TrimPrefix(c.configs[0].AdvertiseClientURLs, "http://"), test.method, test.request)
		t.Logf("%s: %.1f allocations", test.method, got)
		if got > test.limit+slack {
			t.Errorf("%s: want at most %v", test.method, test.limit+slack)
		}
	}
}

const callsPerBatch = 100

// allocationsPerCall returns the result of the cheapest batch, which excludes the process's background work.
func allocationsPerCall(t *testing.T, address, method string, request proto.Message) float64 {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(poll.Limit))
	in := bufio.NewReader(conn)
	frames := http2.NewFramer(nil, in)
	var results []float64
	for batches := encodeBatches(40, method, request); len(batches) > 0; {
		results = append(results, testing.AllocsPerRun(1, func() {
			conn.Write(batches[0])
			batches = batches[1:]
			for responses := 0; responses < callsPerBatch; {
				f, err := frames.ReadFrameHeader()
				if err != nil {
					t.Fatal(err)
				}
				if f.Type == http2.FrameData { // only a successful call has data
					responses++
				}
				in.Discard(int(f.Length))
			}
		}))
	}
	return slices.Min(results) / callsPerBatch
}

// encodeBatches prepares all bytes of a connection, so that the client allocates nothing during the measurement.
func encodeBatches(count int, method string, request proto.Message) (batches [][]byte) {
	body, _ := proto.Marshal(request)
	body = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
	out, block := bytes.NewBufferString(http2.ClientPreface), new(bytes.Buffer)
	frames, coder := http2.NewFramer(out, nil), hpack.NewEncoder(block)
	frames.WriteSettings()
	frames.WriteWindowUpdate(0, 1<<30)
	for i := range uint32(count * callsPerBatch) {
		block.Reset()
		for _, f := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "test"},
			{"content-type", "application/grpc"}, {"grpc-timeout", fmt.Sprint(1000+i, "S")}, {"client-api-version", "3.7"}} {
			coder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
		}
		frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 2*i + 1, BlockFragment: block.Bytes(), EndHeaders: true})
		frames.WriteData(2*i+1, true, body)
		if (i+1)%callsPerBatch == 0 {
			batches = append(batches, bytes.Clone(out.Next(out.Len())))
		}
	}
	return batches
}
