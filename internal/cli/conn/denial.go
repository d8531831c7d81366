package conn

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/golang-jwt/jwt/v5"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// denials remembers the last request that a member has denied. etcd's error names neither the user nor the key, and
// etcd's client replaces an error that an interceptor has reworded, so Explain adds both afterwards.
type denials struct {
	user string                 // "" if unknown
	last atomic.Pointer[string] // in words, such as `write the key "/app/port"`
}

// accessesMax is the number of a request's keys and ranges that a message names.
const accessesMax = 3

// RecordDenials returns the options that let Explain name the keys of a denied request. Config includes them.
func (f *Flags) RecordDenials() []grpc.DialOption {
	d := f.login.denials
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(d.interceptCall), grpc.WithChainStreamInterceptor(d.interceptStream)}
}

func (d *denials) interceptCall(ctx context.Context, method string, request, response any, cc *grpc.ClientConn, send grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := send(ctx, method, request, response, cc, opts...)
	if err != nil && isDenial(err.Error()) {
		d.record(method, accessesOf(request))
	}
	return err
}

func (d *denials) interceptStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, cc, method, opts...)
	if err != nil {
		return nil, err
	}
	return &recordingStream{ClientStream: stream, denials: d, method: method}, nil
}

// recordingStream attributes a denial to the stream's latest distinct requests.
type recordingStream struct {
	grpc.ClientStream
	denials *denials
	method  string

	mu       sync.Mutex
	accesses []string
}

func (s *recordingStream) SendMsg(request any) error {
	s.mu.Lock()
	for _, access := range accessesOf(request) {
		if !slices.Contains(s.accesses, access) {
			s.accesses = append(s.accesses[max(0, len(s.accesses)-accessesMax+1):], access)
		}
	}
	s.mu.Unlock()
	return s.ClientStream.SendMsg(request)
}

func (s *recordingStream) RecvMsg(response any) error {
	err := s.ClientStream.RecvMsg(response)
	watch, _ := response.(*pb.WatchResponse)
	if err != nil && isDenial(err.Error()) || err == nil && isDenial(watch.GetCancelReason()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.denials.record(s.method, s.accesses)
	}
	return err
}

func isDenial(text string) bool { return strings.Contains(text, rpctypes.ErrPermissionDenied.Error()) }

// record describes a denied request. A member doesn't say which of several accesses it has denied.
func (d *denials) record(method string, accesses []string) {
	switch n := len(accesses); {
	case n == 0:
		d.last.Store(new("call " + path.Base(method)))
	case n == 1:
		d.last.Store(new(accesses[0]))
	case n <= accessesMax:
		d.last.Store(new("do all of these: " + strings.Join(accesses, ", ")))
	default:
		d.last.Store(new(fmt.Sprintf("do all of these: %s, and %d more", strings.Join(accesses[:accessesMax], ", "), n-accessesMax)))
	}
}

// explain adds the user and the last denied request to a denial. d is nil before Config.
func (d *denials) explain(err error) error {
	user, action := "this user", "make the request"
	if d != nil && d.user != "" {
		user = fmt.Sprintf("user %q", d.user)
	}
	if d != nil && d.last.Load() != nil {
		action = *d.last.Load()
	}
	return fmt.Errorf("%s has no role with the permission to %s (%w): ask an administrator for such a role, or log in as another user", user, action, err)
}

// UserOf returns the name under which a member knows the client, or "".
func UserOf(config clientv3.Config) string {
	if config.Token != "" {
		claims := jwt.MapClaims{}
		_, _, _ = jwt.NewParser().ParseUnverified(config.Token, claims) // another kind of token has no name
		name, _ := claims["username"].(string)
		return name
	}
	secure := Transport(config.TLS, config.Endpoints)
	if config.Username == "" && secure != nil && len(secure.Certificates) > 0 && secure.Certificates[0].Leaf != nil {
		return secure.Certificates[0].Leaf.Subject.CommonName
	}
	return config.Username
}

// accessesOf describes the distinct keys and ranges that a request needs a permission for.
func accessesOf(request any) []string {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return []string{"read " + rangeText(r.Key, r.RangeEnd)}
	case *pb.PutRequest:
		if r.Lease != 0 {
			return []string{writeVerb(r.PrevKv) + rangeText(r.Key, nil) + " and its lease's other keys"}
		}
		return []string{writeVerb(r.PrevKv) + rangeText(r.Key, nil)}
	case *pb.DeleteRangeRequest:
		return []string{writeVerb(r.PrevKv) + rangeText(r.Key, r.RangeEnd)}
	case *pb.WatchRequest:
		if create := r.GetCreateRequest(); create != nil {
			return []string{"read " + rangeText(create.Key, create.RangeEnd)}
		}
	case *pb.LeaseRevokeRequest:
		return []string{fmt.Sprintf("write the keys of lease %016x", r.ID)}
	case *pb.LeaseKeepAliveRequest:
		return []string{fmt.Sprintf("write the keys of lease %016x", r.ID)}
	case *pb.LeaseTimeToLiveRequest:
		return []string{fmt.Sprintf("read the keys of lease %016x", r.ID)}
	case *pb.TxnRequest:
		return txnAccesses(r)
	case interface {
		GetKey() []byte
		GetRangeEnd() []byte
	}: // a request for the history of keys
		return []string{"read " + rangeText(r.GetKey(), r.GetRangeEnd())}
	}
	return nil
}

func txnAccesses(r *pb.TxnRequest) (accesses []string) {
	for _, op := range slices.Concat(r.Success, r.Failure) {
		switch op := op.Request.(type) {
		case *pb.RequestOp_RequestRange:
			accesses = append(accesses, accessesOf(op.RequestRange)...)
		case *pb.RequestOp_RequestPut:
			accesses = append(accesses, accessesOf(op.RequestPut)...)
		case *pb.RequestOp_RequestDeleteRange:
			accesses = append(accesses, accessesOf(op.RequestDeleteRange)...)
		case *pb.RequestOp_RequestTxn:
			accesses = append(accesses, txnAccesses(op.RequestTxn)...)
		}
	}
	for _, c := range r.Compare {
		accesses = append(accesses, "read "+rangeText(c.Key, c.RangeEnd))
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(accesses, func(access string) (repeated bool) {
		repeated, seen[access] = seen[access], true
		return repeated
	})
}

func writeVerb(returnsPrevious bool) string {
	if returnsPrevious {
		return "read and write "
	}
	return "write "
}

// rangeText describes a range in etcd's form, in which an empty end means one key, and a NUL byte no limit.
func rangeText(key, end []byte) string {
	switch {
	case len(end) == 0:
		return fmt.Sprintf("the key %q", key)
	case string(end) == "\x00" && string(key) <= "\x00":
		return "all keys"
	case string(end) == clientv3.GetPrefixRangeEnd(string(key)):
		return fmt.Sprintf("the prefix %q", key)
	case string(end) == "\x00":
		return fmt.Sprintf("the keys from %q", key)
	}
	return fmt.Sprintf("the keys from %q up to %q", key, end)
}
