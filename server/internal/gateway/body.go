package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// restTimeout is how long the rest of a body may take to arrive after its stream has ended.
const restTimeout = 100 * time.Millisecond

// streamBody is the body of a request stream.
//
// net/http notices that a client has gone only after the body was read to its
// end; before that, only a read of the body does. So an error on reading ends
// the stream. And if the rest of a body isn't wanted, because it isn't a valid
// request, it is read and dropped: the client may still be waiting for answers.
type streamBody struct {
	io.ReadCloser
	endStream context.CancelCauseFunc
	skipOnce  sync.Once

	reading  sync.Mutex // held during a read
	finished bool       // grpc-gateway's goroutine may not read any more; guarded by reading
}

// newStream returns the request with a context and a body for its stream. The
// caller calls end when the stream has ended.
func newStream(w http.ResponseWriter, r *http.Request) (stream *http.Request, end func()) {
	ctx, cancel := context.WithCancelCause(r.Context())
	body := &streamBody{ReadCloser: r.Body, endStream: cancel}
	stream = r.WithContext(ctx)
	stream.Body = body
	return stream, func() {
		cancel(nil)
		if r.ProtoMajor == 1 { // HTTP/2 resets the stream
			body.finish(w)
		}
	}
}

// finish discards the rest of the body, or closes the connection if the body does not end soon.
// Otherwise net/http would wait for the end of the body without a limit, which delays a stop, or
// would parse the rest of the body as the next request.
func (b *streamBody) finish(w http.ResponseWriter) {
	conn, deadline := http.NewResponseController(w), time.Now().Add(restTimeout)
	if conn.SetReadDeadline(deadline) != nil {
		return // a WebSocket, or a closed connection
	}
	b.reading.Lock()
	defer b.reading.Unlock()
	b.finished = true
	_, err := io.Copy(io.Discard, b.ReadCloser)
	// An expired deadline may have failed net/http's own read, which cancels all later requests.
	if err != nil || conn.SetReadDeadline(time.Time{}) != nil || time.Now().After(deadline) {
		closeAfterResponse(w)
	}
}

// closeAfterResponse makes net/http close the connection after a response whose header may have
// been sent. An exceeded MaxBytesReader is the only way to request that. net/http closes the sending
// side at once, and the rest after 500 ms, so that unread input can't make TCP discard the response.
func closeAfterResponse(w http.ResponseWriter) {
	_, _ = io.ReadAll(http.MaxBytesReader(w, io.NopCloser(strings.NewReader(" ")), 0))
}

func (b *streamBody) Read(p []byte) (int, error) {
	b.reading.Lock()
	defer b.reading.Unlock()
	if b.finished {
		return 0, io.EOF
	}
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		b.endStream(nil)
	}
	return n, err
}

// invalid handles a request that can't be decoded. grpc-gateway stops decoding, but doesn't tell the client. As in etcd,
// the stream's earlier requests stay in effect, except that an unknown name ends the stream with its error.
func (b *streamBody) invalid(err error) {
	if errors.As(err, new(nameError)) {
		b.endStream(err)
	}
	b.skip()
}

// refusalOf returns the error with which invalid has ended the stream of ctx, or nil.
func refusalOf(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.As(cause, new(nameError)) {
		return status.Error(codes.InvalidArgument, cause.Error())
	}
	return nil
}

// skip reads and drops the rest of the body, which ends with the stream at the
// latest.
func (b *streamBody) skip() {
	b.skipOnce.Do(func() { go func() { _, _ = io.Copy(io.Discard, b) }() })
}
