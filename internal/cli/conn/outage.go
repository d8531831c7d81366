package conn

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
)

// Reloading returns a configuration whose client uses the current TLS files for each connection, and stays with its
// cluster. The client's Dial then ignores the scheme of its argument.
func (f *Flags) Reloading(config clientv3.Config) clientv3.Config {
	transport := insecure.NewCredentials()
	if secure := Transport(config.TLS, config.Endpoints); secure != nil {
		transport = redial.TLS(func() *tls.Config { return Latest(secure) })
	}
	config.DialOptions = append(slices.Clip(config.DialOptions), grpc.WithTransportCredentials(f.Pin.Credentials(transport)))
	return config
}

func newPin(config clientv3.Config, stderr func() io.Writer) *clusterpin.Pin {
	return &clusterpin.Pin{
		Endpoints: func() []string { return config.Endpoints },
		Report:    func(message string) { fmt.Fprintf(stderr(), "holdfast: %s\n", cli.Visible(message)) },
		Ask: func(ctx context.Context, address string) (string, error) {
			endpoint := address
			if i := slices.IndexFunc(config.Endpoints, func(e string) bool { return clusterpin.Address(e) == address }); i >= 0 {
				endpoint = config.Endpoints[i]
			}
			return clusterpin.Ask(ctx, address, ForEndpoint(config, endpoint).TLS)
		},
	}
}

// NewOutageLog returns a reporter that writes to a command's standard error.
func NewOutageLog(w io.Writer) *redial.Reporter {
	return &redial.Reporter{
		Failed:    func(cause string) { fmt.Fprintf(w, "holdfast: %s; retrying\n", cli.Visible(cause)) },
		Recovered: func() { fmt.Fprintln(w, "holdfast: connected again") },
	}
}

// OpenLasting is OpenWith for a command that outlasts its connections. The session is Reloading, and reports why it
// can't reconnect.
func (f *Flags) OpenLasting(ctx context.Context, config clientv3.Config, outages *redial.Reporter) (*Session, error) {
	config.TLS = Latest(config.TLS)
	check := f.CheckReloading(ctx, config)
	noteResponse := func() { check.answered.Store(true) }
	lasting := f.Reloading(config)
	lasting.DialOptions = append(slices.Clip(lasting.DialOptions), afterUnaryResponse(noteResponse), afterStreamResponse(noteResponse))
	s, err := f.openChecked(lasting, check)
	if err == nil {
		go redial.Watch(s.Context, s.ActiveConnection(), func(ctx context.Context) error { return f.Unreachable(ctx, config) }, outages)
	}
	return s, err
}

// afterUnaryResponse calls notify after each response to a request. A refusal is a response too.
// A login doesn't count: a watch has no starting revision yet, and would skip the changes during an outage.
func afterUnaryResponse(notify func()) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, request, response any, cc *grpc.ClientConn,
		send grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := send(ctx, method, request, response, cc, opts...)
		if method != pb.Auth_Authenticate_FullMethodName && !unanswered(err) {
			notify()
		}
		return err
	})
}

// afterStreamResponse calls notify after each response on a stream.
func afterStreamResponse(notify func()) grpc.DialOption {
	return grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
		open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := open(ctx, desc, cc, method, opts...)
		if err != nil {
			return nil, err
		}
		return notifyingStream{stream, notify}, nil
	})
}

type notifyingStream struct {
	grpc.ClientStream
	notify func()
}

func (s notifyingStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		s.notify()
	}
	return err
}

// unreachableAfter is how long Unreachable waits for an endpoint.
const unreachableAfter = 2 * time.Second

// ForEndpoint returns the configuration of a client of only one of config's endpoints. Such a client follows its own
// endpoint's scheme, whereas a client of several endpoints follows the first scheme.
func ForEndpoint(config clientv3.Config, endpoint string) clientv3.Config {
	if strings.HasPrefix(endpoint, "http://") || strings.HasPrefix(endpoint, "https://") {
		config.Endpoints = []string{endpoint}
	}
	config.TLS, config.Endpoints = Transport(config.TLS, config.Endpoints), []string{endpoint}
	return config
}

// Unreachable returns the fault of each endpoint of the clients, or nil if any endpoint is usable.
func (f *Flags) Unreachable(ctx context.Context, clients ...clientv3.Config) error {
	ctx, cancel := context.WithTimeout(ctx, unreachableAfter)
	defer cancel()
	diagnoses := diagnosesOf(true, clients...)
	faults := make([]error, len(diagnoses))
	var work sync.WaitGroup
	for i, d := range diagnoses {
		d.Secure = Latest(d.Secure)
		work.Go(func() {
			if faults[i] = d.tryPinned(ctx, f.Pin); faults[i] == nil {
				cancel()
			} else if ctx.Err() != nil {
				faults[i] = d.NoAnswer()
			}
		})
	}
	work.Wait()
	if slices.Contains(faults, nil) {
		return nil
	}
	return errors.Join(faults...)
}

// tryPinned is Try for a client that doesn't use the endpoints of another cluster.
func (d *Diagnosis) tryPinned(ctx context.Context, pin *clusterpin.Pin) error {
	if err := d.Try(ctx); err != nil {
		return err
	}
	if err := pin.Check(ctx, d.Endpoint); err != nil && ctx.Err() == nil {
		return fmt.Errorf("not using %s: %w", d.Endpoint, err)
	}
	return nil
}
