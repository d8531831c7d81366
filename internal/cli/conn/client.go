package conn

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/srv"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
)

// Flags select a cluster, TLS settings and credentials. Each flag has a variable, HOLDFAST_NAME or etcdctl's
// ETCDCTL_NAME; an empty variable counts as unset. A context can supply the values too.
type Flags struct {
	Context              string // the absolute path of the context in use, or ""
	Endpoints            string
	FromDNS              DiscoveryFlags // has a domain if DNS lists the endpoints
	Timeout, dialTimeout time.Duration
	keepAlive            struct{ every, within time.Duration }
	TLS                  TLSFlags
	login                LoginFlags
	Misread              error       // a variable that can't be read
	given                *pflag.Flag // --endpoints
	earlier              int         // how many of the Members precede the last --endpoints, until Config has checked them
	repeated             repetition  // set by that check
	stderr               func() io.Writer

	// Config sets these fields.
	config clientv3.Config
	Pin    *clusterpin.Pin // keeps a long-running command with its cluster

	sendBytesMax, recvBytesMax int // 0: the client's defaults
}

// Bind adds the flags to cmd, with defaults from the environment. Bind sets cmd.PreRunE, which reads the context.
func (f *Flags) Bind(cmd *cobra.Command) {
	f.bindEndpoints(cmd)
	f.bindContext(cmd)
	cmd.Flags().DurationVar(&f.Timeout, "timeout", f.duration("COMMAND_TIMEOUT", 5*time.Second), "time to wait for a response before the command fails ($HOLDFAST_COMMAND_TIMEOUT)")
	cmd.Flags().DurationVar(&f.dialTimeout, "dial-timeout", f.duration("DIAL_TIMEOUT", 0), "connection timeout, if shorter than --timeout ($HOLDFAST_DIAL_TIMEOUT)")
	f.keepAlive.every = f.duration("KEEPALIVE_TIME", keepAliveEvery)
	f.keepAlive.within = f.duration("KEEPALIVE_TIMEOUT", keepAliveWithin)
	f.TLS.bind(cmd)
	f.TLS.Insecure = f.boolean("INSECURE_SKIP_TLS_VERIFY", false)
	f.TLS.Always = !f.boolean("INSECURE_TRANSPORT", true)
	f.login.bind(cmd)
	cmd.Flags().AddFlagSet(f.etcdctlFlags())
}

// etcdctlFlags returns etcdctl's other connection flags, which the help omits.
func (f *Flags) etcdctlFlags() *pflag.FlagSet {
	flags := new(pflag.FlagSet)
	flags.DurationVar(&f.keepAlive.every, "keepalive-time", f.keepAlive.every, "")
	flags.DurationVar(&f.keepAlive.within, "keepalive-timeout", f.keepAlive.within, "")
	flags.StringVarP(&f.FromDNS.Domain, "discovery-srv", "d", f.FromDNS.Domain, "")
	flags.StringVar(&f.FromDNS.name, "discovery-srv-name", FromEnv("DISCOVERY_SRV_NAME"), "")
	flags.BoolVar(&f.FromDNS.insecure, "insecure-discovery", f.boolean("INSECURE_DISCOVERY", true), "")
	flags.IntVar(&f.sendBytesMax, "max-request-bytes", 0, "")
	flags.IntVar(&f.recvBytesMax, "max-recv-bytes", 0, "")
	flags.Bool("debug", false, "") // no effect: a failed connection is always diagnosed
	flags.BoolFunc("insecure-transport", "", func(text string) error {
		insecure, err := strconv.ParseBool(text)
		f.TLS.Always = !insecure
		return err
	})
	flags.VisitAll(func(flag *pflag.Flag) { flag.Hidden = true })
	return flags
}

// endpointList is the value of --endpoints. A repeated flag adds to the list, until Config drops other clusters.
type endpointList struct {
	pflag.Value
	flags *Flags
}

func (l endpointList) Set(text string) error {
	if l.flags.given.Changed {
		l.flags.earlier = len(l.flags.Members())
		text = l.String() + "," + text
	}
	return l.Value.Set(text)
}

// ClientFlags are the flags of each command that is a client of a cluster.
type ClientFlags struct {
	Flags
	Output string
}

// Bind adds the connection flags and --output to cmd.
func (f *ClientFlags) Bind(cmd *cobra.Command) {
	f.Flags.Bind(cmd)
	cmd.Flags().StringVarP(&f.Output, "output", "o", cmp.Or(FromEnv("WRITE_OUT"), "text"), "output format: text or json ($HOLDFAST_WRITE_OUT)")
}

func (f *Flags) bindEndpoints(cmd *cobra.Command) {
	preset := cmp.Or(FromEnv("ENDPOINTS"), "127.0.0.1:2379")
	cmd.Flags().StringVar(&f.Endpoints, "endpoints", preset, "members to connect to, each HOST:PORT or a client URL, separated by commas ($HOLDFAST_ENDPOINTS)")
	if os.Getenv("HOLDFAST_ENDPOINTS") == "" || os.Getenv("HOLDFAST_DISCOVERY_SRV") != "" { // else that wins over etcdctl's variables
		f.FromDNS.Domain = FromEnv("DISCOVERY_SRV")
	}
	f.given = cmd.Flags().Lookup("endpoints")
	f.given.Value = endpointList{f.given.Value, f}
	f.stderr = cmd.ErrOrStderr
}

// Discover looks up the endpoints in DNS if a domain is set and --endpoints is not given.
func (f *Flags) Discover(ctx context.Context) error {
	if f.FromDNS.Domain == "" || f.given.Changed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	found, err := f.FromDNS.LookUp(ctx, f.TLS.CACert, slog.New(slog.DiscardHandler))
	found = slices.DeleteFunc(found, func(e srv.Endpoint) bool { return e.Verify != nil })
	if err == nil && len(found) == 0 {
		err = errors.New("no discovered endpoint has a valid certificate for the domain")
	}
	if err != nil {
		return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("--discovery-srv, $HOLDFAST_DISCOVERY_SRV or $ETCDCTL_DISCOVERY_SRV=%s: %w; use --endpoints to bypass DNS discovery", f.FromDNS.Domain, err))
	}
	var list []string
	for _, e := range found {
		list = append(list, e.URL)
	}
	f.Endpoints, f.FromDNS.Domain = strings.Join(list, ","), ""
	return nil
}

// FromEnv reads HOLDFAST_name, or else etcdctl's variable ETCDCTL_name.
func FromEnv(name string) string {
	return cmp.Or(os.Getenv("HOLDFAST_"+name), os.Getenv("ETCDCTL_"+name))
}

func (f *Flags) duration(name string, preset time.Duration) time.Duration {
	return variable(f, name, preset, time.ParseDuration)
}

func (f *Flags) boolean(name string, preset bool) bool {
	return variable(f, name, preset, strconv.ParseBool)
}

// variable reads a variable that isn't text.
func variable[V any](f *Flags, name string, preset V, parse func(string) (V, error)) V {
	text := FromEnv(name)
	if text == "" {
		return preset
	}
	v, err := parse(text)
	if err != nil {
		f.Misread = errors.Join(f.Misread, fmt.Errorf("$HOLDFAST_%s or $ETCDCTL_%s: %w", name, name, err))
		return preset
	}
	return v
}

// Members are the endpoints, without blanks and empty ones.
func (f *Flags) Members() (list []string) {
	for e := range strings.SplitSeq(f.Endpoints, ",") {
		if e = strings.TrimSpace(e); e != "" {
			list = append(list, e)
		}
	}
	return list
}

// Config checks the flags, finds the endpoints, and asks for a password that is missing.
func (f *Flags) Config(ctx context.Context) (clientv3.Config, error) {
	secure, err := f.TLS.Config()
	if err = errors.Join(f.Misread, err); err != nil {
		return clientv3.Config{}, cli.ExitWith(cli.ExitConfig, err)
	}
	if err := f.Discover(ctx); err != nil {
		return clientv3.Config{}, err
	}
	if len(f.Members()) == 0 {
		return clientv3.Config{}, cli.ExitWith(cli.ExitUsage, errors.New("--endpoints is empty"))
	}
	user, password, err := f.login.resolve(func(name, password string) error {
		return f.tryLogin(ctx, f.clientConfig(secure, "", ""), name, password)
	})
	if err == nil && f.earlier > 0 {
		f.dropOtherClusters(ctx, f.clientConfig(secure, user, password))
	}
	f.config = f.clientConfig(secure, user, password)
	f.login.denials = &denials{user: UserOf(f.config)}
	f.config.DialOptions = append(f.config.DialOptions, f.RecordDenials()...)
	f.Pin = newPin(f.config, f.stderr)
	return f.config, err
}

func (f *Flags) clientConfig(secure *tls.Config, user, password string) clientv3.Config {
	return clientv3.Config{
		TLS: secure, Endpoints: f.Members(), DialTimeout: cmp.Or(f.dialTimeout, f.Timeout),
		Username: user, Password: password, Token: f.login.token,
		DialKeepAliveTime: f.keepAlive.every, DialKeepAliveTimeout: f.keepAlive.within,
		MaxCallSendMsgSize: f.sendBytesMax, MaxCallRecvMsgSize: f.recvBytesMax,
		DialOptions: []grpc.DialOption{tryOtherMembers(len(f.Members())), UserAgent},
		Logger:      zap.NewNop(), // the returned error says what went wrong
	}
}

// UserAgent tells the commands from other Go clients in "holdfast top".
var UserAgent = grpc.WithUserAgent("holdfast")

// A watch ends up at another member if its own is silent for so long, unless variables say otherwise.
const (
	keepAliveEvery  = 10 * time.Second
	keepAliveWithin = 6 * time.Second
)

// Session is a client and the context for its requests, which is canceled early if no endpoint is usable.
type Session struct {
	*clientv3.Client
	*EndpointCheck
	Login  *LoginFlags
	Secure *tls.Config
}

// Open connects, and logs in if there is a user. The caller closes the session.
func (f *Flags) Open(ctx context.Context) (*Session, error) {
	config, err := f.Config(ctx)
	if err != nil {
		return nil, err
	}
	return f.OpenWith(ctx, config)
}

// OpenWith is Open with a configuration from Config.
func (f *Flags) OpenWith(ctx context.Context, config clientv3.Config) (*Session, error) {
	config.TLS = Latest(config.TLS)
	return f.openChecked(config, f.CheckEndpoints(ctx, config.TLS, config.Endpoints, false))
}

// openChecked opens a session that owns the check.
func (f *Flags) openChecked(config clientv3.Config, check *EndpointCheck) (*Session, error) {
	s := &Session{EndpointCheck: check, Login: &f.login, Secure: config.TLS}
	config.Context = s.Context
	var err error
	if s.Client, err = clientv3.New(config); err != nil {
		err = s.Explain(err)
		s.EndpointCheck.Stop()
		return nil, err
	}
	return s, nil
}

// Close cancels the session's requests and closes its client.
func (s *Session) Close() {
	s.EndpointCheck.Stop()
	s.Client.Close()
}

// Explain adds the cause and the next step to a request's error.
func (s *Session) Explain(err error) error {
	return explainAlarm(s.Login.Explain(s.EndpointCheck.Explain(err)))
}

// ExplainRefusal adds the next step to a member's refusal of a request that was sent without a Session.
func (f *Flags) ExplainRefusal(err error) error { return explainAlarm(f.login.Explain(err)) }

func explainAlarm(err error) error {
	if errors.Is(err, rpctypes.ErrNoSpace) || errors.Is(err, rpctypes.ErrCorrupt) {
		err = fmt.Errorf("%w: run holdfast status for the next step", err)
	}
	return err
}

// With runs do with a client and a deadline.
func (f *Flags) With(ctx context.Context, do func(context.Context, *clientv3.Client) error) error {
	config, err := f.Config(ctx) // may wait for somebody to type
	if err != nil {
		return err
	}
	return f.WithConfig(ctx, config, do)
}

// WithConfig is With for a configuration from Config.
func (f *Flags) WithConfig(ctx context.Context, config clientv3.Config, do func(context.Context, *clientv3.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	s, err := f.OpenWith(ctx, config)
	if err == nil {
		defer s.Close()
		err = s.Explain(do(s.Context, s.Client))
	}
	return f.NameTimeout(err)
}

// NameTimeout adds the endpoints and the timeout to the error of a request that has timed out.
func (f *Flags) NameTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no response from %s within %v: %w", f.Endpoints, f.Timeout, err)
	}
	return err
}

// Transport returns the latest TLS configuration for the endpoints, or nil for plaintext. The first endpoint's scheme
// applies to all, as in etcd's client.
func Transport(secure *tls.Config, endpoints []string) *tls.Config {
	return Latest(forScheme(secure, endpoints))
}

// forScheme is Transport without a newer version of the files.
func forScheme(secure *tls.Config, endpoints []string) *tls.Config {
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
