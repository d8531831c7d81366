package front

import (
	"context"
	"log/slog"
	"net/http"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/internal/gateway"
	"github.com/holdfast-db/holdfast/server/internal/origin"
	"github.com/holdfast-db/holdfast/server/settings"
)

// webHandler serves the HTTP endpoints of the client URLs: the JSON gateway, probes, metrics and debugging pages.
func (f *Front) webHandler(svc *api.Service, guard *api.Guard) http.Handler {
	mux := http.NewServeMux()
	f.handleProbes(mux)
	mux.HandleFunc("/version", etcdhttp.Version)
	mux.HandleFunc("/{$}", f.serveRoot)
	f.handleDebug(mux)
	if f.set.EnableGateway {
		f.webSockets.gateway, f.webSockets.origins = f.newGateway(svc, guard), newOriginPolicy(f.set, f.log)
		f.webSockets.messageBytesMax = 4 * int64(f.set.MessageBytesMax()) // the gateway's limit for JSON
		mux.Handle("/v3/", &f.webSockets)
	}
	return newAccessFilter(f.set, f.log, mux)
}

// serveRoot responds with 404, as etcd does. Only a browser gets another text than etcd's.
func (f *Front) serveRoot(w http.ResponseWriter, r *http.Request) {
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		http.NotFound(w, r)
		return
	}
	address, certificates := "http://"+r.Host, ""
	if r.TLS != nil {
		address, certificates = "https://"+r.Host, ", with your --cacert, --cert and --key"
	}
	if len(f.set.ListenHTTP) > 0 { // this address serves no gRPC
		address = f.set.AdvertiseClient[0].String()
	}
	http.Error(w, "404 page not found\n\nThis is a member of a Holdfast cluster, which has no web page.\n"+
		"To see the keys and members in a browser, run this command"+certificates+":\n\n"+
		"  holdfast console --endpoints "+reason.ShellWord(address), http.StatusNotFound)
}

// newGateway connects grpc-gateway with the service inside this process. It uses
// the gRPC server's interceptors, so that the same permissions and metrics apply.
func (f *Front) newGateway(svc *api.Service, guard *api.Guard) http.Handler {
	unary := f.unary(guard)
	conn := &gateway.Conn{
		Unary: func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			return unary(api.AsText(ctx), request, info, handler)
		},
		Stream:          f.stream(guard),
		Codec:           api.NewCodec(),
		RequestBytesMax: f.set.MessageBytesMax(),
	}
	api.Register(conn, svc)
	return observeJSON(gateway.New(conn))
}

// accessFilter runs before any handler. It rewrites old paths, refuses unknown host names (against DNS rebinding) and
// origins, and adds the CORS headers.
type accessFilter struct {
	next  http.Handler
	hosts map[string]bool // nil allows any host
	alpha bool            // serve /v3alpha/
}

func newAccessFilter(set *settings.Settings, log *slog.Logger, next http.Handler) *accessFilter {
	orPreflight := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodOptions { // the response to a browser's preflight request has only the CORS headers
			next.ServeHTTP(w, r)
		}
	})
	return &accessFilter{next: newOriginPolicy(set, log).Filter(orPreflight), hosts: whitelist(set.HostWhitelist), alpha: set.EnableV3Alpha}
}

func newOriginPolicy(set *settings.Settings, log *slog.Logger) origin.Policy {
	names := splitList(set.HostWhitelist)
	for _, u := range set.AdvertiseClient {
		names = append(names, u.Hostname())
	}
	return origin.NewPolicy(log, set.CORS, names...)
}

// whitelist parses a comma-separated list of allowed names. If the list is empty or contains "*", it returns nil, which
// allows any name.
func whitelist(list string) map[string]bool {
	allowed := map[string]bool{}
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item == "*" || list == "" {
			return nil
		}
		allowed[item] = true
	}
	return allowed
}

// ServeHTTP implements http.Handler.
func (a *accessFilter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if rest, old := strings.CutPrefix(r.URL.Path, "/v3beta/"); old {
		r.URL.Path = "/v3/" + rest
	} else if rest, old := strings.CutPrefix(r.URL.Path, "/v3alpha/"); old && a.alpha {
		r.URL.Path = "/v3/" + rest
	}
	// With TLS, the client has already verified the host name against the certificate.
	if host := hostOf(r); r.TLS == nil && a.hosts != nil && !a.hosts[host] {
		http.Error(w, unknownHostText(host), http.StatusMisdirectedRequest)
		return
	}
	a.next.ServeHTTP(w, r)
}

// hostOf returns the host name that a request was sent to, without the port.
func hostOf(r *http.Request) string {
	if i := strings.LastIndexByte(r.Host, ':'); i >= 0 && !strings.HasSuffix(r.Host, "]") {
		return strings.Trim(r.Host[:i], "[]")
	}
	return r.Host
}

// unknownHostText explains the refusal to an operator.
func unknownHostText(host string) string {
	return "etcd received your request, but the Host header was unrecognized.\n\n" +
		"The name " + host + " is not in --host-whitelist, which protects members without TLS from\n" +
		"pages that resolve their own name to this address (DNS rebinding, CVE-2018-5702).\n" +
		"Add the name to --host-whitelist, or serve clients over TLS.\n"
}
