package status

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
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
Each endpoint is checked separately. Without --live, the command also fails if ready
endpoints belong to different clusters or lineages.`

// NewHealthCommand returns the command health.
func NewHealthCommand() *cobra.Command {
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
		histories, err := probeAll(cmd.Context(), &f, config, path)
		if !live { // a restart wouldn't help
			err = errors.Join(err, checkOneCluster(f.Members(), histories))
		}
		return cli.ExitWith(cli.ExitUnavailable, err)
	})
	return cmd
}

// probeAll requests a probe from each endpoint. If there are several, it also returns the history of each endpoint that passes.
func probeAll(ctx context.Context, f *conn.Flags, secure *tls.Config, path string) ([]conn.History, error) {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	probe, endpoints := conn.NewProber(path, secure), f.Members()
	problems, histories := make([]error, len(endpoints)), make([]conn.History, len(endpoints))
	var work sync.WaitGroup
	for i, e := range endpoints {
		work.Go(func() {
			problems[i] = withRemedy(probe.Ask(ctx, e))
			if problems[i] == nil && len(endpoints) > 1 {
				histories[i] = conn.HistoryOf(f.FetchReport(ctx, secure, e))
			}
		})
	}
	work.Wait()
	return histories, f.ExplainTLS(errors.Join(problems...))
}

// checkOneCluster returns an error that lists the endpoints' known histories, if any two differ.
func checkOneCluster(endpoints []string, histories []conn.History) error {
	if !slices.ContainsFunc(histories, func(h conn.History) bool { return slices.ContainsFunc(histories, h.ForeignTo) }) {
		return nil
	}
	var list string
	for i, h := range histories {
		if h.Cluster != "" {
			list += fmt.Sprintf("\n  %s: %s", endpoints[i], cli.Visible(h.Describe()))
		}
	}
	return fmt.Errorf("the endpoints don't form one cluster, so they have different data; run holdfast status with the same endpoints%s", list)
}

// withRemedy adds the next step to the response of a member that is not ready.
func withRemedy(err error) error {
	var response *conn.UnhealthyError
	if !errors.As(err, &response) {
		return err
	}
	return fmt.Errorf("%w\n  → %s", err, cli.Indented(remedy(response.Reason()), 4))
}
