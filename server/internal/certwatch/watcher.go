// Package certwatch turns the state of a member's TLS files into warnings for its report and its log.
//
// Open connections outlive their certificates, so a bad renewal or an expiry has no effect until a member restarts. The
// Watcher reports such a state while the cluster still works. It never closes a connection or refuses a file.
//
// A member can't know which CAs its clients trust, or by which names they reach it. A check that depends on such an
// assumption therefore counts only if it has passed since the member started. Peers can be asked instead: after a change
// to the peer files, the Watcher opens a new connection to each connected peer.
package certwatch

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	// reportWait is how long Report waits for a check. A stalled disk or peer must not block metrics.
	reportWait = 500 * time.Millisecond
	// logInterval is how often the log repeats a warning that still holds.
	logInterval = 24 * time.Hour
)

// Watcher checks the certificates of a member. It is safe for concurrent use once all planes are added.
type Watcher struct {
	log    *slog.Logger
	now    func() time.Time
	planes []*Plane
	peers  atomic.Pointer[Peers] // nil until Run
	latest atomic.Pointer[result]

	mu      sync.Mutex
	running chan struct{} // closed when the check in progress ends; nil if there is none

	logged map[reason.Condition]time.Time // used only by the check in progress
}

type result struct {
	conditions   []reason.Condition
	certificates []reason.Certificate
}

// New returns a Watcher that has no certificates to check yet. [Watcher.NewPlane] adds the client or peer certificates.
func New(log *slog.Logger) *Watcher {
	w := &Watcher{log: log, now: time.Now}
	w.latest.Store(&result{})
	return w
}

// Run reloads and checks the files periodically until stop is closed.
func (w *Watcher) Run(peers Peers, stop <-chan struct{}) {
	w.peers.Store(&peers)
	if len(w.planes) > 0 {
		w.start()
		tlsfiles.Follow(stop, func() { w.start() })
	}
}

// Report adds the warnings and the dates of expiry to r. It checks the files first, so that a status command that follows a
// renewal sees the new files.
func (w *Watcher) Report(r *reason.Report) {
	if len(w.planes) == 0 {
		return
	}
	select {
	case <-w.start():
	case <-time.After(reportWait):
	}
	latest := w.latest.Load()
	r.Conditions, r.Certificates = append(r.Conditions, latest.conditions...), latest.certificates
}

// start begins a check, unless a check is in progress. The channel is closed when that check ends.
func (w *Watcher) start() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == nil {
		w.running = make(chan struct{})
		go func() {
			w.check()
			w.mu.Lock()
			defer w.mu.Unlock()
			close(w.running)
			w.running = nil
		}()
	}
	return w.running
}

func (w *Watcher) check() {
	w.publish() // a peer may be slow to respond
	if peers := w.peers.Load(); peers != nil {
		for _, p := range w.planes {
			if p.Peer && p.probe(peers) {
				w.publish()
			}
		}
	}
}

// publish examines the files, and logs the warnings that are new.
func (w *Watcher) publish() {
	var r result
	now, logged := w.now(), map[reason.Condition]time.Time{}
	for _, p := range w.planes {
		conditions, certificates := p.examine(now)
		r.certificates = append(r.certificates, certificates...)
		for _, c := range conditions {
			if !slices.Contains(r.conditions, c) { // both planes may use one file
				r.conditions = append(r.conditions, c)
			}
		}
	}
	for _, c := range r.conditions {
		logged[c] = w.logged[c]
		if c.Code != reason.TLSReloadFailed && now.Sub(logged[c]) >= logInterval { // the loader logs its own failures
			logged[c] = now
			w.log.Warn("a TLS certificate needs attention", "reason", c.String())
		}
	}
	w.logged = logged
	w.latest.Store(&r)
}
