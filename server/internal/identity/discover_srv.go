package identity

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/server/settings"
)

// srvTimeout bounds all DNS queries together.
const srvTimeout = 20 * time.Second

// discoverSRV replaces --initial-cluster and this member's peer URLs by the SRV
// records of a domain (--discovery-srv): _etcd-server-ssl._tcp lists members
// with TLS, _etcd-server._tcp those without, and --discovery-srv-name adds a
// suffix to both services.
//
// The ids of members and cluster derive from the URLs in DNS, so these must not
// change before all members have started. A member that has data doesn't query DNS.
func (f Finder) discoverSRV() error {
	ctx, cancel := context.WithTimeout(f.Settings.StartContext(), srvTimeout)
	defer cancel()
	found := &srvMembers{ctx: ctx, names: f.names(), settings: f.Settings}
	if err := found.lookUp(); err != nil {
		return fmt.Errorf("--discovery-srv: %w", err)
	}
	if err := f.Settings.Discovered(strings.Join(found.listed, ","), strings.Join(found.own, ",")); err != nil {
		return fmt.Errorf("--discovery-srv: %w", err)
	}
	f.Log.Info("got bootstrap from DNS", "discovery-srv", f.Settings.DiscoverySRV, "initial-cluster", f.Settings.InitialCluster,
		"member-id", settings.Hex(f.Settings.Member), "cluster-id", settings.Hex(f.Settings.Cluster))
	return nil
}

// srvMembers gathers NAME=URL of members. DNS has no names: this member gets
// its own, the others get numbers.
type srvMembers struct {
	ctx      context.Context
	names    settings.NameService
	settings *settings.Settings

	listed, own []string
	others      int
}

// lookUp queries both services; records for one of them are enough.
func (m *srvMembers) lookUp() error {
	suffix := ""
	if m.settings.DiscoverySRVName != "" {
		suffix = "-" + m.settings.DiscoverySRVName
	}
	secure := m.service("etcd-server-ssl"+suffix, "https")
	plain := m.service("etcd-server"+suffix, "http")
	switch {
	case secure != nil && plain != nil:
		return errors.Join(secure, plain)
	case len(m.own) == 0:
		return fmt.Errorf("cannot find local etcd member %q in SRV records", m.settings.Name)
	}
	return nil
}

func (m *srvMembers) service(service, scheme string) error {
	_, records, err := m.names.LookupSRV(m.ctx, service, "tcp", m.settings.DiscoverySRV)
	if err != nil {
		return fmt.Errorf("error querying DNS SRV records for _%s %w", service, err)
	}
	for _, r := range records {
		if err := m.add(r, scheme); err != nil {
			return err
		}
	}
	return nil
}

func (m *srvMembers) add(r *net.SRV, scheme string) error {
	u := &url.URL{Scheme: scheme, Host: net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port)))}
	own, err := m.isOwn(u)
	switch {
	case err != nil:
		return err
	case own:
		m.own = append(m.own, u.String())
		m.listed = append(m.listed, m.settings.Name+"="+u.String())
	default:
		m.listed = append(m.listed, fmt.Sprintf("%d=%s", m.others, u))
		m.others++
	}
	return nil
}

// isOwn reports whether a URL leads to an address that this member advertises.
func (m *srvMembers) isOwn(u *url.URL) (bool, error) {
	for _, advertised := range m.settings.AdvertisePeer {
		same, err := sameAddress(m.ctx, m.names, u, advertised)
		if err != nil {
			return false, err
		}
		if same && advertised.Scheme != u.Scheme {
			return false, fmt.Errorf("bootstrap at %s from DNS has scheme mismatch with expected peer %s", u, advertised)
		}
		if same {
			return true, nil
		}
	}
	return false, nil
}
