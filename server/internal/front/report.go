package front

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/release"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
)

func (a *Addresses) serveReport(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(a.report()) // fails only if the client has disconnected
}

// report describes the member at any stage of startup.
func (a *Addresses) report() (report reason.Report) {
	if member := a.member.Load(); member != nil {
		report = (*member).Report()
	} else {
		report.Conditions = []reason.Condition{*a.why.Load()}
	}
	report.Name, report.Release, report.Serving = a.name, release.Number, a.splitter.servesGRPC()
	if _, explained := reason.FirstProblem(report.Conditions); !report.Serving && !explained {
		report.Conditions = append(report.Conditions, condition.NotServingReason)
	}
	if report.SetAsideBytes = a.setAside.bytes(); report.SetAsideBytes > 0 {
		report.Conditions = append(report.Conditions, reason.Condition{
			Code: reason.SetAsideData,
			Text: fmt.Sprintf("the member keeps %.1f MiB of set-aside data from before a rejoin, reset, recovery or restore, or a revert of its WAL", float64(report.SetAsideBytes)/(1<<20)),
		})
	}
	a.certificates.Report(&report)
	report.Settings, report.LeaderPriority = a.shared, new(a.priority)
	report.Connections = a.splitter.limit.census.totals()
	return report
}

// ServeConnections handles reason.ConnectionsPath. The response has the addresses of clients, so only the peer port
// may serve it.
func (a *Addresses) ServeConnections(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	connections := a.splitter.limit.census.withHosts()
	connections.ClientURLs = a.clientURLs
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(connections) // fails only if the client has disconnected
}

// topNotices returns a line for top if the member is near its connection limit.
func (a *Addresses) topNotices() []string {
	if census := &a.splitter.limit.census; census.totals().Near() {
		return []string{a.name + ": " + census.withHosts().String()}
	}
	return nil
}

// setAsideMeter measures set-aside data on demand, because a command may delete the data at any
// time. A stalled disk must not block metrics, so callers may get the previous result.
type setAsideMeter struct {
	list     func() ([]setaside.Copy, error)
	scanning atomic.Bool
	last     atomic.Int64
}

const setAsideScanTimeout = 500 * time.Millisecond

func (m *setAsideMeter) bytes() int64 {
	if !m.scanning.CompareAndSwap(false, true) {
		return m.last.Load()
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer m.scanning.Store(false)
		if copies, err := m.list(); err == nil {
			m.last.Store(setaside.TotalBytes(copies))
		}
	}()
	select {
	case <-done:
	case <-time.After(setAsideScanTimeout):
	}
	return m.last.Load()
}
