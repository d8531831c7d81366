package clusterpin

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/credentials"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	responseBytesMax = 1 << 20
	// dialTimeout is below askTimeout, so that an address that only a forward proxy reaches doesn't count as pending.
	dialTimeout = time.Second
	// handshakePatience equals gRPC's default limit for a connection attempt, so that a slow link has time for the question.
	handshakePatience = 20 * time.Second
)

var (
	errPending  = errors.New("the endpoint has not reported its cluster ID yet")
	errRejected = errors.New("the endpoint doesn't report its cluster ID")
	// ErrNoHTTP means that the endpoint accepts connections, but doesn't respond to HTTP with this scheme.
	ErrNoHTTP = fmt.Errorf("%w over HTTP", errRejected)
)

// Address returns the HOST:PORT of an endpoint, whose scheme is optional.
func Address(endpoint string) string {
	if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
		return u.Host
	}
	return endpoint
}

// Ask returns the cluster ID at a HOST:PORT, in hexadecimal. secure is nil for plaintext. Ask needs neither a login nor a
// quorum: a Holdfast member has the ID in its public report, and etcd in the status of its JSON gateway.
//
// Each call makes a new connection, because a kept connection stays with a former owner of the address that still runs.
func Ask(ctx context.Context, address string, secure *tls.Config) (string, error) {
	web := &http.Transport{TLSClientConfig: secure, TLSHandshakeTimeout: 2 * askTimeout}
	web.DialContext = (&net.Dialer{Timeout: dialTimeout}).DialContext
	defer web.CloseIdleConnections()
	base := "http://" + address
	if secure != nil {
		base = "https://" + address
	}
	var report reason.Report
	err := fetch(ctx, web, http.MethodGet, base+reason.ReportPath, "", &report)
	switch {
	case err == nil && report.Name != "" && !report.Serving: // the member may still adopt the ID of its peers
		return "", errPending
	case report.Cluster != "":
		return report.Cluster, nil
	case err != nil:
		return "", err
	}
	var status struct {
		Header struct {
			Cluster uint64 `json:"cluster_id,string"`
		}
	}
	if err := fetch(ctx, web, http.MethodPost, base+"/v3/maintenance/status", "{}", &status); err != nil {
		return "", err
	}
	if status.Header.Cluster == 0 {
		return "", errRejected
	}
	return strconv.FormatUint(status.Header.Cluster, 16), nil
}

// fetch decodes a response into result. A response of another form leaves result empty, and is no error.
func fetch(ctx context.Context, web http.RoundTripper, method, target, body string, result any) error {
	request, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil {
		return errRejected
	}
	response, err := web.RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
		var text []byte
		text, err = io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
		_ = json.Unmarshal(text, result)
	}
	if failure, ok := errors.AsType[*net.OpError](err); err == nil || ok && failure.Op == "dial" {
		return err
	}
	return ErrNoHTTP
}

// Credentials makes a gRPC client use only the connections that the pin admits. The client retries a stranger as it
// retries an endpoint that is down.
func (p *Pin) Credentials(inner credentials.TransportCredentials) credentials.TransportCredentials {
	if p == nil {
		return inner
	}
	return pinned{inner, p}
}

type pinned struct {
	credentials.TransportCredentials
	pin *Pin
}

func (c pinned) Clone() credentials.TransportCredentials {
	return pinned{c.TransportCredentials.Clone(), c.pin}
}

// ClientHandshake waits for an endpoint that is silent or starting, because the connection would outlast a later answer.
// etcd's client passes the endpoint's HOST:PORT as the authority.
func (c pinned) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := c.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil || raw.RemoteAddr().Network() == "unix" {
		return conn, info, err
	}
	if err := c.pin.check(ctx, authority, handshakePatience); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return pinnedConn{conn, context.AfterFunc(c.pin.Left(), func() { conn.Close() })}, info, nil
}

// pinnedConn is closed when its pin follows another ID.
type pinnedConn struct {
	net.Conn
	release func() bool
}

func (c pinnedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
