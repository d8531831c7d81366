package conn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// Diagnosis finds out why clients can't use an endpoint, by opening its own connection and examining the first
// response.
type Diagnosis struct {
	Endpoint string
	Secure   *tls.Config // nil: without TLS
	accepted bool        // a connection came about
	waits    error       // what a member waits for that doesn't serve clients yet
	Hasty    bool        // Try returns as soon as the member reports that it is waiting
}

// ErrSilent means that an endpoint accepts connections but doesn't respond.
var ErrSilent = errors.New("the member is waiting for its peers, is hung, or has reached its connection limit")

// NoAnswer returns the best explanation available when Try has timed out.
func (d *Diagnosis) NoAnswer() error {
	_, address := d.Address()
	if d.waits != nil {
		return d.waits
	}
	if d.accepted {
		return fmt.Errorf("%s accepts connections but doesn't respond: %w", address, ErrSilent)
	}
	return fmt.Errorf("%s doesn't respond: the machine is down, or a firewall blocks the connection", address)
}

// Address returns the network and the address to dial.
func (d *Diagnosis) Address() (network, address string) {
	if scheme, path, found := strings.Cut(d.Endpoint, ":"); found && (scheme == "unix" || scheme == "unixs") {
		return "unix", strings.TrimPrefix(path, "//")
	}
	if u, err := url.Parse(d.Endpoint); err == nil && u.Host != "" {
		return "tcp", u.Host
	}
	return "tcp", d.Endpoint
}

// settings is how each HTTP/2 connection begins on both sides: a client's preface, and an empty frame of type 4.
const (
	settings     = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	frameHead    = 9
	settingsType = 4
)

// Try returns nil if the endpoint serves gRPC, and otherwise the cause and the next step. If the endpoint doesn't
// respond, Try blocks until ctx is done.
func (d *Diagnosis) Try(ctx context.Context) error {
	raw, err := d.dial(ctx)
	if err != nil {
		return err
	}
	d.accepted = true
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn := raw
	if d.Secure != nil {
		secured := tls.Client(conn, d.TLSConfig())
		if err := secured.HandshakeContext(ctx); err != nil {
			return d.unlessExited(ctx, err, d.tlsFault(ctx, err))
		}
		conn = secured
	}
	head, err := d.firstFrame(ctx, conn)
	var alert *net.OpError
	switch {
	case err == nil && head[3] == settingsType:
		return nil
	case d.Hasty && d.waits != nil:
		return d.waits
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &alert) && alert.Op == "remote error": // TLS 1.3 refuses a client after the handshake
		return answers(ctx, d.tlsFault(ctx, err))
	}
	return d.unlessExited(ctx, err, d.otherProtocol(ctx))
}

// unlessExited returns the fault of the process at the endpoint, unless the connection failed because that process exited.
func (d *Diagnosis) unlessExited(ctx context.Context, failure, fault error) error {
	if errors.Is(failure, io.EOF) || platform.Is(failure, syscall.ECONNRESET) || platform.Is(failure, syscall.EPIPE) {
		again, err := d.dial(ctx)
		if err != nil {
			return err
		}
		again.Close()
	}
	return answers(ctx, fault)
}

// firstFrame sends the HTTP/2 preface, and returns the beginning of the response. A waiting member doesn't respond, so
// firstFrame also asks for the reason of the wait.
func (d *Diagnosis) firstFrame(ctx context.Context, conn net.Conn) ([]byte, error) {
	asking, stop := context.WithCancel(ctx)
	asked := make(chan error, 1)
	go func() {
		waits := d.askWaiting(asking)
		if waits != nil && d.Hasty {
			conn.Close()
		}
		asked <- waits
	}()
	head := make([]byte, frameHead)
	_, err := io.WriteString(conn, settings)
	if err == nil {
		_, err = io.ReadFull(conn, head)
	}
	stop()
	d.waits = <-asked
	return head, err
}

// AnswerError means that a process responds at an endpoint but the command can't use it, so starting a member
// won't help. Next is the next step; if it is empty, the command's flags are wrong.
type AnswerError struct {
	Err  error
	Next string
}

func (e AnswerError) Error() string { return e.Err.Error() }
func (e AnswerError) Unwrap() error { return e.Err }

func answers(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if _, ok := errors.AsType[AnswerError](err); ok {
		return err
	}
	return AnswerError{Err: err}
}

// refusedAgain is how long a port may be closed that is just being opened.
const refusedAgain = 250 * time.Millisecond

func (d *Diagnosis) dial(ctx context.Context) (net.Conn, error) {
	var dialer net.Dialer
	network, address := d.Address()
	conn, err := dialer.DialContext(ctx, network, address)
	if platform.Is(err, syscall.ECONNREFUSED) {
		select {
		case <-ctx.Done():
		case <-time.After(refusedAgain):
			conn, err = dialer.DialContext(ctx, network, address)
		}
	}
	if err != nil {
		return nil, d.dialFault(ctx, err)
	}
	return conn, nil
}

// dialFault explains why there is no connection.
func (d *Diagnosis) dialFault(ctx context.Context, err error) error {
	var unresolved *net.DNSError
	network, address := d.Address()
	switch {
	case platform.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("connection refused by %s: the member is down, or serves clients at another address", address)
	case errors.Is(err, os.ErrNotExist) && network == "unix":
		return fmt.Errorf("there is no socket %s: the member is down, or serves clients at another address", address)
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &unresolved):
		return fmt.Errorf("cannot resolve %s: %w", unresolved.Name, err)
	}
	return err
}

// TLSConfig returns Secure, completed for an HTTP/2 connection to the endpoint.
func (d *Diagnosis) TLSConfig() *tls.Config {
	c := d.Secure.Clone()
	c.NextProtos = []string{"h2"}
	network, address := d.Address()
	if host, _, err := net.SplitHostPort(address); err == nil && c.ServerName == "" {
		c.ServerName = host
	} else if network == "unix" && c.ServerName == "" {
		c.ServerName = address[strings.LastIndexByte(address, '/')+1:]
	}
	return c
}

// tlsSettingsError is a failed connection that other TLS settings of the client could prevent.
type tlsSettingsError struct{ error }

func (e tlsSettingsError) Unwrap() error { return e.error }

func servesWithTLS(address string) error {
	return tlsSettingsError{fmt.Errorf("%s serves with TLS: use https://%s, and pass its CA with --cacert", address, address)}
}

// tlsFault explains why a handshake failed.
func (d *Diagnosis) tlsFault(ctx context.Context, err error) error {
	_, address := d.Address()
	var (
		other     tls.RecordHeaderError
		authority x509.UnknownAuthorityError
		name      x509.HostnameError
		invalid   x509.CertificateInvalidError
		alert     *net.OpError
	)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &other), errors.Is(err, io.EOF), platform.Is(err, syscall.ECONNRESET), strings.Contains(err.Error(), "HTTP response to HTTPS"):
		plain := Diagnosis{Endpoint: d.Endpoint}
		if err := plain.otherProtocol(ctx); errors.Is(err, errPeerPort) {
			return err
		}
		return fmt.Errorf("%s serves without TLS: use http://%s", address, address)
	case errors.As(err, &authority):
		return tlsSettingsError{withFileProblems(d.Secure, fmt.Errorf("the certificate of %s isn't signed by a trusted CA: pass its CA with --cacert (%w)", address, err))}
	case errors.As(err, &name):
		return tlsSettingsError{fmt.Errorf("the certificate of %s is not valid for this host: use one of the certificate's names in --endpoints (%w)", address, err)}
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return AnswerError{fmt.Errorf("the certificate of %s has expired, or this machine's clock is wrong (%w)", address, err), RenewIt}
	case errors.As(err, &alert) && alert.Op == "remote error" && len(d.Secure.Certificates) == 0:
		return tlsSettingsError{fmt.Errorf("%s requires a client certificate: pass --cert and --key (%w)", address, err)}
	case errors.As(err, &alert) && alert.Op == "remote error":
		cause := "the certificate has expired, was revoked or is from another CA, or this is a peer URL"
		if leaf := d.Secure.Certificates[0].Leaf; leaf != nil && time.Now().After(leaf.NotAfter) {
			cause = "the certificate has expired: replace the files of --cert and --key"
		}
		return tlsSettingsError{withFileProblems(d.Secure, fmt.Errorf("%s refuses the certificate in --cert: %s (%w)", address, cause, err))}
	}
	return fmt.Errorf("TLS handshake with %s: %w", address, err)
}

// RenewIt is the next step for a member whose certificate has expired.
const RenewIt = "replace the member's --cert-file and --key-file (holdfast init DIR --renew creates new files, or without init, holdfast cert DIR --renew); no restart is needed. " +
	"Its peer certificate may have expired too, so run holdfast doctor on its machine before any restart"

var errPeerPort = errors.New("use a client URL instead, usually on port 2379")

// otherProtocol identifies the protocol of an endpoint that doesn't serve gRPC.
func (d *Diagnosis) otherProtocol(ctx context.Context) error {
	_, address := d.Address()
	if d.Secure == nil && d.speaksTLS(ctx) {
		return servesWithTLS(address)
	}
	scheme := "http://"
	if d.Secure != nil {
		scheme = "https://"
	}
	web := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: d.Secure,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return d.dial(ctx) },
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+address+"/members", nil)
	if err == nil {
		var answer *http.Response
		if answer, err = web.Do(request); err == nil {
			answer.Body.Close()
			if answer.Header.Get("X-Etcd-Cluster-Id") != "" && answer.StatusCode == http.StatusOK {
				return fmt.Errorf("%s is a peer URL: %w", address, errPeerPort)
			}
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("the process at %s doesn't serve the etcd API: check that this is a member's client port", address)
}

// speaksTLS begins a handshake, to see whether the answer is one.
func (d *Diagnosis) speaksTLS(ctx context.Context) bool {
	conn, err := d.dial(ctx)
	if err != nil {
		return false
	}
	defer conn.Close()
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) // nothing is sent over it
	var alert *net.OpError
	return err == nil || errors.As(err, &alert) && alert.Op == "remote error"
}

// webFault explains why a request over HTTP/1.1 failed.
func (d *Diagnosis) webFault(ctx context.Context, err error) error {
	_, address := d.Address()
	var dialing *net.OpError
	switch {
	case errors.As(err, &dialing) && dialing.Op == "dial":
		return d.dialFault(ctx, err)
	case ctx.Err() != nil:
		return fmt.Errorf("%s did not respond in time: its machine or disk is hung, its connection limit is reached, or a firewall blocks the connection (%w)", address, err)
	case d.Secure != nil:
		return d.tlsFault(ctx, err)
	case d.speaksTLS(ctx):
		return servesWithTLS(address)
	}
	return err
}
