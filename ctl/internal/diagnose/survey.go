package diagnose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// Activity is the sum of the members' reports.
type Activity struct {
	Seconds float64  `json:"interval_seconds"`
	Members []string `json:"members"` // that have reported
	// Missing lists the members whose clients are unknown.
	Missing []Missing `json:"unavailable"`
	diagnosis.Top
}

// Missing is a member or an endpoint without a report.
type Missing struct {
	Member string `json:"member"`
	Error  string `json:"error"`
}

// survey asks the endpoints, and the members that the endpoints list, at the same time.
type survey struct {
	Cluster
	request diagnosis.TopRequest
	work    sync.WaitGroup

	mu       sync.Mutex
	visits   map[string]*visit // by address
	listed   map[uint64]string // names of members
	asked    map[uint64]bool
	activity Activity
}

type visit struct {
	member uint64 // 0 if unknown
	asked  bool   // this visit, and no other, has asked its member for the report
	err    error
}

// Top observes all members for the request's interval. It fails only if no member reports.
func (c Cluster) Top(ctx context.Context, q *diagnosis.TopRequest) (*Activity, error) {
	s := &survey{Cluster: c, request: *q, visits: map[string]*visit{}, listed: map[uint64]string{}, asked: map[uint64]bool{}}
	s.request.Limit = diagnosis.RowsMax // a row's sum over all members decides its rank
	s.mu.Lock()
	for _, endpoint := range c.Config.Endpoints {
		s.visit(ctx, endpoint, 0)
	}
	s.mu.Unlock()
	s.work.Wait()
	a := &s.activity
	err := s.listMissing()
	if len(a.Members) == 0 {
		return nil, err
	}
	a.Seconds = q.Interval.Seconds()
	slices.Sort(a.Members)
	slices.Sort(a.Notices)
	a.RankClients(q)
	a.Keys, a.Slow, a.Failed = busiest(a.Keys, q.Limit), latest(a.Slow, q.Limit), latest(a.Failed, q.Limit)
	return a, nil
}

// visit asks an endpoint, unless the endpoint has been visited. The caller holds mu.
func (s *survey) visit(ctx context.Context, endpoint string, member uint64) {
	address := strings.TrimPrefix(strings.TrimPrefix(endpoint, "http://"), "https://")
	v := s.visits[address]
	if v == nil {
		v = new(visit)
		s.visits[address] = v
		s.work.Go(func() { v.err = s.ask(ctx, endpoint, v) })
	}
	v.member = cmp.Or(v.member, member)
}

func (s *survey) ask(ctx context.Context, endpoint string, v *visit) error {
	if err := s.Flags.Pin.Check(ctx, endpoint); err != nil {
		return err
	}
	m, err := s.open(ctx, endpoint)
	if err != nil {
		return err
	}
	defer m.Close()
	secure := conn.Transport(s.Config.TLS, []string{endpoint}) != nil
	err = call(m, diagnosis.MembersMethod, struct{}{}, 0, func(members *[]diagnosis.Member) {
		s.resolveClientURLs(ctx, *members, endpoint)
		s.follow(ctx, v, *members, secure)
	})
	if err != nil || !v.asked {
		return err
	}
	return call(m, diagnosis.TopMethod, &s.request, s.request.Interval, func(top *diagnosis.Top) {
		s.mu.Lock()
		defer s.mu.Unlock()
		a := &s.activity
		a.Members, a.Clients, a.MoreClients = append(a.Members, s.listed[v.member]), append(a.Clients, top.Clients...), max(a.MoreClients, top.MoreClients)
		a.Keys, a.Slow, a.Failed = append(a.Keys, top.Keys...), append(a.Slow, top.Slow...), append(a.Failed, top.Failed...)
		a.Notices = append(a.Notices, top.Notices...)
	})
}

// resolveClientURLs gives the members that endpoint has listed the client URLs that this machine should dial.
func (s *survey) resolveClientURLs(ctx context.Context, members []diagnosis.Member, endpoint string) {
	var list []*pb.Member
	for _, m := range members {
		list = append(list, &pb.Member{ID: m.ID, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs})
	}
	for i, m := range s.Flags.ResolveClientURLs(ctx, list, endpoint) {
		members[i].ClientURLs = m.ClientURLs
	}
}

// follow visits the members that v has listed. A password that was sent with TLS is never sent without.
func (s *survey) follow(ctx context.Context, v *visit, members []diagnosis.Member, secure bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	usable := func(url string) bool { return !secure || s.Config.Password == "" || !strings.HasPrefix(url, "http:") }
	for _, m := range members {
		s.listed[m.ID] = cmp.Or(m.Name, fmt.Sprintf("%x", m.ID))
		if m.Self {
			v.member, v.asked = m.ID, !s.asked[m.ID]
			s.asked[m.ID] = true
		} else if i := slices.IndexFunc(m.ClientURLs, usable); i >= 0 && !s.asked[m.ID] {
			s.visit(ctx, m.ClientURLs[i], m.ID)
		}
	}
}

// listMissing fills Activity.Missing, and returns the same failures as an error.
func (s *survey) listMissing() error {
	var failures []error
	var refusal error
	s.activity.Missing = []Missing{}
	add := func(name string, err error) {
		s.activity.Missing = append(s.activity.Missing, Missing{name, err.Error()})
		failures = append(failures, fmt.Errorf("%s: %w", cli.Visible(name), err))
		if refused(err) {
			refusal = err
		}
	}
	explained := maps.Clone(s.asked)
	for _, address := range slices.Sorted(maps.Keys(s.visits)) {
		if v := s.visits[address]; v.err != nil && (v.asked || !s.asked[v.member]) {
			add(cmp.Or(s.listed[v.member], address), v.err)
			explained[v.member] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.listed)) {
		if !explained[id] {
			add(s.listed[id], errors.New("the member advertises no usable client URL: start it, or add its address to --endpoints"))
		}
	}
	return cmp.Or(refusal, errors.Join(failures...), errors.New("no endpoint belongs to a listed member: run holdfast status"))
}

// busiest adds up the members' rows for each key, and returns the heaviest sums.
func busiest(rows []diagnosis.BusyKey, limit int) []diagnosis.BusyKey {
	sums := []diagnosis.BusyKey{}
	for _, row := range rows {
		same := func(k diagnosis.BusyKey) bool {
			return k.Method == row.Method && k.IsPrefix == row.IsPrefix && k.Raw() == row.Raw()
		}
		if i := slices.IndexFunc(sums, same); i >= 0 {
			sums[i].Add(&row, 1)
		} else {
			sums = append(sums, row)
		}
	}
	slices.SortFunc(sums, func(a, b diagnosis.BusyKey) int { return cmp.Compare(b.Weight(), a.Weight()) })
	return sums[:min(len(sums), limit)]
}

func latest(requests []diagnosis.Request, limit int) []diagnosis.Request {
	slices.SortFunc(requests, func(a, b diagnosis.Request) int { return cmp.Compare(a.Age, b.Age) })
	return append([]diagnosis.Request{}, requests[:min(len(requests), limit)]...)
}
