// Command relay serves etcd's gRPC API, and forwards each call through the Go client that it was built with. Every
// request and response passes through that client's message types, interceptors and version of gRPC.
//
//	relay SERVER-URL
//
// It prints its own address, and exits when its standard input ends.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"os"
	"reflect"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// services has the generated client of each service.
type services map[string]any

func main() {
	// By default, the client repeats a call without a login 100 times.
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:], MaxUnaryRetries: 2, Logger: zap.NewNop()})
	if err != nil {
		log.Fatal(err)
	}
	conn := client.ActiveConnection()
	s := services{
		"etcdserverpb.KV": clientv3.RetryKVClient(client), "etcdserverpb.Lease": clientv3.RetryLeaseClient(client),
		"etcdserverpb.Cluster": clientv3.RetryClusterClient(client), "etcdserverpb.Auth": clientv3.RetryAuthClient(client),
		"etcdserverpb.Maintenance": clientv3.RetryMaintenanceClient(client, conn), "etcdserverpb.Watch": pb.NewWatchClient(conn),
		"v3lockpb.Lock": v3lockpb.NewLockClient(conn), "v3electionpb.Election": v3electionpb.NewElectionClient(conn),
		"grpc.health.v1.Health": grpc_health_v1.NewHealthClient(conn),
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	server := grpc.NewServer(grpc.UnknownServiceHandler(s.forward), grpc.MaxRecvMsgSize(math.MaxInt32))
	go func() { log.Fatal(server.Serve(listener)) }()
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func (s services) forward(_ any, in grpc.ServerStream) error {
	path, _ := grpc.MethodFromServerStream(in)
	service, name, _ := strings.Cut(path[1:], "/")
	if s[service] == nil || !reflect.ValueOf(s[service]).MethodByName(name).IsValid() {
		return status.Errorf(codes.Unimplemented, "this client has no method %s", path)
	}
	method := reflect.ValueOf(s[service]).MethodByName(name)
	incoming, _ := metadata.FromIncomingContext(in.Context())
	args := []reflect.Value{reflect.ValueOf(metadata.NewOutgoingContext(in.Context(), incoming))}
	if method.Type().NumIn() == 3 { // a context, the only request, and options
		request := reflect.New(method.Type().In(1).Elem())
		if err := in.RecvMsg(request.Interface()); err != nil {
			return err
		}
		args = append(args, request)
	}
	result, err := call(method, args...)
	if err != nil {
		return err
	}
	if _, isStream := result.(grpc.ClientStream); !isStream {
		return in.SendMsg(result)
	}
	if len(args) == 1 {
		go forwardRequests(in, result.(grpc.ClientStream))
	}
	return forwardResponses(in, reflect.ValueOf(result).MethodByName("Recv"))
}

func forwardRequests(in grpc.ServerStream, out grpc.ClientStream) {
	requestType := reflect.ValueOf(out).MethodByName("Send").Type().In(0).Elem()
	for {
		request := reflect.New(requestType).Interface()
		if in.RecvMsg(request) != nil || out.SendMsg(request) != nil {
			_ = out.CloseSend() // forwardResponses reports the stream's error
			return
		}
	}
}

func forwardResponses(in grpc.ServerStream, recv reflect.Value) error {
	for {
		response, err := call(recv)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = in.SendMsg(response)
		}
		if err != nil {
			return err
		}
	}
}

// call calls a method that returns a value and an error.
func call(method reflect.Value, args ...reflect.Value) (any, error) {
	results := method.Call(args)
	err, _ := results[1].Interface().(error)
	return results[0].Interface(), err
}
