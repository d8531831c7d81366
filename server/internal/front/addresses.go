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

	"github.com/holdfast-db/holdfast/internal/member/reason"
	"github.com/holdfast-db/holdfast/internal/member/setaside"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/settings"
)

// Addresses are a member's client URLs and --listen-metrics-urls. They are bound when its start
// begins. Until clients are served, probes and metrics are answered on all of them, so that
// anybody can see that the member is alive and what it waits for; every other request waits.
type Addresses struct {
	log       *slog.Logger
	counts    *metrics.Metrics
	endpoints []*endpoint // for clients
	splitter  *splitter
	web       *http.Server // gets from the splitter what isn't gRPC
	monitors  *http.Server // serves --listen-metrics-urls: probes and metrics, and no data
	monitored []net.Listener

	name     string
	setAside setAsideMeter
	member   atomic.Pointer[Member] // nil until the member is open

	why    atomic.Pointer[reason.Condition] // what a member waits for that isn't open yet
	probes atomic.Pointer[http.ServeMux]    // replaced by the member's own once it is open
	pages  http.Handler                     // all that clients get over HTTP; set before the splitter serves gRPC
	work   sync.WaitGroup
}

// Bind binds the addresses and answers probes there. The caller closes them.
func Bind(set *settings.Settings, log *slog.Logger, counts *metrics.Metrics, certificates TLS) (a *Addresses, err error) {
	a = &Addresses{log: log, counts: counts, name: set.Name, splitter: newSplitter(counts, certificates.Client, log, set)}
	a.Say("starting: the member reads its data")
	a.setAside.list = func() ([]setaside.Copy, error) { return setaside.List(set.DataDir, set.WALDir) }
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
		Handler: http.HandlerFunc(a.probe), ErrorLog: logging.ForHTTP(log), ReadHeaderTimeout: set.HandshakeTimeout(),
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

// Say sets what the member waits for, until it is open. why has the form of
// reason.Condition.String; the default code is reason.Starting.
func (a *Addresses) Say(why string) {
	c := reason.Parse(why)
	c.Code = cmp.Or(c.Code, reason.Starting)
	a.why.Store(&c)
}

func (a *Addresses) probe(w http.ResponseWriter, r *http.Request) { a.probes.Load().ServeHTTP(w, r) }

// beforeServing handles the client URLs: it answers probes, and holds other requests back until
// clients are served.
func (a *Addresses) beforeServing(set *settings.Settings) http.Handler {
	probe := newAccessFilter(set, http.HandlerFunc(a.probe))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, known := a.probes.Load().Handler(r); known != "" && !a.splitter.servesGRPC() {
			probe.ServeHTTP(w, r)
			return
		}
		select {
		case <-a.splitter.serving:
			a.pages.ServeHTTP(w, r)
		case <-r.Context().Done(): // the client has left, or the member stops
		}
	})
}

// waitingProbes are the answers of a member that isn't open yet: it reads its data, or waits until
// its cluster takes it in. It is alive, since a restart wouldn't help.
func (a *Addresses) waitingProbes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("/"+livez.name, func(page http.ResponseWriter, _ *http.Request) { _, _ = page.Write([]byte("ok\n")) })
	mux.HandleFunc("/"+readyz.name, func(page http.ResponseWriter, _ *http.Request) {
		http.Error(page, "[-]linearizable_read failed: "+a.why.Load().String(), http.StatusServiceUnavailable)
	})
	mux.HandleFunc("/health", func(page http.ResponseWriter, _ *http.Request) {
		body, _ := json.Marshal(health{"false", a.why.Load().String()}) // two strings always marshal
		http.Error(page, string(body), http.StatusServiceUnavailable)
	})
	mux.HandleFunc(reason.ReportPath, a.serveReport)
	mux.Handle("/metrics", a.counts.Handler())
	return mux
}

// serveClients lets in those that wait, and all others.
func (a *Addresses) serveClients(pages http.Handler) {
	a.pages = pages
	a.splitter.serveGRPC()
	for _, e := range a.endpoints {
		for _, message := range e.messages() {
			a.log.Info(message, "traffic", e.traffic(), "address", e.Addr().String())
		}
	}
}

// Close ends all connections.
func (a *Addresses) Close() {
	closeEndpoints(a.endpoints)
	a.web.Close()
	a.monitors.Close()
	CloseAll(a.monitored) // one that Serve hasn't seen yet
	a.splitter.close()
	a.work.Wait()
}
