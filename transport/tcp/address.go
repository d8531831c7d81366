package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// dialURL opens a connection. For https and unixs, the TLS handshake is deferred until the first write, so that
// the deadline for the Hello exchange covers it.
func (t *Transport) dialURL(ctx context.Context, raw string) (net.Conn, error) {
	u, err := parseURL(raw)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, t.config.DialTimeout)
	defer cancel()
	network, address := networkOf(u)
	conn, err := t.dialAddress(ctx, network, address)
	if err != nil {
		return nil, err
	}
	conn = socket.New(conn)
	if u.Scheme == "http" || u.Scheme == "unix" {
		return conn, nil
	}
	secured, err := t.dialTLS(conn, u)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return secured, nil
}

func (t *Transport) dialAddress(ctx context.Context, network, address string) (net.Conn, error) {
	if t.config.Dial != nil {
		return t.config.Dial(ctx, network, address)
	}
	var dialer net.Dialer
	if t.config.LocalAddress != nil && network == "tcp" {
		dialer.LocalAddr = &net.TCPAddr{IP: t.config.LocalAddress}
	}
	return dialer.DialContext(ctx, network, address)
}

func (t *Transport) dialTLS(conn net.Conn, u *url.URL) (net.Conn, error) {
	if t.config.DialTLS == nil {
		return nil, fmt.Errorf("tcp: %s: no TLS configuration for peers", u)
	}
	config, err := t.config.DialTLS(u.Hostname())
	if err != nil {
		return nil, fmt.Errorf("tcp: %s: %w", u, err)
	}
	if config.ServerName == "" && !config.InsecureSkipVerify {
		config = config.Clone()
		config.ServerName = u.Hostname()
	}
	if t.config.TrackTLS != nil {
		t.config.TrackTLS(conn, config)
	}
	return tls.Client(conn, config), nil
}

func networkOf(u *url.URL) (network, address string) {
	if u.Scheme == "unix" || u.Scheme == "unixs" {
		return "unix", socketPath(u)
	}
	return "tcp", u.Host
}

// Listen opens a listener at a peer URL and serves it. It returns the listener's address, which includes the
// assigned port if the URL has port 0.
func (t *Transport) Listen(raw string) (net.Addr, error) {
	u, err := parseURL(raw)
	if err != nil {
		return nil, err
	}
	secure := u.Scheme == "https" || u.Scheme == "unixs"
	if secure && t.config.ListenTLS == nil {
		return nil, fmt.Errorf("tcp: %s: no TLS configuration for peers", raw)
	}
	network, address := networkOf(u)
	if network == "unix" {
		removeStaleSocket(address)
	}
	listener, err := net.Listen(network, address)
	if err != nil {
		return nil, fmt.Errorf("tcp: listen on %s: %w", raw, err)
	}
	if secure {
		listener = tls.NewListener(socket.Listener{Listener: listener}, t.serverTLS())
	}
	if err := t.Serve(listener); err != nil {
		return nil, err
	}
	return listener.Addr(), nil
}

// serverTLS returns a configuration that calls Config.ListenTLS for each handshake.
func (t *Transport) serverTLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config, err := t.config.ListenTLS()
		if err == nil && config.GetConfigForClient != nil { // crypto/tls would not call a nested GetConfigForClient
			if own, err := config.GetConfigForClient(hello); own != nil || err != nil {
				return own, err
			}
		}
		return config, err
	}}
}

// removeStaleSocket removes a Unix socket file that a killed process left behind. A socket that still accepts
// connections is kept, so that Listen fails because the address is in use.
func removeStaleSocket(path string) {
	info, err := os.Lstat(path)
	if err != nil || info.Mode().Type() != fs.ModeSocket {
		return
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		conn.Close()
		return
	}
	if refused(err) {
		os.Remove(path)
	}
}

// refused reports whether a dial error shows that the host is reachable, but no process listens at the address.
func refused(err error) bool {
	return platform.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
}
