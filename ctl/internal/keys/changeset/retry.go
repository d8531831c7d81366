package changeset

import (
	"context"
	"errors"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const retryEvery = 100 * time.Millisecond

// retry repeats a read after a transient error, for the timeout from the first error. The client does that for a range
// request, but not for a watch or a transaction.
func (s Store) retry(ctx context.Context, read func() error) error {
	err := read()
	for deadline := time.Now().Add(s.timeout()); transient(err) && time.Now().Before(deadline); err = read() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryEvery):
		}
	}
	return err
}

// transient reports whether an election, a lost connection or a lagging member can cause err. The client logs in again
// for each watch stream, and a lagging member of etcd doesn't know the new token. A watch has only its error's text.
func transient(err error) bool {
	var known rpctypes.EtcdError
	return err != nil && (status.Code(err) == codes.Unavailable || errors.As(err, &known) && known.Code() == codes.Unavailable ||
		strings.Contains(err.Error(), rpctypes.ErrInvalidAuthToken.Error()) || strings.Contains(err.Error(), rpctypes.ErrAuthOldRevision.Error()))
}
