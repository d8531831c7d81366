package tcpproxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// webMember serves /readyz, and its name on every other path.
type webMember struct {
	*httptest.Server
	status  atomic.Int64 // of /readyz; 0 for no response
	checks  atomic.Int64
	etcd    atomic.Bool
	busy    atomic.Bool // the member reports an entry to apply
	queued  atomic.Bool // requests for the report get no response
	log     proc.Output
	cluster atomic.Int64 // the ID that new connections find in the report; 0 for none
}

// clusterKey holds the cluster ID in the context of a connection.
type clusterKey struct{}

// startWebMember starts a ready member. secure is nil for plaintext.
func startWebMember(t *testing.T, name, address string, secure *tls.Config) *webMember {
	t.Helper()
	m := &webMember{}
	m.status.Store(http.StatusOK)
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/conditions" && m.queued.Load() {
			<-r.Context().Done()
			return
		}
		if r.URL.Path == "/download" {
			trickle(w, r)
			return
		}
		if r.URL.Path == "/conditions" && m.busy.Load() {
			fmt.Fprint(w, `{"leader_id":"1","index":9,"applied":8}`)
			return
		}
		if id := r.Context().Value(clusterKey{}).(int64); r.URL.Path == "/conditions" && id != 0 {
			fmt.Fprintf(w, `{"name":%q,"cluster_id":"%x","serving":true}`, name, id)
			return
		}
		if r.URL.Path != "/readyz" {
			fmt.Fprint(w, name)
			return
		}
		m.checks.Add(1)
		if !m.etcd.Load() {
			w.Header().Set("Server", "holdfast")
		}
		if status := m.status.Load(); status != 0 {
			w.WriteHeader(int(status))
			return
		}
		<-r.Context().Done()
	})
	m.Server = &httptest.Server{Listener: l, TLS: secure, Config: &http.Server{Handler: handler, ErrorLog: log.New(&m.log, "", 0)}}
	m.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, clusterKey{}, m.cluster.Load())
	}
	if secure == nil {
		m.Start()
	} else {
		m.StartTLS()
	}
	t.Cleanup(m.Close)
	return m
}

func (m *webMember) address() string { return m.Listener.Addr().String() }

// awaitChecks waits for n more checks.
func (m *webMember) awaitChecks(t *testing.T, n int64) {
	t.Helper()
	want := m.checks.Load() + n
	poll.Until(t, "more checks", func() bool { return m.checks.Load() >= want })
}

// nameAt returns the name of the member at the other end of conn; "" if the connection is closed.
func nameAt(conn net.Conn) string {
	fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: gateway\r\n\r\n")
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	name, _ := io.ReadAll(response.Body)
	return string(name)
}

// nextNames returns the members of four new connections.
func nextNames(open func() net.Conn) (names string) {
	for range 4 {
		conn := open()
		names += nameAt(conn)
		conn.Close()
	}
	return names
}

func TestClientsLeaveUnhealthyMember(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status int64
		secure *tls.Config
	}{
		"unready":     {http.StatusServiceUnavailable, nil},
		"hung":        {0, nil},
		"unready TLS": {http.StatusServiceUnavailable, &tls.Config{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := startWebMember(t, "a", "127.0.0.1:0", c.secure), startWebMember(t, "b", "127.0.0.1:0", c.secure)
			p := startProxy(t, time.Minute, a.address(), b.address())
			open := func() net.Conn {
				if c.secure != nil {
					return tls.Client(dial(t, p.address()), &tls.Config{InsecureSkipVerify: true})
				}
				return dial(t, p.address())
			}
			first := open()
			names := nameAt(first)
			second := open()
			if names += nameAt(second); names != "ab" {
				t.Fatal(names)
			}
			a.awaitChecks(t, 2)
			a.status.Store(c.status)
			poll.Until(t, "the connection to close", func() bool { return nameAt(first) == "" })
			if got := nameAt(second) + nextNames(open); got != "bbbbb" {
				t.Errorf("%q responded", got)
			}
			a.status.Store(http.StatusOK)
			poll.Until(t, "the member to return", func() bool { return strings.Contains(nextNames(open), "a") })
			if text := a.log.String() + b.log.String(); text != "" {
				t.Errorf("the members logged: %s", text)
			}
		})
	}
}

// A defragmentation blocks etcd's checks. The member gets no new connections, and the caller keeps its connection.
func TestEtcdKeepsOpenConnections(t *testing.T) {
	t.Parallel()
	a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
	a.etcd.Store(true)
	p := startProxy(t, time.Minute, a.address(), b.address())
	conn := dial(t, p.address())
	before := nameAt(conn)
	a.awaitChecks(t, 2)
	a.status.Store(0)
	poll.Until(t, "the eviction", func() bool { return strings.Contains(p.log.String(), "a member is unhealthy") })
	b.awaitChecks(t, 2)
	if got := before + nameAt(conn) + nextNames(func() net.Conn { return dial(t, p.address()) }); got != "aabbbb" {
		t.Errorf("%q responded", got)
	}
}

// No connection is closed, and both members get new connections, if the checks don't single out a sick member.
func TestClientsStayWithoutVerdict(t *testing.T) {
	t.Parallel()
	for name, statuses := range map[string][2]int64{
		"no quorum":       {http.StatusServiceUnavailable, http.StatusServiceUnavailable},
		"without /readyz": {http.StatusNotFound, http.StatusOK},
		"host refused":    {http.StatusMisdirectedRequest, http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
			a.status.Store(statuses[0])
			b.status.Store(statuses[1])
			p := startProxy(t, time.Minute, a.address(), b.address())
			conn := dial(t, p.address())
			before := nameAt(conn)
			b.awaitChecks(t, 7)
			after, names := nameAt(conn), nextNames(func() net.Conn { return dial(t, p.address()) })
			if before == "" || after != before || strings.Count(names, "a") != 2 {
				t.Errorf("an open connection reaches %q, then %q; new connections reach %q", before, after, names)
			}
		})
	}
}

// A member that is stopping accepts no connection, but completes the requests of its clients.
func TestStoppingMemberKeepsConnections(t *testing.T) {
	t.Parallel()
	a, b := server(t, "a", "127.0.0.1:0"), startWebMember(t, "b", "127.0.0.1:0", nil)
	p := startProxy(t, time.Minute, a.Addr().String(), b.address())
	conn := dial(t, p.address())
	r := bufio.NewReader(conn)
	if line, err := r.ReadString('\n'); line != "a\n" {
		t.Fatal(line, err)
	}
	a.Close()
	b.awaitChecks(t, 10)
	fmt.Fprintln(conn, "echo")
	if line, err := r.ReadString('\n'); line != "echo\n" {
		t.Error(line, err)
	}
}

func TestMembersThatRequireCertificates(t *testing.T) {
	t.Parallel()
	secure := &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	a, b := startWebMember(t, "a", "127.0.0.1:0", secure), startWebMember(t, "b", "127.0.0.1:0", secure)
	p := startProxy(t, time.Minute, a.address(), b.address())
	open := func() net.Conn {
		return tls.Client(dial(t, p.address()), &tls.Config{InsecureSkipVerify: true, Certificates: a.TLS.Certificates})
	}
	conn := open()
	poll.Until(t, "advice for both members", func() bool { return strings.Count(p.log.String(), "--health-port") == 2 })
	if got := nameAt(conn) + nextNames(open); got != "ababa" {
		t.Errorf("%q responded", got)
	}
}

func TestHealthPort(t *testing.T) {
	t.Parallel()
	probes := startWebMember(t, "a", "127.0.0.1:0", nil)
	probes.status.Store(http.StatusServiceUnavailable)
	ready := startWebMember(t, "a", "127.0.0.1:0", nil)
	p := startProxyWith(t, func(p *Proxy) { p.HealthPort = netip.MustParseAddrPort(probes.address()).Port() }, ready.address(), ready.address())
	probes.awaitChecks(t, 2)
	if got := nameAt(dial(t, p.address())); got != "a" || ready.checks.Load() != 0 {
		t.Errorf("%q responded; %d checks at the client port", got, ready.checks.Load())
	}
}

// A member that applies a long command gets no new connections, and keeps its open connections.
func TestBusyMemberKeepsConnections(t *testing.T) {
	t.Parallel()
	a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
	p := startProxy(t, time.Minute, a.address(), b.address())
	conn := dial(t, p.address())
	before := nameAt(conn)
	a.awaitChecks(t, 2)
	a.busy.Store(true)
	a.status.Store(0)
	a.awaitChecks(t, 2)
	if got := before + nameAt(conn) + nextNames(func() net.Conn { return dial(t, p.address()) }); got != "aabbbb" {
		t.Errorf("%q responded", got)
	}
}

func TestIgnoreHealth(t *testing.T) {
	t.Parallel()
	a, b := startWebMember(t, "a", "127.0.0.1:0", nil), startWebMember(t, "b", "127.0.0.1:0", nil)
	a.status.Store(http.StatusServiceUnavailable)
	p := startProxyWith(t, func(p *Proxy) { p.IgnoreHealth = true }, a.address(), b.address())
	clock := startWebMember(t, "c", "127.0.0.1:0", nil) // checked by a proxy with the default settings
	dial(t, startProxy(t, time.Minute, clock.address(), clock.address()).address())
	clock.awaitChecks(t, 4)
	if got := nextNames(func() net.Conn { return dial(t, p.address()) }); got != "abab" || a.checks.Load() != 0 {
		t.Errorf("%q responded, after %d checks", got, a.checks.Load())
	}
}

func TestClosedHealthPortIsReported(t *testing.T) {
	t.Parallel()
	a := startWebMember(t, "a", "127.0.0.1:0", nil)
	closed := netip.MustParseAddrPort(proc.UnusedAddress(t)).Port()
	p := startProxyWith(t, func(p *Proxy) { p.HealthPort = closed }, a.address(), a.address())
	poll.Until(t, "advice", func() bool { return strings.Contains(p.log.String(), "--health-port") })
	if got := nameAt(dial(t, p.address())); got != "a" {
		t.Errorf("%q responded", got)
	}
}

// A restarted member replaces a sick member, although its next probe is an hour away.
func TestRestartedMemberReplacesSickMember(t *testing.T) {
	t.Parallel()
	address := proc.UnusedAddress(t)
	b := startWebMember(t, "b", "127.0.0.1:0", nil)
	p := startProxy(t, time.Hour, address, b.address())
	conn := dial(t, p.address())
	if got := nameAt(conn); got != "b" {
		t.Fatalf("%q responded", got)
	}
	startWebMember(t, "a", address, nil)
	b.status.Store(http.StatusServiceUnavailable)
	poll.Until(t, "the connection to close", func() bool { return nameAt(conn) == "" })
	if got := nameAt(dial(t, p.address())); got != "a" {
		t.Errorf("%q responded", got)
	}
}

func TestClientsStayWithTheirCluster(t *testing.T) {
	t.Parallel()
	var members []*webMember
	for _, name := range []string{"a", "b", "c"} {
		m := startWebMember(t, name, "127.0.0.1:0", nil)
		m.cluster.Store(1)
		members = append(members, m)
	}
	p := startProxy(t, time.Minute, members[0].address(), members[1].address(), members[2].address())
	open := func() net.Conn { return dial(t, p.address()) }
	old := open()
	nameAt(old)
	members[2].awaitChecks(t, 1)
	members[2].cluster.Store(2)
	members[0].awaitChecks(t, 2) // the last answer expires, and the connections of the checks stay with the former owner
	if got := nextNames(open); len(got) != 4 || strings.Contains(got, "c") || !strings.Contains(p.log.String(), "belongs to cluster 2, not to 1") {
		t.Errorf("%q responded after a takeover:\n%s", got, p.log)
	}
	members[0].cluster.Store(2)
	members[1].cluster.Store(2)
	if got := nextNames(open); len(got) != 4 {
		t.Errorf("%q responded after a restore:\n%s", got, p.log)
	}
	poll.Until(t, "the connection to the old cluster to close", func() bool { return nameAt(old) == "" })
}
