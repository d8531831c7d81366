package backup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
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
and with 1 if every member refuses its user or doesn't support continuous backup.
After a stop signal, it fetches the writes up to the signal, for at most 8 seconds. Unless a
member confirms that the archive has them all, it says which may be missing, and exits with 1.`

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
	report, flush := followerLog(cmd, out)
	defer flush()
	f.options.FS, f.options.Dir, f.options.Report = disk.OS{}, dir, report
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
		server := &http.Server{Handler: followerMetrics(follower, f.options.KeepFor), ReadHeaderTimeout: client.Timeout}
		defer server.Close()
		go server.Serve(listener)
	}
	if id := follower.Cluster(); id != 0 {
		client.Pin.Former = strconv.FormatUint(id, 16)
	}
	client.Pin.Report = func(message string) { report(archive.Problem, message) }
	endpoints := slices.Concat(config.Endpoints, client.Undecided())
	return followExit(follower.Run(ctx, endpoints, feedDialer(ctx, client, config)))
}

func followExit(err error) error {
	if errors.Is(err, archive.ErrWrite) {
		return cli.ExitWith(cli.ExitDisk, fmt.Errorf("%w; check the directory and its disk, and start the follower again", err))
	}
	return cli.ExitWith(cli.ExitNo, err)
}

// followerLog prints the follower's messages. Problems go to standard error, unless the output is JSON.
// An output that is closed or blocked must not stop the backup, so messages are dropped instead.
func followerLog(cmd *cobra.Command, out *cli.Printer) (report func(archive.Level, string), flush func()) {
	cli.SurviveClosedOutput()
	dropped := func(n int) { report(archive.Problem, cli.Plural(n, "message")+" could not be written in time") }
	stdout, stderr := logpipe.New(out.W, dropped), logpipe.New(cmd.ErrOrStderr(), dropped)
	report = func(level archive.Level, message string) {
		p, now := cli.Printer{W: stdout, JSON: out.JSON}, archive.TimeOf(time.Now())
		if level == archive.Problem && !p.JSON {
			p.W = stderr
		}
		message = cli.Visible(message)
		_ = p.Print(map[string]any{"time": now, "level": level, "message": message}, "%v %s: %s\n", now, level, message) // a logpipe doesn't fail
	}
	return report, func() { stdout.Flush(); stderr.Flush() }
}

func followerMetrics(f *archive.Follower, keepFor time.Duration) http.Handler {
	registry := prometheus.NewRegistry()
	gauge := func(name, help string, value func() float64) {
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	gauge("holdfast_archive_lag_seconds", "Time since the archive last had every acknowledged write.",
		func() float64 { return f.Lag().Seconds() })
	gauge("holdfast_archive_revision", "Last revision that is durable in the archive.",
		func() float64 { return float64(f.Revision()) })
	gauge("holdfast_archive_last_break_timestamp_seconds", "Time of the archive's last gap or change of history, or 0.",
		func() float64 { return float64(f.LastBreak()) / 1000 })
	gauge("holdfast_archive_oldest_restorable_timestamp_seconds", "Oldest time that the archive can restore, or NaN.",
		func() float64 { return cmp.Or(float64(f.Oldest())/1000, math.NaN()) })
	gauge("holdfast_archive_retention_seconds", "The value of --keep-for, or +Inf.",
		func() float64 { return cmp.Or(keepFor.Seconds(), math.Inf(1)) })
	gauge("holdfast_archive_damaged_files", "Missing or truncated files at the last check.",
		func() float64 { return float64(f.DamagedFiles()) })
	gauge("holdfast_archive_base_failed", "1 if the last base didn't fit, and otherwise 0.", func() float64 {
		if f.BaseFailed() {
			return 1
		}
		return 0
	})
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	return mux
}
