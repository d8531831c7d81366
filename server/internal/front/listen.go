package front

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/tlsconf"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Listen binds the addresses of URLs, with TLS for https and unixs.
func Listen(set *settings.Settings, urls []*url.URL, source *tlsconf.Source) (out []net.Listener, err error) {
	for _, u := range urls {
		ls, err := listen(set, u)
		if err != nil {
			CloseAll(out)
			return nil, fmt.Errorf("listen on %s: %w", u, err)
		}
		for _, l := range ls {
			out = append(out, secure(l, u, source))
		}
	}
	return out, nil
}

// listen binds the address of a URL. It replaces a socket file left by a killed process. For localhost it returns a
// listener for each of IPv4 and IPv6 that the machine supports, because clients may resolve the name to either.
func listen(set *settings.Settings, u *url.URL) ([]net.Listener, error) {
	awaitDescriptorCopies()
	if settings.IsSocket(u) {
		return listenSocket(u.Host + u.Path)
	}
	if u.Hostname() != "localhost" {
		l, err := bind(set, "tcp", u.Host)
		if err != nil {
			return nil, err
		}
		return []net.Listener{l}, nil
	}
	return listenLocalhost(set, u.Port())
}

// awaitDescriptorCopies waits while another member in this process is starting its transport. That transport briefly
// duplicates all descriptors while holding syscall.ForkLock, and the duplicate of a closed listener keeps its port in
// use.
func awaitDescriptorCopies() {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
}

// bind listens with the options that --socket-reuse-port sets.
func bind(set *settings.Settings, network, address string) (net.Listener, error) {
	var config net.ListenConfig
	if set.SocketReusePort {
		config.Control = machine.ReusePort
	}
	return config.Listen(context.Background(), network, address)
}

func listenSocket(path string) ([]net.Listener, error) {
	if c, err := net.Dial("unix", path); err == nil {
		c.Close()
		return nil, fmt.Errorf("listen unix %s: the socket is in use by another process", path)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	return []net.Listener{l}, nil
}

// listenLocalhost binds the loopback address of each address family. One family may be unavailable, but a port that is
// in use in either family is an error.
func listenLocalhost(set *settings.Settings, port string) ([]net.Listener, error) {
	four, err4 := bind(set, "tcp4", net.JoinHostPort("127.0.0.1", port))
	if err4 == nil && port == "0" {
		_, port, _ = net.SplitHostPort(four.Addr().String())
	}
	six, err6 := bind(set, "tcp6", net.JoinHostPort("::1", port))
	var out []net.Listener
	for _, l := range []net.Listener{four, six} {
		if l != nil {
			out = append(out, l)
		}
	}
	if len(out) == 0 || err4 != nil && !unavailable(err4) || err6 != nil && !unavailable(err6) {
		CloseAll(out)
		return nil, errors.Join(err4, err6)
	}
	return out, nil
}

// CloseAll closes listeners that no server owns yet.
func CloseAll(ls []net.Listener) {
	for _, l := range ls {
		l.Close()
	}
}

// unavailable reports whether err means that the machine lacks the address family.
func unavailable(err error) bool {
	return platform.Is(err, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT, syscall.EPROTONOSUPPORT)
}
