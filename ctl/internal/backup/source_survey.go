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

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/api"
)

const (
	// othersWait is how long after a survey's start a silent endpoint can delay a command that already has its snapshot.
	othersWait = 2 * time.Second
	// betterWait is how long a silent endpoint can delay the choice once another endpoint is an acceptable source.
	betterWait = time.Second
	// rescueWait is how long a rescue waits for a quorum after the first response. It covers an ordinary election.
	rescueWait = 5 * time.Second
)

// survey inspects all endpoints concurrently, so that a cluster without a quorum costs one timeout.
type survey struct {
	candidates []*candidate // in the order of the endpoints
	inspected  chan *candidate
	timeout    time.Duration
	started    time.Time
	work       sync.WaitGroup
	skipQuorum context.CancelFunc // ends the waits for a quorum
	cancel     context.CancelFunc // ends all requests
}

// candidate is one endpoint of a survey. Read report after the survey's finish, and the rest once it is ready.
type candidate struct {
	source
	session *conn.Session // the snapshot must use this connection: a load balancer could give a new one to another member
	err     error         // why the endpoint is unusable
	limit   time.Time     // of the wait for a quorum
	ended   time.Time     // when the inspection ended
	ready   bool          // await has seen the end of the inspection
	learner bool
	report  *reason.Report
}

// startSurvey shortens the wait for a quorum in a rescue.
func startSurvey(ctx context.Context, f *conn.Flags, config clientv3.Config, rescue bool) *survey {
	s := &survey{inspected: make(chan *candidate, len(config.Endpoints)), timeout: f.Timeout, started: time.Now()}
	ctx, s.cancel = context.WithCancel(ctx)
	confirming, skipQuorum := context.WithCancel(ctx)
	s.skipQuorum = skipQuorum
	quorumLimit := sync.OnceValue(func() time.Time { return time.Now().Add(min(f.Timeout, rescueWait)) })
	for i, endpoint := range config.Endpoints {
		c := &candidate{source: source{endpoint: endpoint}}
		s.candidates = append(s.candidates, c)
		single := conn.ForEndpoint(config, endpoint)
		hasty := i < len(config.Endpoints)-1 // a member that is starting must not delay the endpoints after it
		s.work.Go(func() {
			if c.err = c.identify(ctx, f, single, hasty); c.err == nil {
				c.limit = time.Now().Add(f.Timeout)
				if rescue {
					c.limit = quorumLimit() // shared, so that no member that has responded is still pending afterwards
				}
				c.confirm(confirming)
			}
			c.ended = time.Now()
			s.inspected <- c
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
	c.revision, c.learner = status.Header.GetRevision(), status.IsLearner
	c.fromMemory = slices.ContainsFunc(status.Errors, func(e string) bool { return strings.HasPrefix(e, api.DataDirRemovedTag) })
	return nil
}

// confirm finds out whether the member is current. After any error, the member remains a source for a rescue.
func (c *candidate) confirm(ctx context.Context) {
	ctx, cancel := context.WithDeadline(ctx, c.limit)
	defer cancel()
	if c.fromMemory {
		list, err := c.session.MemberList(ctx, clientv3.WithSerializable())
		c.current = err == nil && len(list.Members) == 1 // nobody else can have acknowledged a write
		return
	}
	if c.learner { // refuses linearizable reads
		id, _ := changeset.Store{Client: c.session.Client, Timeout: time.Until(c.limit)}.Identity(ctx, 0)
		c.revision, c.current = max(c.revision, id.Revision), id.Confirmed
		return
	}
	now, err := c.session.Get(ctx, "\x00") // linearizable
	if err == nil {
		c.revision, c.current = now.Header.Revision, true
	}
}

// await waits until the pending candidates can't change the choice, or are no longer worth the delay. Unless the caller
// settles for an unconfirmed source, await returns only with a current candidate, or with all candidates ready.
func (s *survey) await(settle bool) {
	for !s.decided() {
		var limit <-chan time.Time
		if from := s.acceptableFrom(settle); len(from) > 0 && len(s.inspected) == 0 {
			limit = time.After(time.Until(slices.MinFunc(from, time.Time.Compare).Add(betterWait)))
		}
		select {
		case c := <-s.inspected:
			c.ready = true
		case <-limit:
			return
		}
	}
}

// awaitCurrent is await, and reports whether a usable candidate is current.
func (s *survey) awaitCurrent(settle bool) bool {
	s.await(settle)
	return slices.ContainsFunc(s.usable(), func(c *candidate) bool { return c.current })
}

// decided reports whether no pending candidate can change the choice.
func (s *survey) decided() bool {
	for _, c := range s.candidates {
		if !c.ready {
			return false
		}
		if c.current && c.err == nil {
			break
		}
	}
	return true
}

// acceptableFrom returns the time at which each usable candidate becomes an acceptable source.
func (s *survey) acceptableFrom(settle bool) (times []time.Time) {
	for _, c := range s.usable() {
		if c.current {
			times = append(times, c.ended)
		} else if settle {
			times = append(times, c.limit)
		}
	}
	return times
}

func (s *survey) usable() []*candidate {
	return slices.DeleteFunc(slices.Clone(s.candidates), func(c *candidate) bool { return !c.ready || c.err != nil })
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
