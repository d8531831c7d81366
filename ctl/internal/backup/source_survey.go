package backup

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/member/reason"
	"github.com/holdfast-db/holdfast/server/api"
)

// othersWait is how long after a survey's start a silent endpoint can delay a command that already has its snapshot.
const othersWait = 2 * time.Second

// survey inspects all endpoints concurrently, so that a cluster without a quorum costs one timeout.
type survey struct {
	candidates []*candidate // in the order of the endpoints
	timeout    time.Duration
	started    time.Time
	work       sync.WaitGroup
	skipQuorum context.CancelFunc // ends the waits for a quorum
	cancel     context.CancelFunc // ends all requests
}

// candidate is one endpoint of a survey. Read report after the survey's finish, and the rest after inspected is closed.
type candidate struct {
	source
	session   *conn.Session // the snapshot must use this connection: a load balancer could give a new one to another member
	err       error         // why the endpoint is unusable
	inspected chan struct{}
	report    *reason.Report
}

func startSurvey(ctx context.Context, f *conn.Flags, config clientv3.Config) *survey {
	s := &survey{timeout: f.Timeout, started: time.Now()}
	ctx, s.cancel = context.WithCancel(ctx)
	confirming, skipQuorum := context.WithCancel(ctx)
	s.skipQuorum = skipQuorum
	for i, endpoint := range config.Endpoints {
		c := &candidate{source: source{endpoint: endpoint}, inspected: make(chan struct{})}
		s.candidates = append(s.candidates, c)
		single := conn.ForEndpoint(config, endpoint)
		hasty := i < len(config.Endpoints)-1 // a member that is starting must not delay the endpoints after it
		s.work.Go(func() {
			defer close(c.inspected)
			if c.err = c.identify(ctx, f, single, hasty); c.err == nil {
				c.confirm(confirming, f.Timeout)
			}
		})
		if len(config.Endpoints) > 1 {
			s.work.Go(func() { c.report = f.FetchReport(ctx, single.TLS, endpoint) })
		}
	}
	return s
}

// identify connects, and asks for the member's history and revision, which need no quorum.
func (c *candidate) identify(ctx context.Context, f *conn.Flags, single clientv3.Config, hasty bool) (err error) {
	if c.session, err = f.OpenWith(ctx, single); err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	check := f.CheckEndpoints(within, c.session.Secure, single.Endpoints, hasty)
	defer check.Stop()
	var header metadata.MD
	status, err := pb.NewMaintenanceClient(c.session.ActiveConnection()).Status(check.Context, &pb.StatusRequest{}, grpc.WaitForReady(true), grpc.Header(&header))
	if err != nil {
		return f.ExplainRefusal(check.Explain(clientv3.ContextError(check.Context, err)))
	}
	c.history = conn.History{Cluster: strconv.FormatUint(status.Header.GetClusterId(), 16), Lineage: lineageID(api.LineageOf(header))}
	c.revision = status.Header.GetRevision()
	c.fromMemory = slices.ContainsFunc(status.Errors, func(e string) bool { return strings.HasPrefix(e, api.DataDirRemovedTag) })
	return nil
}

// confirm finds out whether the member is current. After any error, the member remains a source for a rescue.
func (c *candidate) confirm(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if c.fromMemory {
		list, err := c.session.MemberList(ctx, clientv3.WithSerializable())
		c.current = err == nil && len(list.Members) == 1 // nobody else can have acknowledged a write
		return
	}
	now, err := c.session.Get(ctx, "\x00") // linearizable
	if err == nil {
		c.revision, c.current = now.Header.Revision, true
	}
}

// known falls back on the public report, which a member also gives if it doesn't serve, or has no quorum for a login.
func (c *candidate) known() source {
	if r := c.report; r != nil && c.history.Cluster == "" {
		return source{history: conn.History{Cluster: r.Cluster, Lineage: r.Lineage}, revision: r.Revision}
	}
	return c.source
}

// finish waits until all endpoints have told their histories, or until othersWait has passed.
func (s *survey) finish() {
	s.skipQuorum()
	limit := time.AfterFunc(time.Until(s.started.Add(othersWait)), s.cancel)
	defer limit.Stop()
	s.work.Wait()
}

func (s *survey) close() {
	s.cancel()
	s.work.Wait()
	for _, c := range s.candidates {
		if c.session != nil {
			c.session.Close()
		}
	}
}

// lineageID returns "" for a member without a lineage.
func lineageID(lineage uint64) string {
	if lineage == 0 {
		return ""
	}
	return strconv.FormatUint(lineage, 16)
}
