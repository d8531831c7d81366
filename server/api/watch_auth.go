package api

import (
	"context"
	"errors"
	"hash/maphash"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/activity"
)

// errCredentialsChanged ends a stream whose credentials are no longer sufficient. A stream cannot change its token,
// and the Go client closes a canceled watch without reporting the reason. After this error, clients create their
// watches again on a new stream, where each watch either resumes or is refused with the reason.
var errCredentialsChanged = status.Error(codes.Unavailable,
	"holdfast: the stream's credentials or permissions have changed or expired: log in again and open a new stream")

// lostAccess reports whether the hub canceled or refused a watch with an error of auth.View.CheckSession.
func lostAccess(r mvcc.WatchResponse) bool {
	return r.Canceled && (r.CancelReason == auth.ErrDenied.Error() ||
		r.CancelReason == auth.ErrUserEmpty.Error() || r.CancelReason == auth.ErrInvalidToken.Error())
}

// logsInPerStream reports whether the caller is etcd's Go client, which announces its version. That client logs in
// whenever it opens a stream, and treats a refused watch as final. jetcd does the opposite: it keeps its token until
// a watch is refused with "invalid auth token".
func logsInPerStream(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataClientAPIVersionKey)) > 0
}

// watchCreator authorizes and creates the watches of one stream.
type watchCreator struct {
	service  *Service
	stream   WatchStream
	queue    *watchQueue
	shown    *activity.Watches
	accepted bool // the stream's credentials were sufficient for an earlier watch
}

// create checks the caller's permission and passes the watch to the hub, which checks the permission again, then and
// after every change. A refusal is a response on the stream; an error ends the stream.
func (c *watchCreator) create(ctx context.Context, r mvcc.WatchRequest) (err error) {
	var session auth.Session
	if r.StartRevision < 0 { // as in etcd, the hub refuses this revision before it checks permissions
		c.pass(r, session)
		return nil
	}
	session, err = c.service.authorizer.readSession(ctx, r.Key, r.End)
	switch {
	case err == nil:
		c.accepted = true
		c.shown.Latest.Store(new(diagnosis.KeyOf(r.Key)))
		c.pass(r, session)
	case credentialsRefused(err) && logsInPerStream(ctx) && (c.accepted || c.service.rejected.add(ctx)):
		return errCredentialsChanged
	case errors.Is(err, auth.ErrOldRevision):
		c.refuse(r.Key, rpctypes.ErrGRPCInvalidAuthToken) // jetcd's watches don't log in again after etcd's text
	case credentialsRefused(err), errors.Is(err, auth.ErrDenied):
		c.refuse(r.Key, ToGRPC(err))
	default:
		return err // the permission could not be checked
	}
	return nil
}

// pass hands a watch to the hub, which responds later.
func (c *watchCreator) pass(r mvcc.WatchRequest, session auth.Session) {
	c.queue.expectCreated()
	c.stream.Create(r, session)
}

// refuse responds in place of the hub. A refusal names no watch, so clients can match it to its request only by the
// order of the responses. It must therefore follow the hub's responses to earlier requests.
func (c *watchCreator) refuse(key []byte, reason error) {
	c.queue.waitUntilCreated()
	c.shown.Failed(key, reason)
	c.queue.push([]mvcc.WatchResponse{{ID: mvcc.NoWatchID, Created: true, Canceled: true,
		CancelReason: reason.Error(), Revision: c.service.backend.Head().Revision}})
}

// rejectedTokensMax bounds rejectedTokens. A forgotten token costs its client one more attempt.
const rejectedTokensMax = 1 << 16

// rejectedTokens records the tokens with which a client could not create a stream's first watch. Even a new token
// can be invalid: after the login, the member may have restarted or installed a snapshot, or a role may have changed.
// The client is therefore asked to log in again. A client that returns with the same token, or again without a token,
// cannot log in, and must be refused so that it doesn't retry forever.
type rejectedTokens struct {
	mu     sync.Mutex
	seed   maphash.Seed
	hashes map[uint64]bool
}

// add records the caller's token, and reports whether this rejection is the first.
func (r *rejectedTokens) add(ctx context.Context) (first bool) {
	token, _ := shownToken(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hashes == nil || len(r.hashes) >= rejectedTokensMax {
		r.seed, r.hashes = maphash.MakeSeed(), map[uint64]bool{}
	}
	hash := maphash.String(r.seed, token)
	first, r.hashes[hash] = !r.hashes[hash], true
	return first
}
