package console

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// cluster holds the connections. It connects on demand, so the console outlasts any outage.
type cluster struct {
	lifetime context.Context
	cmd      *cobra.Command
	flags    *conn.ClientFlags
	config   clientv3.Config
	user     string // "" if unknown
	outages  *redial.Reporter

	recording recording

	turn       chan struct{} // a lock on the next three fields that a request can stop waiting for
	connection *conn.Session
	access     *access
	accessRead time.Time

	surveying sync.Mutex
	monitor   *status.Monitor
	overview  status.Overview
	surveyed  time.Time
	outdated  atomic.Bool // a request has met an alarm, which the last survey may lack
}

// session holds the client, the permissions and the timeout of an operation.
type session struct {
	*clientv3.Client
	*access
	timeout time.Duration // of one request

	recording   *recording
	commandLine func(command string, args ...string) string
}

const (
	accessMaxAge   = 30 * time.Second // etcd writes a log entry for each query of a user or role
	overviewMaxAge = time.Second      // several pages share a survey
	healthMaxAge   = 4 * time.Second  // every view asks, so this bounds the cost of any number of open pages
	reconnectMax   = 2 * time.Second  // gRPC's default is two minutes
)

func newCluster(lifetime context.Context, cmd *cobra.Command, flags *conn.ClientFlags, config clientv3.Config, log io.Writer) *cluster {
	retry := backoff.DefaultConfig
	retry.BaseDelay, retry.MaxDelay = reconnectMax/10, reconnectMax
	config.DialOptions = append(config.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: 20 * time.Second}))
	config.DialOptions = append(config.DialOptions, grpc.WithUserAgent(userAgent))
	config.MaxCallSendMsgSize = requestBytesMax // only the server's limit applies
	return &cluster{lifetime: lifetime, cmd: cmd, flags: flags, config: config, user: conn.UserOf(config), outages: conn.NewOutageLog(log),
		turn: make(chan struct{}, 1), monitor: status.NewMonitor(cmd, flags, config)}
}

// commandLine returns a command for the user to paste. Without the console's connection flags, the command would act on
// the default cluster.
func (c *cluster) commandLine(command string, args ...string) string {
	return safeguard.CommandLine(c.cmd, &c.flags.Flags, command, args, nil)
}

// open returns the connection and the user's permissions.
func (c *cluster) open(ctx context.Context) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, c.flags.Timeout)
	defer cancel()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.connection != nil && c.connection.Context.Err() != nil { // no endpoint was usable at first
		c.connection.Close()
		c.connection = nil
	}
	var err error
	if c.connection == nil {
		if c.connection, err = c.flags.OpenLasting(c.lifetime, c.config, c.outages); err != nil {
			return nil, err
		}
	}
	if c.access == nil || time.Since(c.accessRead) > accessMaxAge {
		defer context.AfterFunc(c.connection.Context, cancel)()
		fresh, err := readAccess(ctx, c.connection.Client, c.user)
		if err != nil && c.access == nil {
			return nil, c.connection.Explain(err)
		}
		c.accessRead = time.Now()
		if err == nil {
			c.access = fresh
		}
	}
	return &session{c.connection.Client, c.access, c.flags.Timeout, &c.recording, c.commandLine}, nil
}

// check returns the reason if the console can't read keys.
func (c *cluster) check(ctx context.Context) error {
	_, err := c.open(ctx)
	return err
}

func (c *cluster) close() {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	if c.connection != nil {
		c.connection.Close()
	}
}

// run runs an operation. The operation sets its own deadlines.
func (c *cluster) run(ctx context.Context, do call, q *request) (any, error) {
	s, err := c.open(ctx)
	if err != nil {
		return nil, err
	}
	return do(ctx, s, q)
}

// survey returns the diagnosis of "holdfast status", which may be up to maxAge old.
func (c *cluster) survey(maxAge time.Duration) status.Overview {
	c.surveying.Lock()
	defer c.surveying.Unlock()
	if c.outdated.Swap(false) || time.Since(c.surveyed) > maxAge {
		c.overview = c.monitor.Survey(c.lifetime)
		c.surveyed = time.Now()
	}
	return c.overview
}

// get reads with the request timeout.
func (c *session) get(ctx context.Context, k key, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.Get(ctx, string(k), options...)
}

// getSpan reads a range of keys.
func (c *session) getSpan(ctx context.Context, s span, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	from, to := s.wire()
	return c.get(ctx, key(from), append(options, clientv3.WithRange(to))...)
}

// pulse is the response to the page's poll.
type pulse struct {
	Revision  int64   `json:"revision"`
	Access    *access `json:"access"`
	Compacted bool    `json:"compacted"` // request.Revision, the oldest revision on the page, is no longer stored
	Timed     bool    `json:"timed"`     // the cluster records times and authors
}

func currentRevision(ctx context.Context, c *session, q *request) (any, error) {
	revision, err := c.revision(ctx)
	if err != nil {
		return nil, err
	}
	selected, _ := unescape(q.Selected) // an invalid name gives "", and must not fail the poll
	return pulse{revision, c.access, q.Revision > 0 && c.compacted(ctx, key(selected), q.Revision), c.timed(ctx, key(selected))}, nil
}

// compacted reports whether a revision is known to be compacted. A compaction doesn't change the store's revision, so only
// a read can tell.
func (c *session) compacted(ctx context.Context, k key, revision int64) bool {
	if len(c.read) == 0 {
		return false
	}
	_, err := c.get(ctx, c.probeKey(k), clientv3.WithRev(revision), clientv3.WithCountOnly(), clientv3.WithSerializable())
	return is(err, rpctypes.ErrCompacted)
}

// probeKey returns a key for a question about the whole store. The user must be permitted to read some key. The result is k
// if possible, because no other key is known to be readable if the roles are hidden.
func (c *session) probeKey(k key) key {
	if k != "" && c.mayRead(only(k)) == nil {
		return k
	}
	first, _ := c.read[0].wire()
	return key(first)
}

// revision succeeds only if a quorum confirms the revision.
func (c *session) revision(ctx context.Context) (int64, error) {
	if len(c.read) > 0 {
		first, _ := c.read[0].wire()
		r, err := c.get(ctx, key(first), clientv3.WithCountOnly())
		if err == nil {
			return r.Header.Revision, nil
		} else if !denied(err) {
			return 0, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if _, err := c.MemberList(ctx); err != nil { // linearizable, but without a revision
		return 0, err
	}
	r, err := pb.NewMaintenanceClient(c.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
	return r.GetHeader().GetRevision(), err
}
