package front

import (
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/holdfast-db/holdfast/server/settings"
)

// endpoint is a listener for clients. An address that is configured as both http and https serves both; the first byte
// of a connection shows whether it uses TLS.
type endpoint struct {
	net.Listener
	plain, secure bool
	// only is "grpc" or "http" if the endpoint serves only that protocol, and empty if it serves both.
	only string
}

// traffic names the protocols served, for the log.
func (e *endpoint) traffic() string {
	if e.only == "" {
		return "grpc+http"
	}
	return e.only
}

// messages returns etcd's log messages about serving with and without TLS.
func (e *endpoint) messages() (out []string) {
	if e.plain {
		out = append(out, "serving client traffic insecurely; this is strongly discouraged!")
	}
	if e.secure {
		out = append(out, "serving client traffic securely")
	}
	return out
}

// listenClients binds the client addresses. If any address is configured for HTTP only, the others serve only gRPC.
func listenClients(set *settings.Settings) (out []*endpoint, err error) {
	if out, err = listenEndpoints(set, set.ListenClient); err != nil {
		return nil, err
	}
	only, err := listenEndpoints(set, set.ListenHTTP)
	if err != nil {
		closeEndpoints(out)
		return nil, err
	}
	for _, e := range only {
		e.only = "http"
	}
	for _, e := range out {
		if len(only) > 0 {
			e.only = "grpc"
		}
	}
	return append(out, only...), nil
}

// listenEndpoints binds each address once, even if it is given with several schemes.
func listenEndpoints(set *settings.Settings, urls []*url.URL) (out []*endpoint, err error) {
	var bound []string
	for _, u := range urls {
		address := u.Host + u.Path
		if slices.Contains(bound, address) {
			continue
		}
		bound = append(bound, address)
		listeners, err := listen(set, u)
		if err != nil {
			closeEndpoints(out)
			return nil, fmt.Errorf("listen on %s: %w", u, err)
		}
		for _, l := range listeners {
			e := &endpoint{Listener: l}
			for _, other := range urls {
				if other.Host+other.Path == address {
					e.secure = e.secure || settings.IsTLS(other)
					e.plain = e.plain || !settings.IsTLS(other)
				}
			}
			out = append(out, e)
		}
	}
	return out, nil
}

func closeEndpoints(endpoints []*endpoint) {
	for _, e := range endpoints {
		e.Close() // best effort: nothing was accepted yet
	}
}
