package rpc

import (
	"bufio"
	"bytes"
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	testpb "google.golang.org/grpc/interop/grpc_testing"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// BenchmarkUnary sends batches of calls on one connection, and compares the server's cost per call with grpc-go's. The
// client encodes its frames in advance, so its own cost is negligible.
func BenchmarkUnary(b *testing.B) {
	for _, batch := range []int{1, 100} {
		for _, name := range []string{"server=holdfast", "server=grpc-go"} {
			b.Run(name+"/calls="+map[int]string{1: "1", 100: "100"}[batch], func(b *testing.B) {
				address := ""
				if name == "server=holdfast" {
					address = startServer(b).address
				} else {
					s := grpc.NewServer(grpc.ForceServerCodecV2(encoding.GetCodecV2("proto")), grpc.NumStreamWorkers(512))
					testpb.RegisterTestServiceServer(s, &testService{})
					l, err := net.Listen("tcp", "127.0.0.1:0")
					if err != nil {
						b.Fatal(err)
					}
					go s.Serve(l)
					b.Cleanup(s.Stop)
					address = l.Addr().String()
				}
				benchmarkCalls(b, (&testServer{address: address}).raw(b), batch)
			})
		}
	}
}

// cpuTime returns the CPU time of this process, including the client. Other processes affect it little.
func cpuTime() int64 {
	return platform.CPUTime().Nanoseconds()
}

func benchmarkCalls(b *testing.B, r *rawClient, batch int) {
	r.conn.SetDeadline(time.Time{})
	r.framer.WriteWindowUpdate(0, 1<<30)
	var out bytes.Buffer
	in := bufio.NewReader(r.conn)
	frames := http2.NewFramer(&out, in)
	body := framed(&testpb.SimpleRequest{ResponseSize: 20, Payload: payload(256)})
	id := uint32(1)
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime()
	defer func() { b.ReportMetric(float64(cpuTime()-before)/float64(b.N)/1e3, "cpu-µs/op") }()
	for left := b.N; left > 0; left -= batch {
		n := min(batch, left)
		out.Reset()
		for range n {
			frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: r.fields(), EndHeaders: true})
			frames.WriteData(id, true, body)
			id += 2
		}
		r.conn.Write(out.Bytes())
		for done := 0; done < n; {
			f, err := frames.ReadFrameHeader()
			if err != nil {
				b.Fatal(err)
			}
			if f.Type == http2.FrameHeaders && f.Flags.Has(http2.FlagHeadersEndStream) {
				done++
			}
			in.Discard(int(f.Length))
		}
	}
}
