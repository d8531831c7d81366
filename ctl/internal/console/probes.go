package console

import (
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// userAgent identifies the requests of any console in the members' reports.
const userAgent = "holdfast-console"

// probeRateMax is more requests per second than several open pages send for one key. A report names only a recent client
// of each key, so a busier key has other clients too.
const probeRateMax = 20

func isConsole(client diagnosis.Identity) bool {
	return strings.HasPrefix(client.Library, userAgent+" ")
}

// omitProbes removes the requests by which consoles learn the revision, the permissions and the extent of the history.
// The consoles remain in the list of clients, and so do their slow requests and their unexpected failures.
func omitProbes(top *diagnosis.Top) {
	top.Keys = slices.DeleteFunc(top.Keys, func(k diagnosis.BusyKey) bool { return isConsole(k.Client) && k.Requests <= probeRateMax })
	top.Failed = slices.DeleteFunc(top.Failed, func(r diagnosis.Request) bool { return isConsole(r.Client) && answersProbe(r.Error) })
}

// answersProbe reports whether an error is the only way in which etcd's API answers one of the console's questions.
func answersProbe(text string) bool {
	answers := []error{rpctypes.ErrPermissionDenied, rpctypes.ErrCompacted, rpctypes.ErrFutureRev, rpctypes.ErrUserNotFound, rpctypes.ErrRoleNotFound}
	return slices.ContainsFunc(answers, func(answer error) bool { return strings.Contains(text, answer.Error()) })
}
