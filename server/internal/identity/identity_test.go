package identity

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/settings"
)

// fakeDNS is a name service with fixed records.
type fakeDNS struct {
	srv   map[string][]*net.SRV // by service
	hosts map[string][]string
}

func (z *fakeDNS) LookupSRV(_ context.Context, service, proto, name string) (string, []*net.SRV, error) {
	records, ok := z.srv[service]
	if !ok || proto != "tcp" || name != "example.com" {
		return "", nil, errors.New("no such host")
	}
	return "", records, nil
}

func (z *fakeDNS) LookupHost(_ context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	if addresses := z.hosts[host]; addresses != nil {
		return addresses, nil
	}
	return nil, errors.New("no such host")
}

func record(target string, port uint16) *net.SRV { return &net.SRV{Target: target + ".", Port: port} }

func TestSRVRecords(t *testing.T) {
	hosts := map[string][]string{"a.example.com": {"10.0.0.1", "fd00::1"}, "b.example.com": {"10.0.0.2"}, "me": {"fd00::1"}}
	three := []*net.SRV{record("a.example.com", 2380), record("b.example.com", 2380), record("10.0.0.3", 2380)}
	for _, tt := range []struct {
		name, advertise, suffix string
		srv                     map[string][]*net.SRV
		listed, own, err        string
	}{
		{"by address", "http://10.0.0.1:2380", "", map[string][]*net.SRV{"etcd-server": three},
			"n=http://a.example.com:2380,0=http://b.example.com:2380,1=http://10.0.0.3:2380", "http://a.example.com:2380", ""},
		{"by name", "http://b.example.com:2380", "", map[string][]*net.SRV{"etcd-server": three},
			"0=http://a.example.com:2380,n=http://b.example.com:2380,1=http://10.0.0.3:2380", "http://b.example.com:2380", ""},
		{"by another name of the same", "http://me:2380", "", map[string][]*net.SRV{"etcd-server": three},
			"n=http://a.example.com:2380,0=http://b.example.com:2380,1=http://10.0.0.3:2380", "http://a.example.com:2380", ""},
		{"TLS, with a suffix", "https://10.0.0.2:2380", "blue", map[string][]*net.SRV{"etcd-server-ssl-blue": three[:2]},
			"0=https://a.example.com:2380,n=https://b.example.com:2380", "https://b.example.com:2380", ""},
		{"some with TLS", "http://10.0.0.2:2380", "", map[string][]*net.SRV{"etcd-server-ssl": three[:1], "etcd-server": three[1:2]},
			"0=https://a.example.com:2380,n=http://b.example.com:2380", "http://b.example.com:2380", ""},
		{"another port", "http://10.0.0.1:1", "", map[string][]*net.SRV{"etcd-server": three}, "", "", `cannot find local etcd member "n" in SRV records`},
		{"no TLS expected", "http://10.0.0.1:2380", "", map[string][]*net.SRV{"etcd-server-ssl": three[:1]}, "", "", "scheme mismatch"},
		{"no records", "http://10.0.0.1:2380", "", nil, "", "", "error querying DNS SRV records for _etcd-server-ssl no such host"},
		{"no such member", "http://10.0.0.1:2380", "", map[string][]*net.SRV{"etcd-server": {record("gone", 2380)}}, "", "", "no such host"},
	} {
		u, err := url.Parse(tt.advertise)
		if err != nil {
			t.Fatal(err)
		}
		s := &settings.Settings{Config: settings.Config{Name: "n", DiscoverySRV: "example.com", DiscoverySRVName: tt.suffix}, AdvertisePeer: []*url.URL{u}}
		m := &srvMembers{ctx: t.Context(), names: &fakeDNS{tt.srv, hosts}, settings: s}
		err = m.lookUp()
		if err == nil != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.err)
		}
		if got := strings.Join(m.listed, ","); err == nil && (got != tt.listed || strings.Join(m.own, ",") != tt.own) {
			t.Errorf("%s: %s, own %v", tt.name, got, m.own)
		}
	}
}

// A member may be listed by name and advertise an address, or the other way round.
func TestPeerURLsByNameAndByAddress(t *testing.T) {
	names := &fakeDNS{hosts: map[string][]string{"a": {"10.0.0.1", "fd00::1"}, "b": {"10.0.0.2"}, "a.example.com": {"10.0.0.1"}}}
	for _, tt := range []struct {
		a, b string
		same bool
		err  error
	}{
		{"http://a:1", "http://a:1", true, nil},
		{"http://a:1", "http://10.0.0.1:1", true, nil},
		{"http://[fd00::1]:1", "http://a:1", true, nil},
		{"http://[fd00::0001]:1", "http://a:1", true, nil},
		{"http://[FD00:0:0:0:0:0:0:1]:1", "http://[fd00::1]:01", true, nil},
		{"http://[::ffff:10.0.0.1]:1", "http://10.0.0.1:1", true, nil},
		{"http://GONE:1", "http://gone:1", true, nil},
		{"http://[fd00::1]:1", "http://[fd00::10]:1", false, nil},
		{"http://a:1", "http://a.example.com:1", true, nil},
		{"http://a:1,http://10.0.0.2:1", "http://b:1,http://10.0.0.1:1", true, nil},
		{"http://a:1,http://10.0.0.1:1", "http://a:1,http://b:1", false, nil},
		{"http://a:1", "http://b:1", false, nil},
		{"http://a:1", "http://10.0.0.1:2", false, nil},
		{"http://a:1", "https://10.0.0.1:1", false, nil},
		{"http://a:1", "http://a:1,http://b:1", false, nil},
		{"http://gone:1", "http://a:2", false, nil},
		{"http://gone:1", "http://a:1", false, recovery.ErrUnresolved},
		{"unix:///a", "unix:///b", false, nil},
	} {
		same, err := sameURLs(t.Context(), names, strings.Split(tt.a, ","), strings.Split(tt.b, ","))
		if same != tt.same || !errors.Is(err, tt.err) {
			t.Errorf("%s and %s: %t, %v", tt.a, tt.b, same, err)
		}
	}
}
