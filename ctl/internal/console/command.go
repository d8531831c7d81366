package console

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const help = `Serve a web page that shows the keys with their history, the leases, locks and elections,
and the state of the members. The page can edit, delete and roll back keys.

The console is a client: it has exactly the permissions of its user, and works with etcd
too. Pass the endpoints of all members, so that it keeps working when a member fails.

The page is served on a loopback address only. The printed URL contains a random token.
Anyone on this machine who knows the URL can act as the console's user until it exits.`

type options struct {
	conn.ClientFlags
	listen   string
	readOnly bool
}

// NewCommand returns "holdfast console".
func NewCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Browse and edit keys, and see locks and members, in a browser",
		Long:  help,
		Example: `  holdfast console
  holdfast console --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379 --read-only
  holdfast console --endpoints https://db.example.com:2379 --cacert ca.crt --user alice`,
		Args: cobra.NoArgs,
		RunE: cli.Run(func(cmd *cobra.Command, _ []string) error { return o.run(cmd) }),
	}
	o.Bind(cmd)
	cmd.Flags().StringVar(&o.listen, "listen", "127.0.0.1:2371", "loopback address to serve the page on; a free port is used if the default is taken")
	cmd.Flags().BoolVar(&o.readOnly, "read-only", false, "refuse all changes, whatever the user's permissions")
	return cmd
}

func (o *options) run(cmd *cobra.Command) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), o.Output)
	if err != nil {
		return err
	}
	listener, err := listen(o.listen, cmd.Flags().Changed("listen"))
	if err != nil {
		return err
	}
	defer listener.Close()
	config, err := o.Config(cli.CommandContext(cmd))
	if err != nil {
		return err
	}
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	s := newServer(newCluster(ctx, cmd, &o.ClientFlags, config, cmd.ErrOrStderr()), rand.Text(), o.readOnly)
	defer s.cluster.close()
	err = s.cluster.check(ctx)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		// Without a quorum a login fails, and the cluster view is needed most.
		responds := func(m status.MemberOverview) bool { return m.Responds }
		if errors.As(err, new(*conn.LoginError)) || !slices.ContainsFunc(s.cluster.survey(overviewMaxAge).Members, responds) {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "Keys are unavailable; the page shows the state of the members: %s\n", cli.Visible(err.Error()))
	}
	url := "http://" + listener.Addr().String() + "/" + s.token + "/"
	if out.JSON {
		err = json.NewEncoder(out.W).Encode(map[string]string{"url": url})
	} else {
		_, err = fmt.Fprintf(out.W, "%s\nOpen this URL in a browser, and keep it secret. Ctrl-C stops the console.\n", url)
	}
	if err != nil {
		return err
	}
	web := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}
	context.AfterFunc(ctx, func() { web.Close() })
	err = web.Serve(listener)
	if ctx.Err() == nil {
		return err
	}
	return nil
}

// listen opens a loopback address. If the address is taken and is only the default, listen uses a free port.
func listen(address string, explicit bool) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !isLoopback(host) {
		return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("--listen must be a loopback address and a port, such as 127.0.0.1:2371 (set to %q): the console holds your credentials; to use it from another machine, forward the port with ssh -L", address))
	}
	if host == "localhost" { // a hosts file could map the name to any address
		host = "127.0.0.1"
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if platform.Is(err, syscall.EADDRINUSE) && !explicit {
		l, err = net.Listen("tcp", net.JoinHostPort(host, "0"))
	}
	if err != nil {
		return nil, cli.ExitWith(cli.ExitConfig, fmt.Errorf("%w; choose another address with --listen", err))
	}
	return l, nil
}
