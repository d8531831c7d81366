package conn

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// A client URL with an unspecified host, as in http://0.0.0.0:2379, leads to the machine that dials the URL. That is
// right if the members run on this machine, or in containers that publish their ports here. Otherwise the host of the
// member's peer URL is meant.

// acceptTimeout limits a check of whether an address accepts connections.
const acceptTimeout = time.Second

// ResolveClientURLs returns the members with the client URLs that this machine should dial. One of the endpoints has
// supplied the list. The URLs stay as advertised unless a peer host or a given endpoint reaches a member that its
// advertised URL doesn't.
func (f *Flags) ResolveClientURLs(ctx context.Context, members []*pb.Member, endpoints ...string) []*pb.Member {
	return f.ResolveAmong(ctx, members, nil, endpoints...)
}

// ResolveAmong is ResolveClientURLs for a caller that has already asked the given endpoints in known. A proxy would
// pass a second question to another member.
func (f *Flags) ResolveAmong(ctx context.Context, members []*pb.Member, known map[string]Occupant, endpoints ...string) []*pb.Member {
	local := sync.OnceValue(func() bool {
		return !slices.ContainsFunc(endpoints, func(e string) bool { return !onThisMachine(e) })
	})
	return f.atGivenEndpoints(ctx, resolveClientURLs(ctx, members, local, accepts), known)
}

// atGivenEndpoints matches the given endpoints to the members by ID, as is needed behind published ports. A member keeps
// an advertised URL that leads to it, because the given endpoint may be a proxy, which next chooses another member.
func (f *Flags) atGivenEndpoints(ctx context.Context, members []*pb.Member, known map[string]Occupant) []*pb.Member {
	ctx, cancel := ctxtime.Half(ctx)
	defer cancel()
	matched := slices.Clone(members)
	var mu sync.Mutex
	var work sync.WaitGroup
	for _, endpoint := range f.config.Endpoints {
		isEndpoint := func(url string) bool { return slices.Equal(asWritten(url), asWritten(endpoint)) }
		if slices.ContainsFunc(members, func(m *pb.Member) bool { return slices.ContainsFunc(m.ClientURLs, isEndpoint) }) {
			continue // if another member responds there, status must show that their disks are swapped
		}
		work.Go(func() {
			given, ok := known[endpoint]
			if !ok {
				given = f.occupantAt(ctx, ForEndpoint(f.config, endpoint), publicTimeout)
			}
			i := slices.IndexFunc(members, func(m *pb.Member) bool { return strconv.FormatUint(m.ID, 16) == given.Member })
			if i < 0 || len(members[i].ClientURLs) == 0 || f.leadsTo(ctx, members[i].ClientURLs[0], given) {
				return
			}
			m := members[i]
			mu.Lock()
			defer mu.Unlock()
			matched[i] = &pb.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: []string{endpoint}, IsLearner: m.IsLearner}
		})
	}
	work.Wait()
	return matched
}

// leadsTo reports whether an advertised URL accepts connections, and isn't known to lead to another member than wanted.
// The URL may lead to another cluster, so it gets no credentials.
func (f *Flags) leadsTo(ctx context.Context, url string, wanted Occupant) bool {
	if !accepts(ctx, url) {
		return false
	}
	found := f.occupantAt(ctx, ForEndpoint(anonymous(f.config), url), publicTimeout)
	return !found.ForeignTo(wanted.History) && !Differ(found.Member, wanted.Member)
}

func resolveClientURLs(ctx context.Context, members []*pb.Member, local func() bool, accepts func(context.Context, string) bool) []*pb.Member {
	ctx, cancel := ctxtime.Half(ctx) // a silent host must leave time for the command's own request
	defer cancel()
	resolved := slices.Clone(members)
	helps := make([]bool, len(members))
	var checks sync.WaitGroup
	for i, m := range members {
		checks.Go(func() {
			var urls []string
			for _, url := range m.ClientURLs {
				candidates := atPeerHosts(url, m.PeerURLs, local)
				if len(candidates) > 0 && (sharesPort(members, m, url) || !accepts(ctx, url)) {
					url = candidates[0]
					helps[i] = helps[i] || accepts(ctx, url)
				}
				if !slices.Contains(urls, url) {
					urls = append(urls, url)
				}
			}
			resolved[i] = &pb.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: urls, IsLearner: m.IsLearner}
		})
	}
	checks.Wait()
	if !slices.Contains(helps, true) {
		return members
	}
	return resolved
}

// atPeerHosts returns a client URL with each peer host in place of an unspecified host, and nothing for another URL.
// local reports whether the member list comes from this machine.
func atPeerHosts(clientURL string, peerURLs []string, local func() bool) (urls []string) {
	host, port, ok := hostAndPort(clientURL)
	if !ok || !isUnspecified(host) {
		return nil
	}
	for _, peerURL := range peerURLs {
		// The loopback address of a cluster on another machine would match a cluster on this machine.
		if peer, _, ok := hostAndPort(peerURL); ok && (!meansThisMachine(peer) || local()) {
			urls = append(urls, strings.Replace(clientURL, net.JoinHostPort(host, port), net.JoinHostPort(peer, port), 1))
		}
	}
	return urls
}

// sharesPort reports whether a member other than m advertises the port of clientURL with an unspecified host. At most
// one of the two members can respond at that port on this machine.
func sharesPort(members []*pb.Member, m *pb.Member, clientURL string) bool {
	_, wanted, _ := hostAndPort(clientURL)
	same := func(url string) bool {
		host, port, ok := hostAndPort(url)
		return ok && isUnspecified(host) && port == wanted
	}
	return slices.ContainsFunc(members, func(other *pb.Member) bool { return other != m && slices.ContainsFunc(other.ClientURLs, same) })
}

// accepts reports whether a URL's address accepts a connection.
func accepts(ctx context.Context, url string) bool {
	dialer := net.Dialer{Timeout: acceptTimeout}
	network, address := (&Diagnosis{Endpoint: url}).Address()
	connection, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return false
	}
	connection.Close()
	return true
}
