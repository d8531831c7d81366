package tcpproxy

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// server answers each connection with its name, then echoes until the client closes its direction, then sends "bye".
func server(t *testing.T, name, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				fmt.Fprintln(conn, name)
				if _, err := io.Copy(conn, conn); err == nil {
					fmt.Fprint(conn, "bye")
				}
			}()
		}
	}()
	return l
}

type running struct {
	*Proxy
	log  *proc.Output
	stop func() error // asks it to end and waits
}

func (r *running) address() string { return r.Listener.Addr().String() }

func startProxy(t *testing.T, retry time.Duration, addresses ...string) *running {
	t.Helper()
	return startProxyWith(t, func(p *Proxy) { p.RetryDelay = retry }, addresses...)
}

func startProxyWith(t *testing.T, change func(*Proxy), addresses ...string) *running {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &running{Proxy: &Proxy{Listener: l, RetryDelay: time.Minute}, log: &proc.Output{}}
	change(r.Proxy)
	r.Log = slog.New(slog.NewTextHandler(r.log, nil))
	for _, a := range addresses {
		r.Endpoints = append(r.Endpoints, Endpoint{Address: a})
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	accepting := make(chan struct{})
	r.Listener = announcingListener{r.Listener, sync.OnceFunc(func() { close(accepting) })}
	go func() { ended <- r.Run(ctx) }()
	<-accepting // tests may now read the fields that Run sets
	r.stop = func() error { cancel(); return <-ended }
	t.Cleanup(func() { cancel() })
	return r
}

// announcingListener calls announce before each Accept.
type announcingListener struct {
	net.Listener
	announce func()
}

func (l announcingListener) Accept() (net.Conn, error) {
	l.announce()
	return l.Listener.Accept()
}

func dial(t *testing.T, address string) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(poll.Limit)); err != nil {
		t.Fatal(err)
	}
	return conn.(*net.TCPConn)
}

// greeting returns the name of the server that answers a new connection; "" if none does.
func greeting(t *testing.T, address string) string {
	t.Helper()
	conn := dial(t, address)
	defer conn.Close()
	line, _ := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSpace(line)
}

// TestHalfCloseIsForwarded: after the client has closed its direction, it still gets all of the server's answer.
func TestHalfCloseIsForwarded(t *testing.T) {
	s := server(t, "n1", "127.0.0.1:0")
	p := startProxy(t, time.Minute, s.Addr().String())
	conn := dial(t, p.address())
	sent := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	go func() {
		if _, err := conn.Write(sent); err == nil {
			_ = conn.CloseWrite()
		}
	}()
	got, err := io.ReadAll(conn)
	want := "n1\n" + string(sent) + "bye"
	if err != nil || string(got) != want {
		t.Errorf("%d bytes, want %d; error %v", len(got), len(want), err)
	}
	if err := p.stop(); err != nil {
		t.Error(err)
	}
}

// TestFailedEndpointIsProbed: a stopped endpoint costs no client its connection, is set aside, and is used again once a
// probe reaches it.
func TestFailedEndpointIsProbed(t *testing.T) {
	one, two := server(t, "n1", "127.0.0.1:0"), server(t, "n2", "127.0.0.1:0")
	p := startProxy(t, 50*time.Millisecond, one.Addr().String(), two.Addr().String())
	if a, b := greeting(t, p.address()), greeting(t, p.address()); a != "n1" || b != "n2" {
		t.Fatalf("%s, then %s", a, b)
	}
	address := one.Addr().String()
	one.Close()
	for range 4 {
		if got := greeting(t, p.address()); got != "n2" {
			t.Fatalf("%q answered", got)
		}
	}
	if n := strings.Count(p.log.String(), "deactivated endpoint"); n != 1 {
		t.Errorf("it was set aside %d times:\n%s", n, p.log)
	}
	server(t, "n1", address)
	poll.Until(t, "the endpoint to be activated", func() bool { return strings.Contains(p.log.String(), "msg=activated") })
	if a, b := greeting(t, p.address()), greeting(t, p.address()); a != "n1" || b != "n2" {
		t.Errorf("%s, then %s", a, b)
	}
	if err := p.stop(); err != nil {
		t.Error(err)
	}
}

// TestAllEndpointsFailedAreRetried: when all endpoints are set aside, clients reach one that is back before its next
// probe.
func TestAllEndpointsFailedAreRetried(t *testing.T) {
	s := server(t, "n1", "127.0.0.1:0")
	address := s.Addr().String()
	s.Close()
	p := startProxy(t, time.Hour, address)
	for range 2 {
		if got := greeting(t, p.address()); got != "" {
			t.Fatalf("%q answered", got)
		}
	}
	server(t, "n1", address)
	if got := greeting(t, p.address()); got != "n1" {
		t.Errorf("%q answered:\n%s", got, p.log)
	}
	if err := p.stop(); err != nil {
		t.Error(err)
	}
}

// TestStopClosesConnections: open connections are closed, new ones are refused, and no goroutine is left (goleak).
func TestStopClosesConnections(t *testing.T) {
	s := server(t, "n1", "127.0.0.1:0")
	p := startProxy(t, time.Minute, s.Addr().String())
	conn := dial(t, p.address())
	r := bufio.NewReader(conn)
	if _, err := r.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	if err := p.stop(); err != nil {
		t.Error(err)
	}
	if _, err := r.ReadByte(); err == nil {
		t.Error("the connection is still open")
	}
	if c, err := net.Dial("tcp", p.address()); err == nil {
		c.Close()
		t.Error("new connections are accepted")
	}
}
