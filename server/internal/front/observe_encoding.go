package front

import (
	"context"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// This file observes the responses that are encoded after the interceptors have returned.

// observedPieces is a list that is encoded while it is sent.
type observedPieces struct {
	request  *observed
	response *api.Response
}

// Pieces implements rpc.Piecewise.
func (p observedPieces) Pieces() (int, func(send func(mem.Buffer) error) error) {
	size, encode := p.response.Pieces()
	return size, func(send func(mem.Buffer) error) error {
		if err := encode(send); err != nil {
			p.request.end(p.response, errUnread)
			return err
		}
		p.request.end(p.response, nil)
		return nil
	}
}

// errUnread is recorded for a list that wasn't sent to its end. Alerts would blame the member for the transport's own code.
var errUnread = status.Error(codes.Canceled, "the client left, or didn't read the response in time")

// jsonWriter ends a request with a large response after the gateway has encoded and written that response.
type jsonWriter struct {
	http.ResponseWriter
	request  *observed // nil unless the response is large
	response *api.Response
	encoding stopwatch.Watch
}

type jsonWriterKey struct{}

// observeJSON wraps the gateway's routes that can return many keys.
func observeJSON(gateway http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v3/kv/range", "/v3/kv/txn", "/v3/kv/deleterange":
			observer := &jsonWriter{ResponseWriter: w}
			defer observer.end()
			w, r = observer, r.WithContext(context.WithValue(r.Context(), jsonWriterKey{}, observer))
		}
		gateway.ServeHTTP(w, r)
	})
}

// Write implements http.ResponseWriter.
func (w *jsonWriter) Write(p []byte) (int, error) {
	if w.request != nil {
		w.request.trace.Time(activity.Work, w.encoding)
		defer func() { w.encoding = stopwatch.Start() }()
		defer w.request.trace.Time(activity.Reader, stopwatch.Start())
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap serves http.ResponseController.
func (w *jsonWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *jsonWriter) end() {
	if w.request != nil {
		w.request.end(w.response, nil)
	}
}
