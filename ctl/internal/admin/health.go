package admin

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const healthHelp = `Check whether members are ready to serve clients. The exit code is 0 if all endpoints
are ready, and 69 otherwise; each failure is printed with its cause and the next step.
The command requests /readyz or /livez over HTTP, from client URLs or
--listen-metrics-urls, so it also works as a health check in containers without curl.

A member that is starting or has lost quorum is not ready, but a restart would not help.
Use --live to decide whether to restart a member.

A member is ready once it serves clients and its vote counts. The probe needs no login.
As in etcd, a NOSPACE alarm doesn't fail the probe, because reads and deletes still work.
Each endpoint is checked separately; "holdfast status" compares the endpoints.`

func newHealth() *cobra.Command {
	var (
		f    conn.Flags
		live bool
	)
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether members are ready, for scripts and probes",
		Long:  healthHelp,
		Example: `  holdfast health
  holdfast health --live --endpoints http://127.0.0.1:2381`,
		Args: cobra.NoArgs,
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&live, "live", false, "check liveness only, regardless of quorum")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		config, err := f.TLS.Config()
		if err = errors.Join(f.Misread, err); err != nil {
			return cli.ExitWith(cli.ExitConfig, err)
		}
		if err := f.Discover(cmd.Context()); err != nil {
			return err
		}
		path := "/readyz"
		if live {
			path = "/livez"
		}
		probe := conn.NewProber(path, config)
		ctx, cancel := context.WithTimeout(cmd.Context(), f.Timeout)
		defer cancel()
		problems := make([]error, len(f.Members()))
		var work sync.WaitGroup
		for i, e := range f.Members() {
			work.Go(func() { problems[i] = withRemedy(probe.Ask(ctx, e)) })
		}
		work.Wait()
		return cli.ExitWith(cli.ExitUnavailable, errors.Join(problems...))
	})
	return cmd
}

// withRemedy adds the next step to the response of a member that is not ready.
func withRemedy(err error) error {
	var response *conn.UnhealthyError
	if !errors.As(err, &response) {
		return err
	}
	return fmt.Errorf("%w\n  → %s", err, cli.Indented(remedy(response.Reason()), 4))
}
