package changeset

import (
	"context"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// ProgressEvery is the time between the progress requests of a watch that replays old events. A server ignores the
// requests until all watches of the stream have caught up.
const ProgressEvery = 50 * time.Millisecond

// EarlyProgressPause is five rounds of the loop in which etcd sends old events to new watches.
const EarlyProgressPause = 500 * time.Millisecond

// Progress decides when a watch may ask for progress, and whether a progress response proves that the watch has received
// all earlier events. It works around two faults of etcd:
//
//   - etcd before 3.4.25 and 3.5.8, such as Debian 12's 3.4.23, responds at once, before it has replayed any event (etcd
//     issue 15220). With those releases, a progress response counts only after a pause without events.
//   - If the next releases, up to 3.4.30 and 3.5.12, get a request before the replay, they ignore all requests of that
//     stream until they send an event (etcd issue 17507). With those releases, the first request waits for the same pause.
type Progress struct {
	version   func() string
	lastEvent time.Time
}

// NewProgress returns the Progress of a watch that starts now. The server's version is requested only when it is needed.
func NewProgress(ctx context.Context, client *clientv3.Client) *Progress {
	version := func() string {
		// An error needs no handling: the affected versions refuse Status to no user, and an outage also ends the watch.
		status, _ := pb.NewMaintenanceClient(client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
		return status.GetVersion()
	}
	return &Progress{version: sync.OnceValue(version), lastEvent: time.Now()}
}

// precedes reports whether a server's version, such as "3.4.23", is of 3.4 or 3.5, and older than the given patch release.
func precedes(version string, patchOf34, patchOf35 int) bool {
	var minor, patch int
	if _, err := fmt.Sscanf(version, "3.%d.%d", &minor, &patch); err != nil {
		return false
	}
	return minor == 4 && patch < patchOf34 || minor == 5 && patch < patchOf35
}

func reportsProgressEarly(version string) bool { return precedes(version, 25, 8) }

func losesEarlyRequests(version string) bool {
	return precedes(version, 31, 13) && !reportsProgressEarly(version)
}

// MayAsk reports whether a stream may send a progress request, given the time at which the server confirmed the stream's
// last watch. MayAsk may run concurrently with the other methods.
func (p *Progress) MayAsk(created time.Time) bool {
	return time.Since(created) >= EarlyProgressPause || !losesEarlyRequests(p.version())
}

// NoteEvents records that the watch has just received replayed events. Later events don't count, because steady writes
// would then prevent the pause.
func (p *Progress) NoteEvents() { p.lastEvent = time.Now() }

// Trusted reports whether the progress response that has just arrived can end the replay.
func (p *Progress) Trusted() bool {
	paused := time.Since(p.lastEvent) >= EarlyProgressPause // read first: the request for the version takes time, too
	return paused || !reportsProgressEarly(p.version())
}
