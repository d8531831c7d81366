package rpc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Messages of all sizes arrive whole, in both directions, also compressed.
func TestUnaryCall(t *testing.T) {
	client := startServer(t).client(t, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
	for _, options := range [][]grpc.CallOption{nil, {grpc.UseCompressor(gzip.Name)}} {
		for _, size := range []int32{0, 1, 1000, frameBytes - 5, frameBytes, 70_000, 3 << 20, 20 << 20} {
			request := &testpb.SimpleRequest{ResponseSize: size, Payload: payload(min(size, 3<<20))}
			response, err := client.UnaryCall(within(t, 2*time.Minute), request, options...) // gzip takes seconds under the race detector
			if err != nil {
				t.Fatalf("%d bytes: %v", size, err)
			}
			if !bytes.Equal(response.Payload.Body, payload(size).Body) {
				t.Errorf("%d bytes came back as %d", size, len(response.Payload.Body))
			}
			if response.Username == "" || response.OauthScope != testpb.TestService_UnaryCall_FullMethodName {
				t.Errorf("peer %q, method %q", response.Username, response.OauthScope)
			}
		}
	}
}

// A compressed message may fill several buffers. gzip's checksum verifies the content.
func TestLongCompressedMessage(t *testing.T) {
	body := make([]byte, 3*bodyBytesMax)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)
	request := &testpb.SimpleRequest{Payload: &testpb.Payload{Body: body}}
	if _, err := startServer(t).client(t).UnaryCall(within(t, poll.Limit), request, grpc.UseCompressor(gzip.Name)); err != nil {
		t.Error(err)
	}
}

func TestStatus(t *testing.T) {
	client := startServer(t).client(t)
	for _, message := range []string{"", "plain", "100 % ü \n\t😈", strings.Repeat("long ", 500)} {
		_, err := client.UnaryCall(within(t, poll.Limit), &testpb.SimpleRequest{ResponseStatus: &testpb.EchoStatus{Code: 9, Message: message}})
		st := status.Convert(err)
		if st.Code() != codes.FailedPrecondition || st.Message() != message {
			t.Errorf("%q came as %v %q", message, st.Code(), st.Message())
		}
		if d := st.Details(); len(d) != 1 || string(d[0].(*testpb.Payload).Body) != "detail" {
			t.Errorf("details %v", d)
		}
	}
}

// Each invalid call gets the same status code as with grpc-go.
func TestRefusedCalls(t *testing.T) {
	s := startServer(t)
	conn := s.dial(t)
	for _, c := range []struct {
		name, method string
		request      *testpb.SimpleRequest
		want         codes.Code
		text         string
	}{
		{"a method that isn't there", "/grpc.testing.TestService/Nothing", &testpb.SimpleRequest{}, codes.Unimplemented, "unknown method Nothing for service grpc.testing.TestService"},
		{"a service that isn't there", "/a.B/C", &testpb.SimpleRequest{}, codes.Unimplemented, "unknown service a.B"},
		{"a path without a service", "/C", &testpb.SimpleRequest{}, codes.Unimplemented, `malformed method name: "/C"`},
		{"a message that is too large", testpb.TestService_UnaryCall_FullMethodName, &testpb.SimpleRequest{Payload: payload(5 << 20)}, codes.ResourceExhausted, "received message larger than max"},
	} {
		err := conn.Invoke(within(t, poll.Limit), c.method, c.request, &testpb.SimpleResponse{})
		if st := status.Convert(err); st.Code() != c.want || !strings.Contains(st.Message(), c.text) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	if _, err := testpb.NewTestServiceClient(conn).UnaryCall(within(t, poll.Limit), &testpb.SimpleRequest{Payload: payload(6 << 20)}, grpc.UseCompressor(gzip.Name)); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a message that is too large once it is decompressed: %v", err)
	}
}

func TestMetadata(t *testing.T) {
	client := startServer(t).client(t)
	ctx := metadata.AppendToOutgoingContext(within(t, poll.Limit), echoHeader, "a value", echoTrailer, "\x00\xff bytes")
	check := func(what string, header, trailer metadata.MD) {
		if h, tr := header.Get(echoHeader), trailer.Get(echoTrailer); fmt.Sprint(h) != "[a value]" || len(tr) != 1 || tr[0] != "\x00\xff bytes" {
			t.Errorf("%s: header %q, trailer %q", what, h, tr)
		}
	}
	var header, trailer metadata.MD
	if _, err := client.UnaryCall(ctx, &testpb.SimpleRequest{}, grpc.Header(&header), grpc.Trailer(&trailer)); err != nil {
		t.Fatal(err)
	}
	check("unary", header, trailer)
	_, err := client.UnaryCall(ctx, &testpb.SimpleRequest{ResponseStatus: &testpb.EchoStatus{Code: 2}}, grpc.Header(&header), grpc.Trailer(&trailer))
	if status.Code(err) != codes.Unknown {
		t.Fatal(err)
	}
	check("an error", header, trailer)
}

func TestStreams(t *testing.T) {
	client := startServer(t).client(t)
	ctx := within(t, poll.Limit)
	sizes := []int32{31415, 0, 2653, 3 << 20, 58979}

	down, err := client.StreamingOutputCall(ctx, output(sizes...))
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range sizes {
		if m, err := down.Recv(); err != nil || !bytes.Equal(m.Payload.Body, payload(size).Body) {
			t.Fatalf("%d bytes: %v", size, err)
		}
	}
	if _, err := down.Recv(); !errors.Is(err, io.EOF) {
		t.Error(err)
	}

	up, err := client.StreamingInputCall(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var total int32
	for _, size := range sizes {
		total += size
		if err := up.Send(&testpb.StreamingInputCallRequest{Payload: payload(size)}); err != nil {
			t.Fatal(err)
		}
	}
	if sum, err := up.CloseAndRecv(); err != nil || sum.AggregatedPayloadSize != total {
		t.Errorf("%v, %v", sum, err)
	}

	both, err := client.FullDuplexCall(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range sizes {
		if err := both.Send(output(size)); err != nil {
			t.Fatal(err)
		}
		if m, err := both.Recv(); err != nil || len(m.Payload.Body) != int(size) {
			t.Fatalf("%d bytes: %v", size, err)
		}
	}
	both.CloseSend()
	if _, err := both.Recv(); !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}

func output(sizes ...int32) *testpb.StreamingOutputCallRequest {
	r := &testpb.StreamingOutputCallRequest{}
	for _, size := range sizes {
		r.ResponseParameters = append(r.ResponseParameters, &testpb.ResponseParameters{Size: size})
	}
	return r
}

// Many calls share a connection, with responses larger than its windows.
func TestConcurrentCalls(t *testing.T) {
	client := startServer(t).client(t)
	ctx := within(t, 60*time.Second)
	var work sync.WaitGroup
	for i := range 50 {
		work.Go(func() {
			for j := range 20 {
				size := int32((i*20 + j) * 331 % 200_000)
				r, err := client.UnaryCall(ctx, &testpb.SimpleRequest{ResponseSize: size, Payload: payload(size / 3)})
				if err != nil || !bytes.Equal(r.Payload.Body, payload(size).Body) {
					t.Errorf("%d bytes: %v", size, err)
					return
				}
			}
		})
	}
	work.Wait()
}

// A handler's context ends at the deadline, when the client cancels the call, and when the connection closes.
func TestContextsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		s := startPipeServer(t, func(s *testServer) {
			s.Unary = func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
				response, err := handler(ctx, r)
				ended <- err
				return response, err
			}
		})
		client := s.client(t)
		if _, err := client.EmptyCall(within(t, 100*time.Millisecond), &testpb.Empty{}); status.Code(err) != codes.DeadlineExceeded {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) { // the client's reset may come first
			t.Error(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(50*time.Millisecond, cancel)
		if _, err := client.EmptyCall(ctx, &testpb.Empty{}); status.Code(err) != codes.Canceled {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		time.AfterFunc(50*time.Millisecond, s.Stop)
		if _, err := client.EmptyCall(within(t, 20*time.Second), &testpb.Empty{}); status.Code(err) != codes.Unavailable {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// A graceful stop completes the calls in progress, and no client sees an error.
func TestGracefulStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun, finish := make(chan struct{}), make(chan struct{})
		s := startPipeServer(t, func(s *testServer) {
			s.Unary = func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
				close(begun)
				<-finish
				return handler(ctx, r)
			}
		})
		client := s.client(t)
		answered := make(chan error)
		go func() {
			_, err := client.UnaryCall(within(t, 10*time.Second), &testpb.SimpleRequest{ResponseSize: 100_000})
			answered <- err
		}()
		<-begun
		stopped := make(chan struct{})
		go func() {
			s.GracefulStop()
			close(stopped)
		}()
		select {
		case <-stopped:
			t.Error("it didn't wait for the call")
		case <-time.After(100 * time.Millisecond):
		}
		close(finish)
		if err := <-answered; err != nil {
			t.Error(err)
		}
		select {
		case <-stopped:
		case <-time.After(5 * time.Second):
			t.Error("the connection stays")
		}
	})
}

// A client that has filled its window resumes sending once the handler catches up, even if the handler sends nothing.
func TestWindowOpensAgain(t *testing.T) {
	read := make(chan struct{})
	s := startServer(t, func(s *testServer) {
		s.Window = 100_000
		s.Stream = func(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
			<-read
			return handler(service, stream)
		}
	})
	up, err := s.client(t).StreamingInputCall(within(t, poll.Limit))
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(200*time.Millisecond, func() { close(read) })
	for range 30 {
		if err := up.Send(&testpb.StreamingInputCallRequest{Payload: payload(10_000)}); err != nil {
			t.Fatal(err)
		}
	}
	if sum, err := up.CloseAndRecv(); err != nil || sum.AggregatedPayloadSize != 300_000 {
		t.Errorf("%v, %v", sum, err)
	}
}

// Buffers are reused between calls. No call receives another call's bytes, even while clients cancel calls.
func TestEachGetsItsOwn(t *testing.T) {
	s := startServer(t, func(s *testServer) {
		s.Unary = func(_ context.Context, r any, _ *grpc.UnaryServerInfo, _ grpc.UnaryHandler) (any, error) {
			return &testpb.SimpleResponse{Payload: r.(*testpb.SimpleRequest).Payload}, nil
		}
	})
	ctx := within(t, 60*time.Second)
	var work sync.WaitGroup
	for i := range 10 {
		client := s.client(t)
		for range 4 {
			work.Go(func() {
				for j := range 30 {
					var options []grpc.CallOption
					if i%4 == 0 {
						options = append(options, grpc.UseCompressor(gzip.Name))
					}
					size := rand.IntN(1 << rand.IntN(18))
					sent := bytes.Repeat([]byte{byte(i), byte(j), byte(rand.IntN(256))}, size/3)
					limited, cancel := context.WithCancel(ctx)
					if j%3 == 0 {
						time.AfterFunc(time.Duration(rand.IntN(2000))*time.Microsecond, cancel)
					}
					r, err := client.UnaryCall(limited, &testpb.SimpleRequest{Payload: &testpb.Payload{Body: sent}}, options...)
					cancel()
					if err == nil && !bytes.Equal(r.Payload.Body, sent) || err != nil && status.Code(err) != codes.Canceled {
						t.Errorf("%d bytes: %v", size, err)
						return
					}
				}
			})
		}
	}
	work.Wait()
}
