package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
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

// Two members find each other by DNS. A restart doesn't need DNS.
func TestClusterFromDNS(t *testing.T) {
	t.Parallel()
	z := &fakeDNS{hosts: map[string][]string{"one.test": {"127.0.0.1"}, "localhost": {"127.0.0.1"}}, srv: map[string][]*net.SRV{}}
	c := &cluster{t: t, configs: make([]Config, 2), members: make([]*Server, 2)}
	for i := range c.configs {
		cfg := DefaultConfig()
		cfg.Name, cfg.Logger = []string{"n1", "n2"}[i], slog.New(slog.DiscardHandler)
		cfg.DataDir = filepath.Join(t.TempDir(), cfg.Name)
		client, peer := freeURL(t), freeURL(t)
		cfg.ListenClientURLs, cfg.AdvertiseClientURLs, cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = client, client, peer, peer
		cfg.DiscoverySRV, cfg.Seams.Names = "example.com", z
		c.configs[i] = cfg
		u, err := url.Parse(peer)
		if err != nil {
			t.Fatal(err)
		}
		port, err := net.LookupPort("tcp", u.Port())
		if err != nil {
			t.Fatal(err)
		}
		z.srv["etcd-server"] = append(z.srv["etcd-server"], record("localhost", uint16(port)))
	}
	for i := range c.configs {
		c.start(i)
	}
	for i := range c.members {
		c.ready(i)
	}
	t.Cleanup(c.stop)
	if _, err := c.client().Put(within(t, poll.Limit), "k", "v"); err != nil {
		t.Fatal(err)
	}
	if list, err := c.client().MemberList(within(t, poll.Limit)); err != nil || len(list.Members) != 2 {
		t.Errorf("%v, %v", list, err)
	}
	id := c.members[0].MemberID()
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	z.srv = nil
	c.start(0)
	c.ready(0)
	if c.members[0].MemberID() != id {
		t.Errorf("member %x was %x", c.members[0].MemberID(), id)
	}
}
