package console

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// failure is an error as the page shows it. The text gives the cause, and the page adds what was not done. Only the texts
// of kindConflict, kindSteps and kindUnknown state the outcome themselves.
type failure struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

func (f *failure) Error() string { return f.Text }

const (
	kindInvalid     = "invalid"     // the input is wrong
	kindDenied      = "denied"      // the user or the console lacks the permission
	kindLogin       = "login"       // the cluster rejects the console's credentials
	kindAlarm       = "alarm"       // an alarm is active; nothing was written
	kindRevision    = "revision"    // the revision is compacted, or in the future
	kindConflict    = "conflict"    // keys changed after the user saw them; the text says what was written
	kindSteps       = "steps"       // a rollback or an import needs several transactions; nothing was written
	kindUnavailable = "unavailable" // a temporary failure; the page repeats a read
	kindUnknown     = "unknown"     // a write may or may not have been applied
	kindUnsupported = "unsupported" // the server lacks the operation
	kindRefused     = "refused"     // any other error
)

func failf(kind, format string, args ...any) *failure {
	return &failure{kind, fmt.Sprintf(format, args...)}
}

// is compares texts too, because a watch has only the text of its error.
func is(err, known error) bool { return err != nil && strings.Contains(err.Error(), known.Error()) }

func denied(err error) bool { return is(err, rpctypes.ErrPermissionDenied) }

func alarmed(err error) bool { return is(err, rpctypes.ErrNoSpace) || is(err, rpctypes.ErrCorrupt) }

// unanswered reports whether the cluster neither served nor refused a request.
func unanswered(err error) bool {
	code := status.Code(err)
	if known, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		code = known.Code()
	}
	var exit *cli.ExitError
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Canceled ||
		is(err, context.DeadlineExceeded) || errors.As(err, &exit) && exit.Code == cli.ExitUnavailable
}

func failureOf(err error) *failure {
	var known *failure
	switch {
	case errors.As(err, &known):
		return known
	case denied(err):
		return failf(kindDenied, "Not permitted: none of this user's roles allows the request.")
	case is(err, rpctypes.ErrInvalidAuthToken), is(err, rpctypes.ErrAuthOldRevision):
		// A lagging member of etcd may not know a new token yet.
		return failf(kindUnavailable, "A member did not accept the login token. If this persists, restart holdfast console with valid credentials.")
	case errors.As(err, new(*conn.LoginError)), is(err, rpctypes.ErrUserEmpty), is(err, rpctypes.ErrAuthFailed):
		return failf(kindLogin, "The cluster does not accept the console's login. Restart holdfast console with valid credentials.")
	case errors.As(err, new(*changeset.RevisionError)):
		return failf(kindRevision, "R%v.", strings.TrimPrefix(err.Error(), "r"))
	case is(err, rpctypes.ErrRequestTooLarge), tooLarge(err) && strings.Contains(err.Error(), "larger than max"):
		return failf(kindRefused, "The value exceeds the server's --max-request-bytes. Use a smaller value.")
	case is(err, rpctypes.ErrCompacted):
		return failf(kindRevision, "This revision has been compacted. Choose a later revision.")
	case is(err, rpctypes.ErrFutureRev):
		return failf(kindRevision, "This revision does not exist yet. Choose an earlier revision.")
	case is(err, rpctypes.ErrNoSpace):
		return failf(kindAlarm, "The database is full (alarm NOSPACE). The Cluster view has the next step.")
	case alarmed(err):
		return failf(kindAlarm, "An alarm is active (%v). The Cluster view has the next step.", err)
	case unanswered(err):
		return errSilent
	}
	return failf(kindRefused, "The request failed: %v.", err)
}

// errSilent is the failure of a request without a response. The console uses only its endpoints, so the rest of the cluster may work.
var errSilent = failf(kindUnavailable, "The console's endpoints do not respond, or have no leader.")

// silence is errSilent, with the next step for a console that has only one endpoint.
func (c *cluster) silence() *failure {
	if len(c.config.Endpoints) > 1 {
		return errSilent
	}
	return failf(kindUnavailable, "The console's only endpoint, %s, does not respond, or has no leader. "+
		"If the cluster has other members, restart holdfast console with all of them in --endpoints.", c.config.Endpoints[0])
}

var errUnknownOutcome = failf(kindUnknown, "The member did not respond, so the change may or may not have been applied. Trying again is safe: the change cannot be applied twice.")
