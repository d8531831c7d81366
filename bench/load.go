package bench

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func newBenchLoad() *cobra.Command {
	b := &benchLocal{}
	settle := 10 * time.Second
	cmd := &cobra.Command{
		Use:   "load NUMBER",
		Short: "Measure memory, disk space and restart time for a number of keys",
		Long: `Write NUMBER keys of 32 bytes, each with a separate put. Then measure the member's resident
and peak memory, the size of its data directory, and the time from process start to the
first linearizable read, after a clean stop and after SIGKILL.
` + benchLocalHelp,
		Example: `  holdfast bench load 1000000
  holdfast bench load 1000000 --binary /usr/local/bin/etcd`,
		Args: cli.ExactArgs(1),
	}
	b.bind(cmd, 1, 1, 1)
	cmd.Flags().DurationVar(&settle, "settle", settle, "pause before memory usage is read")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		n, err := strconv.Atoi(args[0])
		if err != nil {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("invalid number of keys %q", args[0]))
		}
		b.keys.Count = n
		if b.nodes != 1 || b.rounds != 1 {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--nodes and --rounds must be 1: this command measures one member once"))
		}
		return b.measure(cmd, "Load", "put", func(ctx context.Context, c *local.Cluster, status *cli.StatusLine) ([]harness.Result, error) {
			return b.costs(ctx, c, status, settle)
		})
	})
	return cmd
}

// fillers are clients that write the keys.
const fillers = 500

// costs fills the member and restarts it twice.
func (b *benchLocal) costs(ctx context.Context, c *local.Cluster, status *cli.StatusLine, settle time.Duration) ([]harness.Result, error) {
	result := harness.NewResult(&harness.Case{Params: []harness.Param{b.serverParam(), {Name: "keys", Value: strconv.Itoa(b.keys.Count)}}, Records: 1})
	status.Show(fmt.Sprintf("writing %d keys", b.keys.Count), false)
	fill := load.Run{Sender: c.Calls(c.Keys.Fill()), Clients: fillers, Requests: int64(b.keys.Count), For: 24 * time.Hour, Patience: time.Minute}
	o, err := fill.Do(ctx)
	switch {
	case err != nil:
		return nil, err
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case o.Failed > 0:
		return nil, fmt.Errorf("not all keys were written: %s", errorTexts(o.Errors))
	}
	metrics, err := weigh(ctx, c, status, settle)
	result.AddRound(o.Latency, o.PerSecond(), metrics...)
	return []harness.Result{result}, err
}

// weigh measures the resources that the loaded cluster uses, and the cost of a restart.
func weigh(ctx context.Context, c *local.Cluster, status *cli.StatusLine, settle time.Duration) (metrics []harness.Metric, err error) {
	add := func(unit string, value float64) { metrics = append(metrics, harness.Metric{Unit: unit, Value: value}) }
	memory := func(suffix string) error {
		status.Show("waiting for memory usage to settle", false)
		select {
		case <-time.After(settle):
		case <-ctx.Done():
			return ctx.Err()
		}
		u, err := c.Memory()
		add("resident-MiB"+suffix, float64(u.RSSBytes)/(1<<20))
		if u.RSSPeak > 0 {
			add("peak-MiB"+suffix, float64(u.RSSPeak)/(1<<20))
		}
		return err
	}
	if err := memory(""); err != nil {
		return metrics, err
	}
	size, err := c.Disk()
	if err != nil {
		return metrics, err
	}
	add("disk-MiB", float64(size)/(1<<20))
	for _, kill := range []bool{false, true} {
		status.Show("restarting", false)
		took, err := c.Restart(ctx, kill)
		if err != nil {
			return metrics, err
		}
		unit := "start-ms"
		if kill {
			unit = "start-after-kill-ms"
		}
		add(unit, float64(took)/float64(time.Millisecond))
	}
	return metrics, memory("-restarted")
}
