package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	reachTimeout = 2 * time.Second
	// clocksApartMax is the largest accepted difference between two clocks. Responses have whole seconds.
	clocksApartMax = 3 * time.Second
)

// surveyCluster fills d.rows, and reports why they are incomplete if they are.
func (d *doctor) surveyCluster(ctx context.Context, config clientv3.Config) {
	s, openErr := d.flags.OpenWith(ctx, config)
	if openErr == nil {
		defer s.Close()
	}
	var err error
	surveyor := status.NewSurveyor(d.flags, s, config.TLS)
	surveyor.PeerURLs = slices.Sorted(maps.Keys(d.initialPeers()))
	d.rows, _, err = surveyor.Survey(ctx, nil)
	status.EachRow(d.rows, func(r *status.Row) {
		if r.Reported && r.Connections.Near() { // the report lacks the hosts
			surveyor.AskConnections(r)
		}
	})
	var refused *conn.LoginError
	switch err = status.WhyPartial(d.rows, cmp.Or(openErr, err)); {
	case errors.As(err, &refused):
		why, _, _ := strings.Cut(err.Error(), "\n")
		d.add(levelProblem, "cluster", why, "log in with --user NAME, or with --cert and --key of a certificate whose common name is the user name")
	case errors.Is(err, status.ErrNoLogin):
		d.add(levelNotice, "cluster", err.Error(), "give the client URLs of all members in --endpoints")
	case err != nil:
		d.add(levelProblem, "cluster", err.Error(), "start the members, or correct --endpoints and the certificates")
	}
	d.checkPeerAccess(ctx, s)
}

func (d *doctor) checkCluster(ctx context.Context) {
	d.flags.KeepAllEndpoints()
	config, err := d.flags.Config(ctx)
	if err != nil {
		d.add(levelProblem, "cluster", err.Error(), "correct --endpoints, the certificates or the login")
	} else {
		d.surveyCluster(ctx, config)
	}
	rows := d.rows
	d.workstation = d.isWorkstation(ctx)
	d.checkPeerPorts(ctx, rows)
	for _, p := range status.ProblemsOf(rows) {
		level := levelProblem
		if p.State == "unlisted" {
			level = levelNotice
		}
		d.addCoded(level, "member "+strings.Join(p.Labels, ", "), reason.Condition{Code: p.Reason, Text: cmp.Or(p.Note, p.State)}, status.WithConnection(d.cmd, &d.flags.Flags, p.Next))
	}
	for _, f := range status.LinkFindings(rows) {
		d.add(levelWarning, "links", f.Headline+": "+f.Cause, status.WithConnection(d.cmd, &d.flags.Flags, f.Next))
	}
	versions := map[string][]string{}
	for i := range rows {
		d.checkMember(&rows[i])
		if status.Answered(rows[i]) || rows[i].Reported {
			version := d.askMember(ctx, config.TLS, &rows[i])
			versions[version] = append(versions[version], rows[i].Label())
		}
	}
	switch {
	case len(versions) > 1:
		var list []string
		for version, members := range versions {
			list = append(list, version+": "+strings.Join(members, ", "))
		}
		d.add(levelWarning, "versions", strings.Join(slices.Sorted(slices.Values(list)), "; "), "finish the rolling upgrade, so that all members run one release")
	case len(versions) == 1:
		d.add(levelOK, "versions", "all responding members run the same build", "")
	}
}

// checkMember reports a member's notices, and the member itself if it has no problem.
func (d *doctor) checkMember(r *status.Row) {
	name := "member " + r.Label()
	if r.State == "ok" && !r.EffectiveSpace().Near() {
		d.add(levelOK, name, r.Role+" at revision "+fmt.Sprint(r.Revision), "")
	}
	for _, n := range r.Notices {
		if r.Name == d.config.Name && (d.checksLocally(n.Code) || d.hasReported(n.Text)) {
			continue
		}
		level := levelWarning
		if n.Code == reason.SetAsideData || n.Code == reason.DiskSlow { // the slow syncs may be minutes old; checkDisk tests the disk now
			level = levelNotice
		}
		d.addCoded(level, name, n.Condition, status.WithConnection(d.cmd, &d.flags.Flags, n.Next))
	}
}

// checkPeerPorts connects to the peer URLs of all members, from this machine, as the member does.
func (d *doctor) checkPeerPorts(ctx context.Context, rows []status.Row) {
	peers := map[string]string{} // by URL: whose
	for _, r := range rows {
		if r.Member != nil {
			for _, u := range r.Member.PeerURLs {
				peers[u] = r.Label()
			}
		}
	}
	if len(peers) == 0 { // nobody can tell: the settings do
		peers = d.initialPeers()
	}
	maps.DeleteFunc(peers, func(_, name string) bool { // closed on purpose, and a restart would lose the data in memory
		return slices.ContainsFunc(rows, func(r status.Row) bool { return r.Label() == name && r.Has(reason.DataDirRemoved) })
	})
	warning, problem := levelWarning, levelProblem
	if d.workstation { // a firewall may admit only the members, and their links may be faster
		warning, problem = levelNotice, levelNotice
	}
	reached := 0
	for _, u := range slices.Sorted(maps.Keys(peers)) {
		took, err := reach(ctx, u)
		switch heartbeat := time.Duration(d.config.HeartbeatMS) * time.Millisecond; {
		case platform.Is(err, syscall.ECONNREFUSED) && slices.ContainsFunc(rows, func(r status.Row) bool { return r.Label() == peers[u] && waitsBeforeListening(&r) }):
			d.add(levelNotice, "peer port", fmt.Sprintf("%s of %s is closed while that member waits", u, peers[u]), "see the finding for that member")
		case err != nil && slices.ContainsFunc(rows, func(r status.Row) bool { return r.Label() == peers[u] && r.State == "ok" }):
			d.add(warning, "peer port", fmt.Sprintf("%s of %s: %v", u, peers[u], err), "that member serves clients: check firewalls, DNS and its --listen-peer-urls")
		case err != nil:
			d.add(problem, "peer port", fmt.Sprintf("%s of %s: %v", u, peers[u], err), "start that member; if it is running, check firewalls and its --listen-peer-urls")
		case took > heartbeat:
			d.add(warning, "peer port", fmt.Sprintf("%s of %s took %v to connect", u, peers[u], took.Round(time.Millisecond)),
				"on all members, set --heartbeat-interval above that time and --election-timeout to ten times the heartbeat interval")
		default:
			reached++
		}
	}
	if reached == len(peers) && reached > 0 {
		d.add(levelOK, "peer ports", fmt.Sprintf("all %d are reachable from this machine", reached), "")
	}
}

// initialPeers returns the names in --initial-cluster, by peer URL.
func (d *doctor) initialPeers() map[string]string {
	peers := map[string]string{}
	for _, listed := range urlsOf(d.config.InitialCluster) {
		if name, u, found := strings.Cut(listed, "="); found {
			peers[u] = name
		}
	}
	return peers
}

// waitsBeforeListening reports whether the member gives a reason to wait that a network fault can't cause.
func waitsBeforeListening(r *status.Row) bool {
	network := []reason.Code{reason.NoLeader, reason.AwaitingFounders, reason.AwaitingLeader, reason.PeersUnreachable}
	return !status.Answered(*r) && r.Reason != "" && !slices.Contains(network, r.Reason)
}

// reach opens a connection and says nothing.
func reach(ctx context.Context, address string) (took time.Duration, err error) {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return 0, err // a socket of this machine
	}
	began := time.Now()
	conn, err := (&net.Dialer{Timeout: reachTimeout}).DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return 0, err
	}
	return time.Since(began), conn.Close()
}

// MetricsPage is a member's response to /metrics.
type MetricsPage struct {
	Member string
	Text   []byte
}

var buildLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^holdfast_build_info\{(.*)\} 1$`) })

// askMember reads the clock and the build from a member's metrics page, and keeps the page.
func (d *doctor) askMember(ctx context.Context, secure *tls.Config, r *status.Row) (build string) {
	const unknown = "another program, or an unknown build"
	ctx, cancel := context.WithTimeout(ctx, d.flags.Timeout)
	defer cancel()
	endpoint := r.Endpoint
	if !strings.Contains(endpoint, "://") {
		endpoint = conn.NewProber("", secure).Scheme + endpoint
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/metrics", nil)
	if err != nil {
		return unknown
	}
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}}
	answer, err := web.Do(request)
	if err != nil {
		return unknown
	}
	defer answer.Body.Close()
	d.recordChain(answer.TLS)
	if theirs, err := http.ParseTime(answer.Header.Get("Date")); err == nil {
		if apart := time.Since(theirs).Truncate(time.Second); apart.Abs() >= clocksApartMax {
			d.add(levelWarning, "clock", fmt.Sprintf("the clocks of this machine and %s differ by %v", r.Label(), apart.Abs()),
				"synchronize both with NTP (chrony, systemd-timesyncd): certificates, tokens and logs depend on the clock")
		}
	}
	page, err := io.ReadAll(io.LimitReader(answer.Body, 8<<20))
	d.pages = append(d.pages, MetricsPage{r.Label(), page})
	if m := buildLine().FindSubmatch(page); err == nil && m != nil {
		return string(m[1])
	}
	return unknown
}
