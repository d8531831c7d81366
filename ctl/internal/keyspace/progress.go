package keyspace

import (
	"context"
	"strings"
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
// The API promises that order, but early patch releases of etcd 3.4 and 3.5, such as Debian 12's 3.4.23, respond at once,
// before they have replayed any event (etcd issue 15220). With those two minor versions, a progress response therefore
// counts only after a pause without events.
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
		return strings.HasPrefix(status.GetVersion(), "3.4.") || strings.HasPrefix(status.GetVersion(), "3.5.")
	}
	return &Progress{mayBeEarly: sync.OnceValue(mayBeEarly), lastEvent: time.Now()}
}

// NoteEvents records that the watch has just received replayed events. Later events don't count, because steady writes
// would then prevent the pause.
func (p *Progress) NoteEvents() { p.lastEvent = time.Now() }

// Trusted reports whether the progress response that has just arrived can end the replay.
func (p *Progress) Trusted() bool {
	paused := time.Since(p.lastEvent) >= EarlyProgressPause // read first: the request for the version takes time, too
	return paused || !p.mayBeEarly()
}
