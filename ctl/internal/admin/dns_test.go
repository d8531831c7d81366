package admin

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// serveDNS makes this process ask a DNS server of the test's own, which lists one endpoint without TLS for one domain.
func serveDNS(t *testing.T, domain string, port uint16) {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		packet := make([]byte, 1500)
		for {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
				continue
			}
			m.Response, m.RCode, m.Additionals = true, dnsmessage.RCodeNameError, nil
			if q := m.Questions[0]; q.Type == dnsmessage.TypeSRV && q.Name.String() == "_etcd-client._tcp."+domain+"." {
				m.RCode = dnsmessage.RCodeSuccess
				m.Answers = []dnsmessage.Resource{{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class, TTL: 1},
					Body:   &dnsmessage.SRVResource{Port: port, Target: dnsmessage.MustNewName("localhost.")},
				}}
			}
			if answer, err := m.Pack(); err == nil {
				_, _ = conn.WriteTo(answer, from) // whoever doesn't get it asks again
			}
		}
	}()
	address := conn.LocalAddr().String()
	nameServer.Store(&address)
	t.Cleanup(func() { nameServer.Store(nil) })
}

// nameServer is the address of the running test's DNS server, or nil.
var nameServer atomic.Pointer[string]

// The resolver is replaced only once, because a command's dials can outlast their test.
func init() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if own := nameServer.Load(); own != nil {
			return new(net.Dialer).DialContext(ctx, "udp", *own)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
}

// TestEndpointsFromDNS: etcdctl's variable for SRV records counts, and a flag wins over it.
func TestEndpointsFromDNS(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	_, text, _ := strings.Cut(address, ":")
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		t.Fatal(err)
	}
	serveDNS(t, "cluster.test", uint16(port))
	for _, name := range []string{"HOLDFAST_ENDPOINTS", "ETCDCTL_ENDPOINTS", "HOLDFAST_DISCOVERY_SRV"} {
		t.Setenv(name, "")
	}
	t.Setenv("ETCDCTL_DISCOVERY_SRV", "cluster.test")
	for _, command := range []string{"put a 1", "health", "status", "member list"} {
		if out, err := holdfast(t, strings.Fields(command)...); err != nil {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
	t.Setenv("ETCDCTL_DISCOVERY_SRV", "nothing.test")
	if _, err := holdfast(t, "get", "a"); err == nil || cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(err.Error(), "DISCOVERY_SRV=nothing.test") {
		t.Errorf("a domain without records: %v", err)
	}
	if _, err := holdfast(t, "get", "a", "--endpoints", address); err != nil {
		t.Errorf("with the flag: %v", err)
	}
	t.Setenv("ETCDCTL_DISCOVERY_SRV", "cluster.test")
	t.Setenv("ETCDCTL_INSECURE_DISCOVERY", "false")
	if _, err := holdfast(t, "get", "a"); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("an endpoint that proves nothing: %v", err)
	}
}
