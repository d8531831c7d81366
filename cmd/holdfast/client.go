package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// connectionFlags say which cluster a command asks, how, and as whom. Each has a variable, HOLDFAST_NAME or etcdctl's
// ETCDCTL_NAME; an empty one is as if it weren't there.
type connectionFlags struct {
	endpoints            string
	fromDNS              discoveryFlags // has a domain if DNS lists the endpoints
	timeout, dialTimeout time.Duration
	keepAlive            struct{ every, within time.Duration }
	tls                  tlsFlags
	login                loginFlags
	misread              error       // a variable that can't be read
	given                *pflag.Flag // --endpoints
}

func (f *connectionFlags) bind(cmd *cobra.Command) {
	f.bindEndpoints(cmd)
	cmd.Flags().DurationVar(&f.timeout, "timeout", f.duration("COMMAND_TIMEOUT", 5*time.Second), "how long to wait for an answer ($HOLDFAST_COMMAND_TIMEOUT)")
	cmd.Flags().DurationVar(&f.dialTimeout, "dial-timeout", f.duration("DIAL_TIMEOUT", 0), "how long to wait for a connection, if less ($HOLDFAST_DIAL_TIMEOUT)")
	f.keepAlive.every = f.duration("KEEPALIVE_TIME", keepAliveEvery)
	f.keepAlive.within = f.duration("KEEPALIVE_TIMEOUT", keepAliveWithin)
	f.tls.bind(cmd)
	f.tls.insecure = f.boolean("INSECURE_SKIP_TLS_VERIFY", false)
	f.tls.always = !f.boolean("INSECURE_TRANSPORT", true)
	f.login.bind(cmd)
}

// clientFlags are the flags of each command that is a client of a cluster.
type clientFlags struct {
	connectionFlags
	output string
}

func (f *clientFlags) bind(cmd *cobra.Command) {
	f.connectionFlags.bind(cmd)
	cmd.Flags().StringVarP(&f.output, "output", "o", cmp.Or(fromEnv("WRITE_OUT"), "text"), "text or json ($HOLDFAST_WRITE_OUT)")
}

func (f *connectionFlags) bindEndpoints(cmd *cobra.Command) {
	preset := cmp.Or(fromEnv("ENDPOINTS"), "127.0.0.1:2379")
	cmd.Flags().StringVar(&f.endpoints, "endpoints", preset, "addresses of members, separated by commas ($HOLDFAST_ENDPOINTS)")
	if os.Getenv("HOLDFAST_ENDPOINTS") == "" || os.Getenv("HOLDFAST_DISCOVERY_SRV") != "" { // else that wins over etcdctl's variables
		f.fromDNS = discoveryFlags{fromEnv("DISCOVERY_SRV"), fromEnv("DISCOVERY_SRV_NAME"), f.boolean("INSECURE_DISCOVERY", true)}
	}
	f.given = cmd.Flags().Lookup("endpoints")
}

// discover asks DNS for the endpoints, if a variable names a domain and no flag the endpoints.
func (f *connectionFlags) discover(ctx context.Context) error {
	if f.fromDNS.domain == "" || f.given.Changed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	found, err := f.fromDNS.lookUp(ctx, f.tls.cacert, slog.New(slog.DiscardHandler))
	if err == nil && len(found) == 0 {
		err = errors.New("no endpoint there proves with a certificate that it belongs to the domain")
	}
	if err != nil {
		return exitWith(exitUnavailable, fmt.Errorf("$HOLDFAST_DISCOVERY_SRV or $ETCDCTL_DISCOVERY_SRV=%s: %w; --endpoints goes without DNS", f.fromDNS.domain, err))
	}
	var list []string
	for _, e := range found {
		list = append(list, e.URL)
	}
	f.endpoints, f.fromDNS.domain = strings.Join(list, ","), ""
	return nil
}

// fromEnv reads HOLDFAST_name, or else etcdctl's variable ETCDCTL_name.
func fromEnv(name string) string {
	return cmp.Or(os.Getenv("HOLDFAST_"+name), os.Getenv("ETCDCTL_"+name))
}

func (f *connectionFlags) duration(name string, preset time.Duration) time.Duration {
	return variable(f, name, preset, time.ParseDuration)
}

func (f *connectionFlags) boolean(name string, preset bool) bool {
	return variable(f, name, preset, strconv.ParseBool)
}

// variable reads a variable that isn't text.
func variable[V any](f *connectionFlags, name string, preset V, parse func(string) (V, error)) V {
	text := fromEnv(name)
	if text == "" {
		return preset
	}
	v, err := parse(text)
	if err != nil {
		f.misread = errors.Join(f.misread, fmt.Errorf("$HOLDFAST_%s or $ETCDCTL_%s: %w", name, name, err))
		return preset
	}
	return v
}

// members are the endpoints, without blanks and empty ones.
func (f *connectionFlags) members() (list []string) {
	for e := range strings.SplitSeq(f.endpoints, ",") {
		if e = strings.TrimSpace(e); e != "" {
			list = append(list, e)
		}
	}
	return list
}

// config checks the flags, finds the endpoints, and asks for a password that is missing.
func (f *connectionFlags) config(ctx context.Context) (clientv3.Config, error) {
	secure, err := f.tls.config()
	if err = errors.Join(f.misread, err); err != nil {
		return clientv3.Config{}, exitWith(exitConfig, err)
	}
	if err := f.discover(ctx); err != nil {
		return clientv3.Config{}, err
	}
	if len(f.members()) == 0 {
		return clientv3.Config{}, exitWith(exitUsage, errors.New("--endpoints names no member"))
	}
	user, password, err := f.login.resolve()
	return clientv3.Config{
		TLS: secure, Endpoints: f.members(), DialTimeout: cmp.Or(f.dialTimeout, f.timeout),
		Username: user, Password: password, Token: f.login.token,
		DialKeepAliveTime: f.keepAlive.every, DialKeepAliveTimeout: f.keepAlive.within,
		Logger: zap.NewNop(), // the returned error says what went wrong
	}, err
}

// A watch ends up at another member if its own is silent for so long, unless variables say otherwise.
const (
	keepAliveEvery  = 10 * time.Second
	keepAliveWithin = 6 * time.Second
)

// session is a client and the context for its requests, which ends early if no endpoint can be used.
type session struct {
	*clientv3.Client
	*endpointCheck
	login  *loginFlags
	secure *tls.Config
}

// open connects, and logs in if there is a user. The caller closes the session.
func (f *connectionFlags) open(ctx context.Context) (*session, error) {
	config, err := f.config(ctx)
	if err != nil {
		return nil, err
	}
	return f.openWith(ctx, config)
}

func (f *connectionFlags) openWith(ctx context.Context, config clientv3.Config) (*session, error) {
	s := &session{endpointCheck: f.checkEndpoints(ctx, config.TLS, config.Endpoints, false), login: &f.login, secure: config.TLS}
	config.Context = s.ctx
	var err error
	if s.Client, err = clientv3.New(config); err != nil {
		err = s.explain(err)
		s.endpointCheck.stop()
		return nil, err
	}
	return s, nil
}

func (s *session) close() {
	s.endpointCheck.stop()
	s.Client.Close()
}

// explain says what a request's error means for the person who typed the command.
func (s *session) explain(err error) error {
	err = s.login.explain(s.endpointCheck.explain(err))
	if errors.Is(err, rpctypes.ErrNoSpace) || errors.Is(err, rpctypes.ErrCorrupt) {
		err = fmt.Errorf("%w: holdfast status says what to do", err)
	}
	return err
}

// with runs do with a client and a deadline.
func (f *connectionFlags) with(ctx context.Context, do func(context.Context, *clientv3.Client) error) error {
	config, err := f.config(ctx) // may wait for somebody to type
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	s, err := f.openWith(ctx, config)
	if err == nil {
		defer s.close()
		err = s.explain(do(s.ctx, s.Client))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no answer from %s within %v: %w", f.endpoints, f.timeout, err)
	}
	return err
}

// transport returns how a client connects to the endpoints: nil without TLS. The first endpoint decides for all, as in
// etcd's client.
func transport(secure *tls.Config, endpoints []string) *tls.Config {
	switch scheme, _, _ := strings.Cut(endpoints[0], ":"); scheme {
	case "http":
		return nil
	case "https", "unixs":
		if secure == nil {
			return &tls.Config{MinVersion: tls.VersionTLS12}
		}
	}
	return secure
}
