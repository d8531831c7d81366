package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const bytesWritten topic = "Bytes written (one member)"

// writing has no members: each measurement needs its own data size, and a member without history.
var writing = &stage{name: "one member for bytes written", programs: servers}

var writtenRows = []row{
	churnRow(38, bytesWritten, 64),
	churnRow(38, bytesWritten, 512),
	{39, bytesWritten, "one put per second over 64 MiB, between snapshots", writing, 1, []figure{{writtenPerHour, atMost(0.75)}}, withData(64, trickle)},
	churnRow(40, "", 1536),
}

func churnRow(number int, t topic, dataMiB int) row {
	figures := []figure{{amplification, below(2.5)}, {metric: peakDataDir}, {metric: worstRestart}}
	return row{number, t, fmt.Sprintf("puts of 4 KiB over %s MiB of cold data", grouped(dataMiB)), writing, 1, figures, withData(dataMiB, churn)}
}

// withData starts a member with the given amount of incompressible data, and measures it.
func withData(dataMiB int, run func(context.Context, *subject, *local.Cluster) (sample, error)) measure {
	return func(ctx context.Context, s *subject) (_ sample, err error) {
		dir, err := os.MkdirTemp(s.runner.dir, "written-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		args := []string{"--quota-backend-bytes=4294967296"}
		if s.program != "etcd" && s.runner.Divide > 1 {
			args = append(args, fmt.Sprint("--snapshot-wal-bytes=", s.scaled(256*mib, mib)))
		}
		if s.program == ours {
			args = append(args, s.runner.HoldfastFlags...)
		}
		keys := load.Keys{Count: s.scaled(dataMiB*256, hotKeys), ValueBytes: 4096}
		c, err := local.Start(ctx, proc.Options{Binary: s.runner.servers[s.program], Members: 1, Dir: dir, Args: args}, keys, 1)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, c.Close()) }()
		if _, err := c.Members[0].BytesWritten(); err != nil {
			return nil, fmt.Errorf("cannot count the bytes written on this system: %w", err)
		}
		if err := c.FillIncompressible(ctx); err != nil {
			return nil, err
		}
		return run(ctx, s, c)
	}
}

const hotKeys = 256

func churn(ctx context.Context, s *subject, c *local.Cluster) (sample, error) {
	cost, err := c.Storage(ctx, local.Churn{Rate: 10_000, Batch: 16, HotKeys: hotKeys, Cycles: 1, CycleBytes: int64(s.scaled(256*mib, mib))})
	return sample{amplification: cost.Amplification, peakDataDir: float64(cost.PeakDisk), worstRestart: float64(cost.Restart)}, err
}

// trickle sends one put of 100 bytes per second. The warm-up covers the early snapshot that follows the fill. The next
// snapshot is hours away, so the result lacks its share; BenchmarkLightLoad in member/replica includes that share.
func trickle(ctx context.Context, s *subject, c *local.Cluster) (sample, error) {
	small := c.Keys
	small.ValueBytes = 100
	var written [2]int64
	var took time.Duration
	for i, d := range []time.Duration{30 * time.Second, time.Minute} {
		began := time.Now()
		r := load.Run{Sender: c.Calls(small.Incompressible(1, 1)), Rate: 1, For: s.shortened(d), Patience: patience}
		o, err := r.Do(ctx)
		if err != nil {
			return nil, err
		}
		// The last put is followed by its share of the time, and of the background writes.
		ctxtime.Sleep(ctx, time.Duration(o.Sent)*time.Second-time.Since(began))
		if err := errors.Join(failures(o), ctx.Err()); err != nil {
			return nil, err
		}
		if written[i], err = c.Members[0].BytesWritten(); err != nil {
			return nil, err
		}
		took = time.Since(began)
	}
	return sample{writtenPerHour: float64(written[1]-written[0]) / took.Hours()}, nil
}
