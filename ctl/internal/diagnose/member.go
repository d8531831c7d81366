package diagnose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// ErrUnsupported means that a server lacks the diagnosis service.
var ErrUnsupported = errors.New("top and du are unavailable at this server, which is etcd or a proxy: pass the endpoints of Holdfast members")

// Cluster queries members directly, and needs no quorum. Config comes from Flags.Config.
type Cluster struct {
	Flags  *conn.Flags
	Config clientv3.Config
}

// member is a connection to one member.
type member struct {
	*conn.Session
	credentials []string // metadata
	timeout     time.Duration
}

// open connects without a login, which would need a quorum. Each call carries the password instead.
func (c Cluster) open(ctx context.Context, endpoint string) (_ *member, err error) {
	m, config := &member{timeout: c.Flags.Timeout}, c.Config
	if config.Username != "" {
		m.credentials = []string{diagnosis.UserField, config.Username, diagnosis.PasswordField, config.Password}
	}
	config.Endpoints, config.Username, config.Password, config.DialTimeout = []string{endpoint}, "", "", 0 // call has the timeout
	m.Session, err = c.Flags.OpenWith(ctx, config)
	return m, err
}

// call passes each response of a method to receive. The member has extra time, beyond the timeout, for each response.
func call[Response any](m *member, method string, request any, extra time.Duration, receive func(*Response)) error {
	ctx, cancel := context.WithCancelCause(metadata.AppendToOutgoingContext(m.Context, m.credentials...))
	defer cancel(nil)
	silent := cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("no response within %v: run holdfast status for the cause", m.timeout))
	timer := time.AfterFunc(m.timeout+extra, func() { cancel(silent) })
	defer timer.Stop()
	stream, err := m.send(ctx, method, request)
	for err == nil {
		var message wrapperspb.BytesValue
		if err = stream.RecvMsg(&message); err != nil {
			break
		}
		timer.Reset(m.timeout + extra)
		response := new(Response)
		if err = json.Unmarshal(message.Value, response); err == nil {
			receive(response)
		}
	}
	switch {
	case err == io.EOF:
		return nil
	case context.Cause(ctx) == silent:
		return silent
	}
	return m.explain(rpctypes.Error(err))
}

func (m *member) send(ctx context.Context, method string, request any) (grpc.ClientStream, error) {
	encoded, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	stream, err := m.ActiveConnection().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method,
		grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return nil, err
	}
	return stream, stream.SendMsg(wrapperspb.Bytes(encoded))
}

func (m *member) explain(err error) error {
	switch {
	case status.Code(err) == codes.Unimplemented:
		return ErrUnsupported
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserNotFound):
		return fmt.Errorf("%w: top and du need a user with the root role", err)
	}
	return m.Explain(err)
}

// Usage scans the keys at the first endpoint that can. progress receives the partial reports.
func (c Cluster) Usage(ctx context.Context, q *diagnosis.UsageRequest, progress func(*diagnosis.Usage)) (*diagnosis.Usage, error) {
	var failures []error
	for _, endpoint := range c.Config.Endpoints {
		usage := new(diagnosis.Usage)
		m, err := c.open(ctx, endpoint)
		if err == nil {
			err = call(m, diagnosis.UsageMethod, q, 0, func(u *diagnosis.Usage) {
				usage = u
				if u.Partial {
					progress(u)
				}
			})
			m.Close()
		}
		if err == nil || refused(err) || ctx.Err() != nil {
			return usage, err
		}
		failures = append(failures, fmt.Errorf("%s: %w", endpoint, err))
	}
	return nil, errors.Join(failures...)
}

// refused reports whether every member would return err.
func refused(err error) bool {
	return errors.As(err, new(*conn.LoginError)) || errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrUserNotFound)
}
