package redial

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A new address takes the connection from TransientFailure to Ready through Connecting.
func TestWatchReportsAnIndirectRecovery(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	defer server.Stop()
	go func() { _ = server.Serve(listener) }()
	addresses := manual.NewBuilderWithScheme("test")
	addresses.InitialState(resolver.State{})
	conn, err := grpc.NewClient("test:///", grpc.WithResolvers(addresses), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Connect()
	var failed, recovered atomic.Bool
	go Watch(t.Context(), conn, func(context.Context) error { return errors.New("no address") },
		&Reporter{Failed: func(string) { failed.Store(true) }, Recovered: func() { recovered.Store(true) }})
	poll.Until(t, "the report of the outage", failed.Load)
	addresses.UpdateState(resolver.State{Addresses: []resolver.Address{{Addr: listener.Addr().String()}}})
	poll.Until(t, "the report of the recovery", recovered.Load)
}
