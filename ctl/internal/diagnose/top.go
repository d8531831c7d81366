package diagnose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

const topHelp = `Show the clients of all members, the busiest keys, and the latest slow and failed requests.
At a terminal, the view is refreshed until q or Ctrl-C. With --once, with -o json or in a pipe,
the command observes one interval and exits.

A row is a client: a host, a user and a library, with all its connections, including those
that have closed. Clients with a large share of any column come first. "~" marks estimates.

The command needs no quorum, and needs the root role if authentication is enabled. It shows
keys, but never values. docs/diagnosis.md explains the columns.`

func newTop() *cobra.Command {
	var f conn.ClientFlags
	var q diagnosis.TopRequest
	var once bool
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest clients and keys, and the latest slow requests",
		Long:  topHelp,
		Example: `  holdfast top
  holdfast top --by user --sort watchers --once
  holdfast top --totals -o json`,
		Args: cobra.NoArgs,
	}
	f.Bind(cmd)
	cmd.Flags().DurationVar(&q.Interval, "interval", 2*time.Second, "time over which rates are measured")
	cmd.Flags().StringVar(&q.By, "by", "client", "one row for each client, connection, user or host")
	cmd.Flags().StringVar(&q.Sort, "sort", "", "sort by requests, errors, in, out, work, wait, connections, watchers, lag, leases or renewals")
	cmd.Flags().BoolVar(&q.Totals, "totals", false, "show clients' totals since the members started, instead of rates")
	cmd.Flags().IntVar(&q.Limit, "limit", 10, "rows of each table")
	cmd.Flags().BoolVar(&once, "once", false, "observe one interval and exit")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		out, cluster, err := prepare(cmd, &f, q.Validate())
		if err != nil {
			return err
		}
		if screen, ok := out.W.(*os.File); ok && term.IsTerminal(int(screen.Fd())) && !once && !out.JSON {
			ctx, stop := untilQuit(cli.CommandContext(cmd))
			defer stop()
			return refresh(ctx, screen, cluster, &q)
		}
		activity, err := cluster.Top(cli.CommandContext(cmd), &q)
		if err != nil {
			return err
		}
		return out.Print(activity, "%s", topText(activity, &q, 0))
	})
	return cmd
}

// prepare checks the flags. invalid is the error of the command's own flags.
func prepare(cmd *cobra.Command, f *conn.ClientFlags, invalid error) (*cli.Printer, Cluster, error) {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err = errors.Join(err, cli.ExitWith(cli.ExitUsage, invalid)); err != nil {
		return nil, Cluster{}, err
	}
	config, err := f.Config(cli.CommandContext(cmd))
	return out, Cluster{&f.Flags, config}, err
}

// untilQuit returns a context that the key q or a signal cancels. stop returns once the terminal is restored.
func untilQuit(parent context.Context) (_ context.Context, stop func()) {
	signaled, unsubscribe := signal.NotifyContext(parent, append(cli.EndSignals(), syscall.SIGQUIT)...)
	ctx, cancel := context.WithCancel(signaled)
	restored := make(chan struct{})
	go func() {
		defer close(restored)
		platform.AwaitKey(ctx, "q")
		cancel()
	}()
	return ctx, func() {
		cancel()
		<-restored
		unsubscribe()
	}
}

// refresh redraws the view until ctx ends. Once a member has reported, an outage is shown and doesn't end the view.
func refresh(ctx context.Context, screen *os.File, cluster Cluster, q *diagnosis.TopRequest) error {
	fmt.Fprintf(screen, "observing for %v\n", q.Interval)
	for first := true; ; first = false {
		next := time.After(q.Interval)
		activity, err := cluster.Top(ctx, q)
		var page string
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			width, height, _ := term.GetSize(int(screen.Fd())) // 0 if unknown
			page = fitted(activity, *q, width, height)
		case first || refused(err):
			return err
		default:
			page = err.Error() + "\n"
		}
		if _, err := fmt.Fprintf(screen, "\x1b[H\x1b[2J%s  %s", time.Now().Format(time.TimeOnly), page); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-next:
		}
	}
}

// fitted shortens the tables until the view fits a screen, on which long lines wrap.
func fitted(a *Activity, q diagnosis.TopRequest, width, height int) string {
	for q.Limit = min(q.Limit, cmp.Or(height, q.Limit)); ; q.Limit-- {
		page, rows := topText(a, &q, width), 0
		for line := range strings.Lines(page) {
			rows += 1 + max(utf8.RuneCountInString(line)-2, 0)/max(width, 1)
		}
		if rows < height || height == 0 || q.Limit == 1 {
			return page
		}
	}
}
