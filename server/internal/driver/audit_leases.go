package driver

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// leaseEnded implements replica.Config.LeaseAudit.
func (a *audit) leaseEnded(end state.LeaseEnd, last replica.LastRenewal) {
	if end.Index <= a.commit || !a.leases.admit(kindOfEnd(&end, last), end.Revision) {
		return
	}
	message := "lease revoked"
	if end.Expired {
		message = "lease expired"
	}
	fields := []any{"lease-id", fmt.Sprintf("%016x", end.Lease.ID), "lease-ttl", end.Lease.TTL, "last-renewal", describeRenewal(last),
		"revision", end.Revision, "keys", end.Keys, "key", logging.Text(string(end.FirstKey))}
	if end.By != "" {
		fields = append(fields, "by", logging.Text(end.By))
	}
	if end.Index <= a.last {
		fields = append(fields, "replayed", true)
	}
	a.log.Info(message, fields...)
}

func describeRenewal(last replica.LastRenewal) string {
	switch last.Kind {
	case replica.NeverRenewed:
		return "never"
	case replica.NotRenewedHere:
		return "none in this leader's term"
	case replica.Renewed:
		return "in this leader's term"
	case replica.RenewedAt:
		return last.Age.Round(100*time.Millisecond).String() + " ago"
	}
	return "known only to the leader"
}

// endKind is a way in which leases end. Each kind has its own limit of lines, so that keys which are meant to expire
// don't hide a registration whose renewals have stopped.
type endKind int

const (
	endRevoked endKind = iota
	endExpired
	endExpiredAfterRenewals

	endKinds
)

func kindOfEnd(end *state.LeaseEnd, last replica.LastRenewal) endKind {
	switch {
	case !end.Expired:
		return endRevoked
	case last.Kind == replica.Renewed || last.Kind == replica.RenewedAt:
		return endExpiredAfterRenewals
	}
	return endExpired
}

// Each kind may log leaseLinesBurst lines at once, and regains one line in each leaseLineInterval. A limit per second
// would fill the log of an application whose leases end all day.
const (
	leaseLinesBurst   = 100
	leaseLineInterval = 10 * time.Second
)

// leaseLines limits the lines about ended leases, and sums up the other leases once per interval. A lease beyond the
// limit costs no reading of the clock.
type leaseLines struct {
	log *slog.Logger

	mu      sync.Mutex
	used    [endKinds]int // lines that haven't been regained
	leftOut [endKinds]int // since the last summary
	// first and last are the revisions of the first and the last lease that was left out.
	first, last int64
	timer       *time.Timer // runs while a line is used
}

// admit reports whether a lease gets a line, and otherwise counts the lease for the summary.
func (l *leaseLines) admit(kind endKind, revision int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		l.timer = time.AfterFunc(leaseLineInterval, l.regain)
	}
	if l.used[kind] < leaseLinesBurst {
		l.used[kind]++
		return true
	}
	if l.first == 0 {
		l.first = revision
	}
	l.last = revision
	l.leftOut[kind]++
	return false
}

func (l *leaseLines) regain() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.summarize()
	l.timer = nil
	for kind, used := range l.used {
		l.used[kind] = max(used-1, 0)
	}
	if l.used != [endKinds]int{} {
		l.timer = time.AfterFunc(leaseLineInterval, l.regain)
	}
}

// summarize logs the number of leases that were left out. The caller holds mu.
func (l *leaseLines) summarize() {
	if l.first == 0 {
		return
	}
	l.log.Info("more leases with keys ended", "expired", l.leftOut[endExpired]+l.leftOut[endExpiredAfterRenewals],
		"revoked", l.leftOut[endRevoked], "first-revision", l.first, "last-revision", l.last)
	l.leftOut = [endKinds]int{}
	l.first = 0
}

// close logs the last summary. No lease may end afterwards.
func (l *leaseLines) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.summarize()
	l.used = [endKinds]int{} // a timer that has fired must not start another
	if l.timer != nil {
		l.timer.Stop()
	}
}
