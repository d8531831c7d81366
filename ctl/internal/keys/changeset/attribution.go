package changeset

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// ErrNoTimes means that the server lacks Holdfast's history service.
var ErrNoTimes = errors.New("the server records no times or authors, because it is etcd or an older Holdfast")

// Attribution says when and by whom a change was made. The zero value means that both are unknown.
type Attribution struct {
	Time         time.Time // on the leader's clock
	User         string    // "" without authentication, and for an expiry
	ExpiredLease int64     // the lease whose expiry deleted the key, or 0
}

func attributionOf(a *historypb.Attribution) Attribution {
	if a.GetTime() == 0 {
		return Attribution{}
	}
	return Attribution{time.UnixMilli(a.Time).UTC(), string(a.User), a.ExpiredLease}
}

const unknownText = "unknown"

// Cells returns the time and the user for a table.
func (a Attribution) Cells() (when, user string) {
	if a.Time.IsZero() {
		return unknownText, unknownText
	}
	return TimeText(a.Time), UserText(a.User)
}

// TimeText returns a time in RFC 3339, in UTC and with milliseconds.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// UserText returns a user's name for a table. No user is shown as a dash. A name that could be taken for a missing or
// an unknown user is quoted.
func UserText(name string) string {
	switch name {
	case "":
		return "-"
	case "-", unknownText:
		return `"` + name + `"`
	}
	return Text(name)
}

// An AttributionsRequest has at most the server's limit of keys, and stays far below its default limit of bytes.
const (
	attributedKeysMax  = 1000
	attributedBytesMax = 256 << 10
)

// Attributions returns when and by whom each key was last changed, up to a revision. The error may be ErrNoTimes.
func (s Store) Attributions(ctx context.Context, keys []string, revision int64) (all []Attribution, _ error) {
	for len(keys) > 0 {
		r := &historypb.AttributionsRequest{Keys: [][]byte{[]byte(keys[0])}, Revision: revision}
		size := len(keys[0])
		for _, key := range keys[1:min(len(keys), attributedKeysMax)] {
			if size += len(key); size > attributedBytesMax {
				break
			}
			r.Keys = append(r.Keys, []byte(key))
		}
		resp, err := callHistory(ctx, s, historypb.HistoryClient.Attributions, r)
		if denied(err) {
			return nil, fmt.Errorf("reading %s: %w", NameKeys(keys[:len(r.Keys)]), err)
		}
		if err != nil {
			return nil, s.explain(ctx, err, Scope{Key: keys[0]}, revision)
		}
		for _, a := range resp.Attributions {
			all = append(all, attributionOf(a))
		}
		keys = keys[len(r.Keys):]
	}
	return all, nil
}

// callHistory calls a method of the history service, with the retries and the errors of the client's own reads.
func callHistory[Request, Response any](ctx context.Context, s Store,
	method func(historypb.HistoryClient, context.Context, Request, ...grpc.CallOption) (Response, error), r Request) (resp Response, err error) {
	client := historypb.NewHistoryClient(s.Client.ActiveConnection())
	err = s.retry(ctx, func() error {
		request, cancel := context.WithTimeout(ctx, s.timeout())
		defer cancel()
		resp, err = method(client, request, r, grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(math.MaxInt32))
		return clientv3.ContextError(request, err)
	})
	if status.Code(err) == codes.Unimplemented {
		err = ErrNoTimes
	}
	return resp, err
}
