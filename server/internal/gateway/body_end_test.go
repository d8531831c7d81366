package gateway

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// stoppingWatch is a watch service that fails each stream, optionally after its first request.
type stoppingWatch struct {
	pb.UnimplementedWatchServer
	receives bool
}

func (s stoppingWatch) Watch(stream grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]) error {
	if err := stream.Send(&pb.WatchResponse{Created: true}); err != nil {
		return err
	}
	if s.receives {
		stream.Recv()
	}
	time.Sleep(20 * time.Millisecond) // grpc-gateway now waits for the service, or for the body
	return rpctypes.ErrGRPCStopped
}

// dialStoppingWatch returns a connection to a gateway for the service.
func dialStoppingWatch(t *testing.T, service stoppingWatch) (net.Conn, *bufio.Reader) {
	conn := newConn(&echo{})
	pb.RegisterWatchServer(conn, service)
	server := httptest.NewServer(New(conn))
	t.Cleanup(server.Close)
	client, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	client.SetDeadline(time.Now().Add(poll.Limit))
	return client, bufio.NewReader(client)
}

func expectStopped(t *testing.T, responses *bufio.Reader) {
	t.Helper()
	response, err := http.ReadResponse(responses, nil)
	if err != nil {
		t.Fatal(err)
	}
	if lines, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(lines), "server stopped") {
		t.Fatalf("response %q, error %v", lines, err)
	}
}

// The connection of a stream that ends before its body is closed: the server neither waits for the
// rest of the body nor parses the rest as a request.
func TestStreamEndsBeforeBody(t *testing.T) {
	const post = "POST /v3/watch HTTP/1.1\r\nHost: a\r\n"
	for framing, request := range map[string]string{
		"chunked": post + "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n",
		"length":  post + "Content-Length: 100\r\n\r\n{}",
	} {
		for moment, service := range map[string]stoppingWatch{"between reads": {}, "during a read": {receives: true}} {
			t.Run(framing+" "+moment, func(t *testing.T) {
				t.Parallel()
				client, responses := dialStoppingWatch(t, service)
				io.WriteString(client, request)
				expectStopped(t, responses)
				if rest, err := io.ReadAll(responses); err != nil || len(rest) > 0 {
					t.Errorf("the connection was not closed: read %q, error %v", rest, err)
				}
			})
		}
	}
}

// A stream whose body has arrived leaves the connection usable, even if the body was not read.
func TestStreamWithWholeBodyKeepsConnection(t *testing.T) {
	client, responses := dialStoppingWatch(t, stoppingWatch{})
	for _, body := range []string{"{}", "{}" + strings.Repeat(" ", 2000), "{}"} {
		request, _ := http.NewRequest(http.MethodPost, "http://a/v3/watch", strings.NewReader(body))
		if err := request.Write(client); err != nil {
			t.Fatal(err)
		}
		expectStopped(t, responses)
		time.Sleep(2 * restTimeout) // a deadline that was left on the connection would expire
	}
}
