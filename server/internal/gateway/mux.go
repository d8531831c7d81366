package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// nestingMax limits how deep messages are nested. A transaction within a
// transaction takes two levels.
const nestingMax = 200

// streams are the paths whose requests are a sequence of JSON objects.
var streams = map[string]bool{"/v3/watch": true, "/v3/lease/keepalive": true}

// New returns a handler for requests whose path begins with /v3/; the services
// are those registered with the connection.
func New(conn *Conn) http.Handler {
	bodyMax := 4 * int64(conn.RequestBytesMax)
	// As with etcd, a header Grpc-Metadata-NAME sets the metadata NAME, such as token, hasleader or traceparent.
	mux := runtime.NewServeMux(runtime.WithLegacyHeaderMatching(), runtime.WithMarshalerOption(runtime.MIMEWildcard, &boundedMarshaler{
		Marshaler:      errorMarshaler{&runtime.HTTPBodyMarshaler{Marshaler: &runtime.JSONPb{MarshalOptions: protojson.MarshalOptions{UseProtoNames: true}}}},
		objectBytesMax: bodyMax,
	}))
	// Only handlers that dial use the context.
	ctx := context.Background()
	for _, register := range []func() error{
		func() error { return gw.RegisterKVHandlerClient(ctx, mux, pb.NewKVClient(conn)) },
		func() error { return gw.RegisterWatchHandlerClient(ctx, mux, pb.NewWatchClient(conn)) },
		func() error { return gw.RegisterLeaseHandlerClient(ctx, mux, pb.NewLeaseClient(conn)) },
		func() error { return gw.RegisterClusterHandlerClient(ctx, mux, pb.NewClusterClient(conn)) },
		func() error { return gw.RegisterMaintenanceHandlerClient(ctx, mux, pb.NewMaintenanceClient(conn)) },
		func() error { return gw.RegisterAuthHandlerClient(ctx, mux, pb.NewAuthClient(conn)) },
		func() error { return v3lockpb.RegisterLockHandlerClient(ctx, mux, v3lockpb.NewLockClient(conn)) },
		func() error {
			return v3electionpb.RegisterElectionHandlerClient(ctx, mux, v3electionpb.NewElectionClient(conn))
		},
	} {
		if err := register(); err != nil {
			panic("gateway: " + err.Error()) // the generated code has an invalid path
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if streams[r.URL.Path] {
			// Answers must not wait for the end of the requests. With HTTP/2
			// they never do, and the call returns an error that doesn't matter.
			_ = http.NewResponseController(w).EnableFullDuplex()
			var end func()
			r, end = newStream(w, r)
			defer end()
		} else { // grpc-gateway reads the rest of a body, however long
			r.Body = http.MaxBytesReader(w, r.Body, bodyMax)
		}
		sent := &releases{}
		defer sent.releaseAll()
		mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), releasesKey{}, sent)))
	})
}

// boundedMarshaler limits the size of each JSON object in a request, and checks the object's names.
type boundedMarshaler struct {
	runtime.Marshaler
	objectBytesMax int64
}

// NewDecoder implements runtime.Marshaler.
func (m *boundedMarshaler) NewDecoder(r io.Reader) runtime.Decoder {
	bounded := &boundedReader{from: r, left: m.objectBytesMax}
	objects := json.NewDecoder(bounded)
	return runtime.DecoderFunc(func(v any) error {
		bounded.left = m.objectBytesMax
		var text json.RawMessage
		err := objects.Decode(&text)
		if err == nil {
			err = unmarshal(text, v.(proto.Message))
		}
		if body, ok := r.(*streamBody); ok && err != nil && !errors.Is(err, io.EOF) {
			body.invalid(err)
		}
		return err
	})
}

// Delimiter implements runtime.Delimited: each message of a stream is a line.
func (m *boundedMarshaler) Delimiter() []byte { return []byte("\n") }

// boundedReader fails once left bytes were read.
type boundedReader struct {
	from io.Reader
	left int64
}

// errTooLarge is the error of a request that is too large for any configured
// limit.
var errTooLarge = &http.MaxBytesError{}

func (r *boundedReader) Read(p []byte) (int, error) {
	if r.left <= 0 {
		return 0, errTooLarge
	}
	if int64(len(p)) > r.left {
		p = p[:r.left]
	}
	n, err := r.from.Read(p)
	r.left -= int64(n)
	return n, err
}
