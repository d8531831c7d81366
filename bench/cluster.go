package bench

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// benchCluster is a cluster that a benchmark puts load on.
type benchCluster struct {
	load.Target
	name      string // in a comparison
	endpoints string
	session   *conn.Session // for all that isn't measured
	servers   string        // which versions and roles the endpoints have
	secure    *tls.Config
	web       http.Client // for metrics
	sender    load.Sender // of the requests that are measured
}

// benchPrefix begins all keys that benchmarks write.
const benchPrefix = "holdfast-bench/"

// openBench connects, logs in, and explains why if it can't. All keys will lie below a prefix that is new.
func openBench(ctx context.Context, f *conn.Flags, connections int, keys load.Keys) (*benchCluster, error) {
	config, err := f.Config(ctx)
	if err != nil {
		return nil, err
	}
	s, err := f.OpenWith(ctx, config)
	if err != nil {
		return nil, err
	}
	number := make([]byte, 4)
	rand.Read(number)
	keys.Prefix = benchPrefix + hex.EncodeToString(number) + "/"
	c := &benchCluster{endpoints: strings.Join(f.Members(), ","), session: s, Target: load.Target{Keys: keys}}
	if err := c.connect(ctx, f, config, connections); err != nil {
		s.Close()
		if err = s.Explain(err); errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no response from %s within %v: %w", f.Endpoints, f.Timeout, err)
		}
		return nil, err
	}
	return c, nil
}

func (c *benchCluster) connect(ctx context.Context, f *conn.Flags, config clientv3.Config, connections int) error {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	defer context.AfterFunc(c.session.Context, cancel)() // no endpoint can be used
	if _, err := c.session.Get(ctx, c.Keys.Prefix); err != nil {
		return err
	}
	c.servers = c.describe(ctx, config.Endpoints)
	token := func(ctx context.Context) (string, error) {
		if config.Username == "" {
			return config.Token, nil
		}
		login, err := c.session.Authenticate(ctx, config.Username, config.Password)
		if err != nil {
			return "", err
		}
		return login.Token, nil
	}
	first, err := token(ctx)
	if err != nil {
		return err
	}
	secure := conn.Transport(config.TLS, config.Endpoints)
	c.secure, c.web = secure, http.Client{Timeout: f.Timeout, Transport: &http.Transport{TLSClientConfig: secure}}
	c.Pool, err = load.Connect(ctx, connections, func(ctx context.Context, i, attempt int) (*grpcclient.Conn, error) {
		d := conn.Diagnosis{Endpoint: config.Endpoints[(i+attempt)%len(config.Endpoints)], Secure: secure}
		o := grpcclient.Options{TLS: secure, Token: first}
		o.Network, o.Address = d.Address()
		if secure != nil {
			o.TLS = d.TLSConfig()
		}
		if attempt > 0 && config.Username != "" { // a restarted member may have lost the first token
			fresh, err := token(ctx) // connections redial concurrently, so they must not share err
			if err != nil {
				return nil, err
			}
			o.Token = fresh
		}
		return grpcclient.Dial(ctx, o)
	})
	return err
}

// title is the cluster's name in a comparison, for the beginning of a line.
func (c *benchCluster) title() string {
	if c.name == "" {
		return ""
	}
	return c.name + ": "
}

// describe returns a description of the server at each endpoint.
func (c *benchCluster) describe(ctx context.Context, endpoints []string) string {
	var list []string
	for _, e := range endpoints {
		status, err := c.session.Status(ctx, e)
		switch {
		case err != nil:
			list = append(list, e)
		case status.Leader == status.Header.MemberId:
			list = append(list, fmt.Sprintf("%s (leader, version %s)", e, cli.Visible(status.Version)))
		default:
			list = append(list, fmt.Sprintf("%s (follower, version %s)", e, cli.Visible(status.Version)))
		}
	}
	return strings.Join(list, ", ")
}

// prepare opens the workload's sender, and writes the keys that its requests need.
func (c *benchCluster) prepare(ctx context.Context, w load.Workload, s load.Settings, progress func(written int)) (err error) {
	c.sender, err = w.Open(ctx, &c.Target, s, progress)
	return err
}

// removeWithin is how long the end of a benchmark may take.
const removeWithin = time.Minute

// close deletes the benchmark's keys, also after Ctrl-C.
func (c *benchCluster) close(ctx context.Context) error {
	defer c.session.Close()
	defer c.Pool.Close()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeWithin)
	defer cancel()
	c.Settle(ctx)
	var err error
	if s, ok := c.sender.(load.Closer); ok {
		err = s.Close(ctx)
	}
	if err = errors.Join(err, c.Remove(ctx)); err != nil {
		return fmt.Errorf("cannot delete the benchmark's keys (%w); delete them with: holdfast del --endpoints %s --prefix %s",
			err, cli.Quoted(c.endpoints), c.Keys.Prefix)
	}
	return nil
}
