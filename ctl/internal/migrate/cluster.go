package migrate

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/server/api"
)

// identity tells clusters apart. The ID alone doesn't: Holdfast that starts with etcd's flags and no data has etcd's ID.
type identity struct {
	ID      string `json:"cluster_id"`
	Lineage string `json:"lineage,omitempty"` // only Holdfast has a lineage
}

func (i identity) String() string {
	if i.Lineage == "" {
		return i.ID
	}
	return fmt.Sprintf("%s (lineage %s)", i.ID, i.Lineage)
}

// identify returns the identity of a client's cluster, and the header of the member that responded.
func identify(ctx context.Context, c *clientv3.Client) (identity, *pb.ResponseHeader, error) {
	var header metadata.MD
	response, err := pb.NewMaintenanceClient(c.ActiveConnection()).Status(ctx, &pb.StatusRequest{}, grpc.Header(&header), grpc.WaitForReady(true))
	if err != nil {
		return identity{}, nil, clientv3.ContextError(ctx, err)
	}
	id := identity{ID: strconv.FormatUint(response.Header.GetClusterId(), 16)}
	if lineage := api.LineageOf(header); lineage != 0 {
		id.Lineage = strconv.FormatUint(lineage, 16)
	}
	return id, response.Header, nil
}

// cluster has a session with each voting member that responds. Learners serve too few requests to be checked.
type cluster struct {
	identity
	term    uint64
	members []*member // at least one
}

// member is a session with one member.
type member struct {
	*conn.Session
	id             uint64
	name, endpoint string
	timeout        time.Duration // of a request
	// alarms were listed linearizably when the session began or at the last refresh, so the member has applied them.
	alarms []*pb.AlarmMember
}

// hashTimeout limits a request that reads all data.
const hashTimeout = 10 * time.Minute

// connect opens the cluster at the endpoints. accept, which may refuse the cluster, runs before the members are dialed.
func (s *step) connect(ctx context.Context, accept func(identity) error) (*cluster, error) {
	var list *clientv3.MemberListResponse
	c := &cluster{}
	defer func() { s.reached = len(c.members) > 0 }()
	err := s.flags.WithConfig(ctx, s.config, func(ctx context.Context, client *clientv3.Client) (err error) {
		if list, err = client.MemberList(ctx); err != nil {
			return err
		}
		var header *pb.ResponseHeader
		c.identity, header, err = identify(ctx, client)
		c.term = header.GetRaftTerm()
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := accept(c.identity); err != nil {
		return nil, err
	}
	missing := c.dial(ctx, s, s.flags.ResolveClientURLs(ctx, list.Members, s.config.Endpoints...))
	if missing == nil {
		return c, nil
	}
	if s.allowMissing && len(c.members) > 0 {
		s.addWarning("not checked: %v", missing)
		return c, nil
	}
	c.close()
	if denied(missing) {
		return nil, missing
	}
	return nil, cli.ExitWith(cli.ExitUnavailable, missing)
}

// denied reports whether the credentials caused an error.
func denied(err error) bool {
	var login *conn.LoginError
	return errors.As(err, &login) || errors.Is(err, rpctypes.ErrPermissionDenied)
}

// dial adds the voters that respond, and returns the errors of the other voters.
func (c *cluster) dial(ctx context.Context, s *step, listed []*pb.Member) error {
	members := make([]*member, len(listed))
	errs := make([]error, len(listed))
	var work sync.WaitGroup
	for i, m := range listed {
		if !m.IsLearner {
			work.Go(func() { members[i], errs[i] = s.dialMember(ctx, c.identity, m) })
		}
	}
	work.Wait()
	for _, m := range members {
		if m != nil {
			c.members = append(c.members, m)
		}
	}
	return errors.Join(errs...)
}

// dialMember tries each client URL of a member.
func (s *step) dialMember(ctx context.Context, want identity, listed *pb.Member) (*member, error) {
	err := fmt.Errorf("the member at %s has not joined the cluster; it is down, or was created from another snapshot", cli.Visible(strings.Join(listed.PeerURLs, ",")))
	for _, endpoint := range listed.ClientURLs {
		m := &member{id: listed.ID, name: cli.Visible(listed.Name), endpoint: endpoint, timeout: s.flags.Timeout}
		if m.Session, err = s.flags.OpenWith(ctx, conn.ForEndpoint(s.config, endpoint)); err != nil {
			err = m.explain(err)
			continue
		}
		if err = m.greet(want); err == nil {
			return m, nil
		}
		m.Close()
	}
	return nil, err
}

func (c *cluster) close() {
	for _, m := range c.members {
		m.Close()
	}
}

// greet lists the alarms, and verifies that the member's URL leads to that member.
func (m *member) greet(want identity) error {
	if err := m.refresh(); err != nil {
		return err
	}
	_, err := ask(m, func(ctx context.Context) (identity, error) {
		got, header, err := identify(ctx, m.Client)
		if err == nil && (got != want || header.GetMemberId() != m.id) {
			err = fmt.Errorf("member %x of cluster %v responds there, instead of member %x of cluster %v", header.GetMemberId(), got, m.id, want)
		}
		return got, err
	})
	return err
}

// refresh lists the alarms.
func (m *member) refresh() error {
	list, err := ask(m, m.AlarmList)
	if err == nil {
		m.alarms = list.Alarms
	}
	return err
}

func (m *member) explain(err error) error {
	return fmt.Errorf("member %s at %s: %w", m.name, cli.Visible(m.endpoint), err)
}

// ask sends one request to a member.
func ask[Response any](m *member, request func(context.Context) (Response, error)) (Response, error) {
	ctx, cancel := context.WithTimeout(m.Context, m.timeout)
	defer cancel()
	response, err := request(ctx)
	if err != nil {
		err = m.explain(m.Explain(err))
	}
	return response, err
}

// askLong sends a request that may read all data. That request may outlast the timeout while the member responds to probes.
func askLong[Response any](m *member, request func(context.Context) (Response, error)) (Response, error) {
	ctx, cancel := context.WithTimeout(m.Context, max(m.timeout, hashTimeout))
	defer cancel()
	var silent atomic.Bool
	go func() {
		silent.Store(m.awaitSilence(ctx))
		cancel()
	}()
	response, err := request(ctx)
	if err != nil && silent.Load() {
		return response, cli.ExitWith(cli.ExitUnavailable, m.explain(fmt.Errorf("no response within %v", m.timeout)))
	}
	if err != nil {
		err = m.explain(m.Explain(err))
	}
	return response, err
}

// awaitSilence returns true once a probe has timed out, or false once ctx ends. The probe is gRPC's health check,
// because etcd's other requests can wait for a lock that a hash holds.
func (m *member) awaitSilence(ctx context.Context) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(retryPause):
		}
		probe, cancel := context.WithTimeout(ctx, m.timeout)
		_, err := healthpb.NewHealthClient(m.ActiveConnection()).Check(probe, &healthpb.HealthCheckRequest{}, grpc.WaitForReady(true))
		cancel()
		if status.Code(err) == codes.DeadlineExceeded {
			return true
		}
	}
}

// hashOfNothing is the HashKV of a store without history: the CRC-32C of "key".
const hashOfNothing = 1084519789

// hash returns the HashKV of a revision, or of the current revision for 0.
func (m *member) hash(revision int64) (*clientv3.HashKVResponse, error) {
	h, err := askLong(m, func(ctx context.Context) (*clientv3.HashKVResponse, error) {
		return m.HashKV(ctx, m.endpoint, revision)
	})
	if err == nil && revision == 0 && h.Hash == hashOfNothing && h.CompactRevision < 0 && h.Header.Revision > 1 {
		return m.hash(h.Header.Revision) // after a compaction at revision 0, etcd has returned that compaction's hash
	}
	return h, err
}

// errDiverged means that the members of one cluster have different keys.
var errDiverged = errors.New("the members' keys differ")

// commonHash returns the hash of a fenced cluster, on which all members must agree.
func (c *cluster) commonHash() (*clientv3.HashKVResponse, error) {
	hashes, errs := c.hashes(0)
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	for i, h := range hashes {
		if h.Hash != hashes[0].Hash || h.Header.Revision != hashes[0].Header.Revision {
			return nil, c.diverged(hashes, i)
		}
	}
	return hashes[0], nil
}

// compareUnfenced compares the members' hashes of one revision while clients write. A concurrent compaction makes
// hashes incomparable, which leaves the comparison to commonHash.
func (c *cluster) compareUnfenced(revision int64) error {
	hashes, errs := c.hashes(revision)
	for i, err := range errs {
		if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
		if err == nil && errs[0] == nil && hashes[i].CompactRevision == hashes[0].CompactRevision && hashes[i].Hash != hashes[0].Hash {
			return c.diverged(hashes, i)
		}
	}
	return nil
}

func (c *cluster) hashes(revision int64) ([]*clientv3.HashKVResponse, []error) {
	hashes := make([]*clientv3.HashKVResponse, len(c.members))
	errs := make([]error, len(c.members))
	var work sync.WaitGroup
	for i, m := range c.members {
		work.Go(func() {
			if errs[i] = m.refresh(); errs[i] == nil { // a lagging member catches up first
				hashes[i], errs[i] = m.hash(revision)
			}
		})
	}
	work.Wait()
	return hashes, errs
}

func (c *cluster) diverged(hashes []*clientv3.HashKVResponse, other int) error {
	describe := func(i int) string {
		return fmt.Sprintf("%s has hash %d and revision %d", c.members[i].name, hashes[i].Hash, hashes[i].Header.Revision)
	}
	return cli.ExitWith(cli.ExitData, fmt.Errorf("%w: %s, but %s", errDiverged, describe(0), describe(other)))
}
