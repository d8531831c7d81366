package status

import (
	"cmp"
	"context"
	"crypto/tls"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// Surveyor collects the rows of the status table.
type Surveyor struct {
	flags   *conn.ClientFlags
	session *conn.Session // nil if connecting or logging in has failed: only public routes are used
	secure  *tls.Config
	// peerURLs may be those of the members that no endpoint lists.
	PeerURLs []string
}

// NewSurveyor returns a surveyor of the endpoints in f. s may be nil.
func NewSurveyor(f *conn.ClientFlags, s *conn.Session, secure *tls.Config) Surveyor {
	return Surveyor{flags: f, session: s, secure: secure}
}

// Survey asks each given endpoint, then the other members that the endpoints list. known is an
// earlier member list, used if no endpoint has one. The rows are always valid; the error says that
// this user may not list the members.
func (s Surveyor) Survey(ctx context.Context, known []*pb.Member) (rows []Row, members []*pb.Member, err error) {
	for _, e := range s.flags.Members() {
		if !slices.ContainsFunc(rows, func(r Row) bool { return r.Endpoint == e }) {
			rows = append(rows, Row{Endpoint: e})
		}
	}
	EachRow(rows, func(r *Row) { s.ask(ctx, r) })
	reference := chooseReference(rows)
	occupants := map[string]conn.Occupant{}
	for _, r := range rows {
		occupants[r.Endpoint] = conn.Occupant{History: conn.History{Cluster: r.Cluster, Lineage: r.Lineage}, Member: r.ID}
	}
	advertised := reference.lists
	reference.lists = s.flags.ResolveAmong(ctx, advertised, occupants, reference.Endpoint)
	published := !slices.EqualFunc(advertised, reference.lists, func(a, b *pb.Member) bool { return slices.Equal(a.ClientURLs, b.ClientURLs) })
	if reference.lists == nil {
		reference = Row{lists: known}
		for _, r := range rows {
			err = cmp.Or(err, r.Denied)
		}
	}
	if reference.lists != nil {
		rows = s.askMembers(ctx, reference, rows)
	}
	if published {
		rows = s.withoutPortsOfAbsent(rows)
	}
	EachRow(rows, func(r *Row) {
		if r.silentWithoutReason() {
			s.AskConnections(r)
		}
	})
	s.checkReads(ctx, rows)
	judge(rows)
	return rows, reference.lists, err
}

// EachRow runs do concurrently for all rows.
func EachRow(rows []Row, do func(*Row)) {
	var work sync.WaitGroup
	for i := range rows {
		work.Go(func() { do(&rows[i]) })
	}
	work.Wait()
}

// chooseReference returns the endpoint whose member list the table follows. The choice says
// nothing about which data is right.
func chooseReference(rows []Row) Row {
	rank := func(r Row) []uint64 {
		if r.lists == nil {
			return nil
		}
		followers := uint64(0)
		for _, other := range rows {
			if r.LeaderID != "" && other.LeaderID == r.LeaderID && !r.foreignTo(other) {
				followers++
			}
		}
		return []uint64{followers, r.Applied}
	}
	return slices.MaxFunc(rows, func(a, b Row) int { return slices.Compare(rank(a), rank(b)) })
}

// askMembers returns a row for each member that reference lists, followed by the given endpoints
// that are not just another address of such a member.
func (s Surveyor) askMembers(ctx context.Context, reference Row, given []Row) (rows []Row) {
	for _, m := range reference.lists {
		rows = append(rows, Row{Endpoint: endpointOf(m), Member: m})
	}
	EachRow(rows, func(r *Row) {
		m := r.Member
		if i := slices.IndexFunc(given, func(g Row) bool { return g.standsFor(m) }); i >= 0 {
			*r = given[i]
			r.Endpoint, r.Member = cmp.Or(advertisedAs(m, r.Endpoint), r.Endpoint), m
		} else if len(m.ClientURLs) > 0 {
			s.ask(ctx, r)
		} else if hasOtherData(m, reference.Cluster, s.secure) {
			r.fail(errOtherData)
		} else {
			r.fail(errNotStarted)
		}
		r.Name, r.ID, r.outsider = cmp.Or(m.Name, r.Name), cmp.Or(r.ID, HexID(m.ID)), r.foreignTo(reference)
	})
	for _, g := range given {
		if !slices.ContainsFunc(rows, g.shownBy) {
			g.outsider = true
			rows = append(rows, g)
		}
	}
	return rows
}

// withoutPortsOfAbsent omits the unlisted endpoints that don't respond, if they can all be the published ports of members
// that don't respond. Such an endpoint reports no ID to match.
func (s Surveyor) withoutPortsOfAbsent(rows []Row) []Row {
	rest := slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Member == nil && r.ID == "" && !Answered(r) })
	absent := 0
	for _, r := range rest {
		given := slices.ContainsFunc(s.flags.Members(), func(e string) bool { return sameEndpoint(e, r.Endpoint) })
		if !Answered(r) && !given && !slices.ContainsFunc(rows, r.linkedWith) {
			absent++
		}
	}
	if len(rows)-len(rest) > absent {
		return rows
	}
	return rest
}

// standsFor reports whether the endpoint is that of a listed member.
func (r *Row) standsFor(m *pb.Member) bool {
	return advertisedAs(m, r.Endpoint) != "" || len(m.ClientURLs) == 0 && r.ID == HexID(m.ID)
}

// shownBy reports whether another row describes the same process.
func (r *Row) shownBy(other Row) bool {
	return sameEndpoint(r.Endpoint, other.Endpoint) ||
		r.Cluster != "" && r.Cluster == other.Cluster && r.ID == other.ID && !r.foreignTo(other)
}

// advertisedAs returns the client URL of m that equals endpoint, or "".
func advertisedAs(m *pb.Member, endpoint string) string {
	for _, u := range m.ClientURLs {
		if sameEndpoint(endpoint, u) {
			return u
		}
	}
	return ""
}

// sameEndpoint compares an endpoint, whose scheme is optional, with a URL.
func sameEndpoint(endpoint, url string) bool {
	return endpoint == url || strings.HasSuffix(url, "://"+endpoint)
}

func endpointOf(m *pb.Member) string {
	if len(m.ClientURLs) == 0 {
		return "(not started)"
	}
	return m.ClientURLs[0]
}
