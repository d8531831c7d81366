package server

import (
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/holdfast-db/holdfast/internal/test/fuzz"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
)

// FuzzClientPort: after any bytes on the client port the connection ends, and
// the member goes on. (It does if it answers the next input.)
func FuzzClientPort(f *testing.F) {
	c := newCluster(f, 1, func(cfg *Config) { cfg.Seams.HandshakeTimeout = time.Hour }) // only the input's end closes a connection
	address := strings.TrimPrefix(c.configs[0].ListenClientURLs, "http://")
	for _, sent := range protocolStarts() {
		f.Add(sent)
	}
	f.Add(fuzz.Bytes(1, 100))
	f.Fuzz(func(t *testing.T, sent []byte) {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(poll.Limit))
		_, _ = conn.Write(sent) // the member may close the connection early
		_ = conn.(*net.TCPConn).CloseWrite()
		if _, err := io.Copy(io.Discard, conn); err != nil && strings.Contains(err.Error(), "timeout") {
			t.Fatalf("the connection stays open after %q", sent)
		}
	})
}

// protocolStarts returns beginnings of HTTP/1.1, HTTP/2 and TLS.
func protocolStarts() [][]byte {
	put := request("/etcdserverpb.KV/Put", message(&pb.PutRequest{Key: []byte("k"), Value: []byte("v")}))
	watch := request("/etcdserverpb.Watch/Watch", message(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}}))
	return [][]byte{
		nil, []byte("P"), []byte(http2.ClientPreface), []byte(http2.ClientPreface[:20]), []byte("PRI * HTTP/1.1\r\n\r\n"),
		[]byte("GET /health HTTP/1.1\r\nHost: a\r\n\r\n"), []byte("GET /version HTTP/1.0\r\n\r\n"), []byte("POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n{\"key\":\"aw==\"}"),
		[]byte("POST /v3/watch HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n"), []byte("OPTIONS * HTTP/1.1\r\nOrigin: x\r\n\r\n"),
		{0x16, 3, 1, 0, 5, 1, 0, 0, 1, 3}, put, watch, append(slices.Clone(put[:len(put)-4]), 0xff, 0xff, 0xff, 0xff),
		request("/nothing", nil), request("", nil), request("/etcdserverpb.KV/Put", []byte{1, 0, 0, 0, 1, 0}), request("/etcdserverpb.KV/Put", []byte{0, 0xff, 0xff, 0xff, 0xff}),
		request("/etcdserverpb.Maintenance/Snapshot", message(&pb.SnapshotRequest{})),
	}
}

// request returns all bytes that a gRPC client sends for a request.
func request(method string, body []byte) []byte {
	var out, header strings.Builder
	out.WriteString(http2.ClientPreface)
	framer := http2.NewFramer(&out, nil)
	_ = framer.WriteSettings()
	coder := hpack.NewEncoder(&header)
	for _, field := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "x"}, {"content-type", "application/grpc"}, {"te", "trailers"}} {
		_ = coder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}
	_ = framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte(header.String()), EndHeaders: true})
	_ = framer.WriteData(1, true, body)
	return []byte(out.String())
}

// FuzzConfig: accepted URLs, clusters and feature gates become consistent settings.
func FuzzConfig(f *testing.F) {
	f.Add("http://127.0.0.1:1", "http://127.0.0.1:2", "default=http://127.0.0.1:2", "LeaseCheckpoint=true")
	f.Add("http://0.0.0.0:1,unix:///s", "http://a:2,http://a:3", "default=http://a:2,default=http://a:3,b=http://b:1", "AllAlpha=true,AllBeta=false")
	f.Add("x", "", "=", "a=")
	f.Fuzz(func(t *testing.T, client, peer, cluster, gates string) {
		c := DefaultConfig()
		c.DataDir = "d"
		c.ListenClientURLs, c.AdvertiseClientURLs, c.InitialAdvertisePeerURLs, c.InitialCluster, c.FeatureGates = client, client, peer, cluster, gates
		s, err := settings.CheckNew(c) // check alone leaves the IDs unset if only a first start would fail
		if err != nil {
			if err.Error() == "" {
				t.Fatal("an error without a text")
			}
			return
		}
		if s.Member == 0 || s.Cluster == 0 || len(s.AdvertisePeer) == 0 {
			t.Fatalf("%+v", s)
		}
		for _, u := range s.AdvertisePeer {
			if _, err := url.Parse(u.String()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
