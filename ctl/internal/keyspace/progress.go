package keyspace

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

// Progress decides whether a progress response proves that a watch has received all earlier events.
//
// The API promises that order, but etcd before 3.4.25 and 3.5.8, such as Debian 12's 3.4.23, responds at once, before it
// has replayed any event (etcd issue 15220). With those releases, a progress response therefore counts only after a pause
// without events.
type Progress struct {
	mayBeEarly func() bool
	lastEvent  time.Time
}

// NewProgress returns the Progress of a watch that starts now. Only the first progress response costs a request for the
// server's version, so a watch that ends with an event makes no such request.
func NewProgress(ctx context.Context, client *clientv3.Client) *Progress {
	mayBeEarly := func() bool {
		// An error needs no handling: the affected versions refuse Status to no user, and an outage also ends the watch.
		status, _ := pb.NewMaintenanceClient(client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
		return reportsProgressEarly(status.GetVersion())
	}
	return &Progress{mayBeEarly: sync.OnceValue(mayBeEarly), lastEvent: time.Now()}
}

// reportsProgressEarly reports whether a server's version, such as "3.4.23", has the fault that [Progress] describes.
func reportsProgressEarly(version string) bool {
	var minor, patch int
	if _, err := fmt.Sscanf(version, "3.%d.%d", &minor, &patch); err != nil {
		return false
	}
	return minor == 4 && patch < 25 || minor == 5 && patch < 8
}

// NoteEvents records that the watch has just received replayed events. Later events don't count, because steady writes
// would then prevent the pause.
func (p *Progress) NoteEvents() { p.lastEvent = time.Now() }

// Trusted reports whether the progress response that has just arrived can end the replay.
func (p *Progress) Trusted() bool {
	paused := time.Since(p.lastEvent) >= EarlyProgressPause // read first: the request for the version takes time, too
	return paused || !p.mayBeEarly()
}
