package backup

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/disk"
)

const followHelp = `

With --follow, the command runs until it is stopped, and keeps an archive in DIR: a base
snapshot, and then every committed change within a second. "holdfast restore DIR" restores any
revision or time, and "holdfast archive" inspects the archive. List all members in --endpoints.
The user needs the root role, and reading the archive equals root access to the cluster.
The follower retries while no member is reachable. It exits with 74 if it can't write to DIR,
and with 1 if every member refuses its user or doesn't support continuous backup.`

// followFlags are the flags of "backup --follow".
type followFlags struct {
	follow  bool
	metrics string
	options archive.Options
}

func (f *followFlags) bind(cmd *cobra.Command) {
	flags := cmd.Flags()
	f.options.BaseEvery = 24 * time.Hour
	flags.BoolVar(&f.follow, "follow", false, "keep running, and archive every change for point-in-time recovery")
	flags.Var((*archiveflag.Duration)(&f.options.KeepFor), "keep-for", "with --follow: keep every point of this period, such as 14d, and delete older files (default: keep everything)")
	flags.Var((*archiveflag.Duration)(&f.options.BaseEvery), "base-every", "with --follow: the longest time between two base snapshots")
	flags.StringVar(&f.metrics, "listen-metrics", "", "with --follow: serve /metrics on this `HOST:PORT`")
}

func (f *followFlags) check(cmd *cobra.Command) error {
	for _, name := range []string{"keep-for", "base-every", "listen-metrics"} {
		if !f.follow && cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s applies only to a continuous backup: add --follow", name)
		}
	}
	switch o := f.options; {
	case f.follow && cmd.Flags().Changed("keep"):
		return errors.New("--keep counts single backups: with --follow, use --keep-for")
	case o.BaseEvery < time.Second || o.KeepFor != 0 && o.KeepFor < time.Second:
		return errors.New("--base-every and --keep-for must be at least 1s")
	}
	return nil
}

func (f *followFlags) run(cmd *cobra.Command, client *conn.Flags, dir string, out *cli.Printer) error {
	config, err := client.Config(cli.CommandContext(cmd))
	if err != nil {
		return err
	}
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	f.options.FS, f.options.Dir, f.options.Report = disk.OS{}, dir, followerLog(cmd, out)
	follower, err := archive.NewFollower(f.options)
	if err != nil {
		return followExit(err)
	}
	defer follower.Close()
	if f.metrics != "" {
		listener, err := net.Listen("tcp", f.metrics)
		if err != nil {
			return cli.ExitWith(cli.ExitConfig, fmt.Errorf("--listen-metrics needs a free HOST:PORT of this machine: %w", err))
		}
		server := &http.Server{Handler: followerMetrics(follower), ReadHeaderTimeout: client.Timeout}
		defer server.Close()
		go server.Serve(listener)
	}
	return followExit(follower.Run(ctx, config.Endpoints, feedDialer(client, config)))
}

func followExit(err error) error {
	if errors.Is(err, archive.ErrWrite) {
		return cli.ExitWith(cli.ExitDisk, fmt.Errorf("%w; check the directory and its disk, and start the follower again", err))
	}
	return cli.ExitWith(cli.ExitNo, err)
}

// followerLog prints the follower's messages. Problems go to standard error, unless the output is JSON.
func followerLog(cmd *cobra.Command, out *cli.Printer) func(archive.Level, string) {
	var mu sync.Mutex
	return func(level archive.Level, message string) {
		mu.Lock()
		defer mu.Unlock()
		p, now := *out, archive.TimeOf(time.Now())
		if level == archive.Problem && !p.JSON {
			p.W = cmd.ErrOrStderr()
		}
		// A log that can't be written must not stop the backup.
		_ = p.Print(map[string]any{"time": now, "level": level, "message": message}, "%v %s: %s\n", now, level, cli.Visible(message))
	}
}

func followerMetrics(f *archive.Follower) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "holdfast_archive_lag_seconds", Help: "Time since the archive last had every acknowledged write."},
			func() float64 { return f.Lag().Seconds() }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "holdfast_archive_revision", Help: "Last revision that is durable in the archive."},
			func() float64 { return float64(f.Revision()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "holdfast_archive_last_break_timestamp_seconds", Help: "Time of the archive's last gap or change of history, or 0."},
			func() float64 { return float64(f.LastBreak()) / 1000 }),
	)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	return mux
}
