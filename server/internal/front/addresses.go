package front

import (
	"cmp"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/certwatch"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Addresses holds the listeners of a member's client URLs and --listen-metrics-urls. They are bound at the beginning of
// startup. Until the member serves clients, all of them serve probes and metrics, so that an operator can see that the
// member is alive and why it is not ready. Other requests block.
type Addresses struct {
	log       *slog.Logger
	counts    *metrics.Metrics
	endpoints []*endpoint // for clients
	splitter  *splitter
	web       *http.Server // serves the connections that the splitter does not route to gRPC
	monitors  *http.Server // serves --listen-metrics-urls: only probes and metrics
	monitored []net.Listener

	name         string
	clientURLs   []string          // advertised
	shared       map[string]string // see settings.Settings.Shared
	priority     int               // --leader-priority
	setAside     setAsideMeter
	certificates *certwatch.Watcher
	member       atomic.Pointer[Member] // nil until the member is open

	why    atomic.Pointer[reason.Condition] // why the member is not open yet
	probes atomic.Pointer[http.ServeMux]    // replaced by Front.Start once the member is open
	pages  http.Handler                     // handles all HTTP requests of clients; set before the splitter serves gRPC
	work   sync.WaitGroup
}

// Bind binds the addresses and starts serving probes. The caller must call Close.
func Bind(set *settings.Settings, log *slog.Logger, counts *metrics.Metrics, certificates TLS) (a *Addresses, err error) {
	a = &Addresses{log: log, counts: counts, name: set.Name, certificates: certificates.Watcher, splitter: newSplitter(counts, certificates.Client, log, set)}
	a.shared, a.priority = set.Shared(), set.LeaderPriority
	for _, u := range set.AdvertiseClient {
		a.clientURLs = append(a.clientURLs, u.String())
	}
	a.Say("starting: the member reads its data")
	a.setAside.list = func() ([]setaside.Copy, error) { return setaside.List(set.MemberDir, set.WALDir) }
	counts.ObserveReport(a.report)
	a.probes.Store(a.waitingProbes())
	a.web = &http.Server{
		Handler: a.beforeServing(set), ConnContext: withConnInfo, ErrorLog: logging.ForHTTP(log),
		ReadHeaderTimeout: set.HandshakeTimeout(), IdleTimeout: set.Limits.IdleHTTP, MaxHeaderBytes: set.Limits.HeaderBytes,
		Protocols: &http.Protocols{},
	}
	a.web.Protocols.SetHTTP1(true)
	a.web.Protocols.SetHTTP2(true)
	a.web.Protocols.SetUnencryptedHTTP2(true)
	a.monitors = &http.Server{
		Handler: newOriginPolicy(set, log).Filter(http.HandlerFunc(a.probe)), ErrorLog: logging.ForHTTP(log), ReadHeaderTimeout: set.HandshakeTimeout(),
	}
	if a.endpoints, err = listenClients(set); err != nil {
		return nil, err
	}
	if a.monitored, err = Listen(set, set.ListenMetrics, certificates.Client); err != nil {
		closeEndpoints(a.endpoints)
		return nil, err
	}
	a.start()
	return a, nil
}

func (a *Addresses) start() {
	for _, l := range a.monitored {
		a.log.Info("serving metrics", "address", l.Addr().String())
		a.work.Go(func() {
			if err := a.monitors.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				a.log.Warn("metrics server stopped", "reason", err.Error())
			}
		})
	}
	a.work.Go(func() {
		if err := a.web.Serve(a.splitter.http); !errors.Is(err, http.ErrServerClosed) {
			a.log.Warn("HTTP server stopped", "reason", err.Error())
		}
	})
	for _, e := range a.endpoints {
		a.splitter.serve(e)
	}
}

// Say sets the condition that probes report until the member is open. why has the format of reason.Condition.String;
// the default code is reason.Starting.
func (a *Addresses) Say(why string) {
	c := reason.Parse(why)
	c.Code = cmp.Or(c.Code, reason.Starting)
	a.why.Store(&c)
}

func (a *Addresses) probe(w http.ResponseWriter, r *http.Request) { a.probes.Load().ServeHTTP(w, r) }

// beforeServing returns the handler of the client URLs. It serves probes immediately, and blocks other requests until
// the member serves clients.
func (a *Addresses) beforeServing(set *settings.Settings) http.Handler {
	probe := newAccessFilter(set, a.log, http.HandlerFunc(a.probe))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, known := a.probes.Load().Handler(r); known != "" && !a.splitter.servesGRPC() {
			probe.ServeHTTP(w, r)
			return
		}
		select {
		case <-a.splitter.serving:
			a.pages.ServeHTTP(w, r)
		case <-r.Context().Done(): // the client has disconnected, or the member is stopping
		}
	})
}

// waitingProbes returns the probes of a member that is still reading its data or waiting for its cluster to admit it.
// The liveness probe succeeds, because a restart would not help (see condition.Starting).
func (a *Addresses) waitingProbes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("/"+livez.name, func(page http.ResponseWriter, _ *http.Request) { _, _ = page.Write([]byte("ok\n")) })
	mux.HandleFunc("/"+readyz.name, func(page http.ResponseWriter, _ *http.Request) {
		nameServer(page)
		http.Error(page, "[-]"+condition.Starting.Check()+" failed: "+a.why.Load().String(), http.StatusServiceUnavailable)
	})
	mux.HandleFunc("/health", func(page http.ResponseWriter, _ *http.Request) {
		body, _ := json.Marshal(health{"false", a.why.Load().String()}) // two strings always marshal
		http.Error(page, string(body), http.StatusServiceUnavailable)
	})
	mux.HandleFunc(reason.ReportPath, a.serveReport)
	mux.Handle("/metrics", a.counts.Handler())
	return mux
}

// serveClients starts serving client requests, including the blocked ones.
func (a *Addresses) serveClients(pages http.Handler) {
	a.pages = pages
	a.splitter.serveGRPC()
	for _, e := range a.endpoints {
		for _, message := range e.messages() {
			a.log.Info(message, "traffic", e.traffic(), "address", e.Addr().String())
		}
	}
}

// Close closes all listeners and connections.
func (a *Addresses) Close() {
	closeEndpoints(a.endpoints)
	a.web.Close()
	a.monitors.Close()
	CloseAll(a.monitored) // in case Serve has not registered a listener yet
	a.splitter.close()
	a.work.Wait()
}
