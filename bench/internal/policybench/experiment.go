package policybench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/fsync"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/member/batching"
	"github.com/holdfast-db/holdfast/server/batch"
)

// Experiment measures each policy under each load.
type Experiment struct {
	Dir      string // for the members' files
	Members  int
	Policies []string // values of --batch-policy; the first is the baseline
	Loads    []Load
	// RTT is the round-trip time between members. SyncDelay is added to each sync.
	RTT, SyncDelay time.Duration
	// Disk, if not nil, replaces the real syncs and SyncDelay. Each member has its own disk.
	Disk *diskmodel.Profile
	// Method is the method of the real syncs.
	Method fsync.Choice
}

// Sync returns the typical duration of a sync under load, without the real disk's time.
func (e *Experiment) Sync() time.Duration {
	if e.Disk != nil {
		return e.Disk.Sustained()
	}
	return e.SyncDelay
}

// Settling returns the time that a policy gets to adapt to a closed loop.
func (e *Experiment) Settling() time.Duration { return max(100*time.Millisecond, 30*e.Sync()+5*e.RTT) }

// WarmUp returns how long a load runs before it is measured for slice. An open loop has no warm-up, because an
// overloaded policy would begin the measurement with a backlog.
func (e *Experiment) WarmUp(l Load, slice time.Duration) time.Duration {
	if l.Rate > 0 {
		return 0
	}
	return min(slice, e.Settling())
}

func (e *Experiment) diskParam() harness.Param {
	if e.Disk != nil {
		return harness.Param{Name: "disk", Value: "model"}
	}
	return harness.Param{Name: "sync-delay", Value: e.SyncDelay.String()}
}

// Load is an open loop if Rate is set, and otherwise a closed loop.
type Load struct {
	Rate      int           // commands per second
	Poisson   bool          // arrivals are random instead of evenly spaced
	Seed      uint64        // selects the random arrivals
	Proposers int           // each waits for its response before it sends again
	Stagger   time.Duration // between the starts of two proposers
	Think     time.Duration // the mean pause between a proposer's response and its next command
}

func (l Load) String() string {
	switch {
	case l.Poisson:
		return fmt.Sprintf("%d commands/s at random", l.Rate)
	case l.Rate > 0:
		return fmt.Sprintf("%d commands/s", l.Rate)
	case l.Think > 0:
		return fmt.Sprintf("%v with %v of think time", Load{Proposers: l.Proposers}, l.Think)
	case l.Proposers == 1:
		return "1 proposer"
	}
	return fmt.Sprintf("%d proposers", l.Proposers)
}

func (l Load) param() harness.Param {
	if l.Rate > 0 {
		return harness.Param{Name: "rate", Value: strconv.Itoa(l.Rate)}
	}
	return harness.Param{Name: "proposers", Value: strconv.Itoa(l.Proposers)}
}

// Space is the most disk space that a measurement takes: three WALs, until their first snapshots.
func Space() int64 { return 1 << 30 }

// Cases returns the policies under the first load, then under the second load, and so on.
func (e *Experiment) Cases() (cases []harness.Case, err error) {
	for _, l := range e.Loads {
		for _, name := range e.Policies {
			policy, err := batching.Parse(name)
			if err != nil {
				return nil, err
			}
			c := harness.Case{
				Params: []harness.Param{
					{Name: "policy", Value: name}, l.param(), {Name: "members", Value: strconv.Itoa(e.Members)},
					{Name: "rtt", Value: e.RTT.String()}, e.diskParam(),
				},
				Workers: l.Proposers, Records: 1, SyncsWAL: policy.Sync.Safe(),
				Measure: func(ctx context.Context, slice time.Duration, to *harness.Result) error {
					return e.measure(ctx, policy, l, slice, to)
				},
			}
			if l.Think > 0 {
				c.Params = append(c.Params, harness.Param{Name: "think", Value: l.Think.String()})
			}
			if !policy.Sync.Safe() {
				c.Note = "not durable: a power failure loses acknowledged commands (--unsafe-no-fsync)"
			}
			cases = append(cases, c)
		}
	}
	return cases, nil
}

// Indexes of a round's metrics.
const (
	syncsMetric = iota
	marksMetric
)

// measure runs one load on new members, and adds a round.
func (e *Experiment) measure(ctx context.Context, policy batching.Choice, l Load, slice time.Duration, to *harness.Result) (err error) {
	c, err := start(ctx, e, policy, l.Connections())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	c.useProfile(e.Disk)
	// One command brings the policy into its rhythm, and shows how long a response can take without a queue.
	began := time.Now()
	if err := c.commit(); err != nil {
		return ignoreStop(c, err)
	}
	run := l.Run(c, slice, requestTicks*tick)
	if l.Rate > 0 {
		run.Patience = batch.WaitMax + 4*time.Since(began)
	}
	c.useProfile(e.Disk) // drops the credits that accrued during that command
	if warmUp := e.WarmUp(l, slice); warmUp > 0 {
		if _, err := l.Run(c, warmUp, run.Patience).Do(c.ctx); err != nil {
			return err
		}
	}
	leader := c.members[0]
	syncs, marks := leader.syncs.Load(), leader.marks.Load()
	o, err := run.Do(c.ctx)
	if err != nil || c.ctx.Err() != nil {
		return err // close reports a failure of the members
	}
	perCommand := func(n uint64) float64 { return float64(n) / float64(max(o.Answered(), 1)) }
	to.AddRequests(o.Sent, o.Failed)
	to.AddRound(o.Latency, l.Throughput(o, slice),
		harness.Metric{Unit: "syncs/op", Value: perCommand(leader.syncs.Load() - syncs)},
		harness.Metric{Unit: "marks/op", Value: perCommand(leader.marks.Load() - marks)},
		harness.Metric{Unit: "unanswered", Value: float64(o.Failed)})
	return nil
}

// ignoreStop returns nil for an error that close will report.
func ignoreStop(c *cluster, err error) error {
	if c.ctx.Err() != nil {
		return nil
	}
	return err
}

// Run returns the load as a run that lasts for slice, and then waits up to patience for the responses.
func (l Load) Run(to load.Sender, slice, patience time.Duration) *load.Run {
	return &load.Run{Sender: to, Rate: float64(l.Rate), Poisson: l.Poisson, Seed: l.Seed, Clients: l.Proposers, Stagger: l.Stagger, Think: l.Think, For: slice, Patience: patience}
}

// Throughput is responses per second.
func (l Load) Throughput(o *load.Outcome, slice time.Duration) float64 {
	if l.Rate > 0 && !l.Poisson { // the slice can end just after an arrival, whose whole interval counts
		slice = max(slice, time.Duration(o.Sent)*time.Second/time.Duration(l.Rate))
	}
	return float64(o.Answered()) / l.Elapsed(slice, o.Took, time.Duration(o.Latency.Min())).Seconds()
}

// Elapsed is the time that counts for throughput, of a load that was sent for slice and took until its
// last response. The last response of an open loop comes one latency after the last request, even if
// the members keep up, so the lowest latency doesn't count.
func (l Load) Elapsed(slice, took, lowestLatency time.Duration) time.Duration {
	if l.Rate == 0 {
		return took
	}
	return max(slice, took-lowestLatency)
}
