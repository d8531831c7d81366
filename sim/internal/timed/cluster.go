package timed

import (
	"fmt"
	"io"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/random"
	"github.com/holdfast-db/holdfast/sim/internal/schedule"
)

// Options describe the machines of a cluster.
type Options struct {
	Members         int
	Sync, RoundTrip time.Duration
	// Config has the members' settings, except for their identities, disks and clocks.
	Config replica.Config
	// Trace, if not nil, receives a line for each frame, finished job and response.
	Trace io.Writer
}

// Cluster is a set of members under one virtual clock. Its methods panic if a member fails.
type Cluster struct {
	Members []*Member
	Now     time.Duration

	options Options
	ahead   schedule.Queue[func()]
	seq     uint64
	// step collects the cost and the responses of the step that is running.
	step step
}

type step struct {
	cost      time.Duration
	responses []func()
	job       bool
}

// New starts the members, which have yet to elect a leader.
func New(o Options) *Cluster {
	c := &Cluster{options: o}
	cfg := o.Config
	cfg.Dir, cfg.Cluster = "data", 1
	cfg.Clock = func() int64 { return c.Now.Microseconds() }
	cfg.LogClock = func() int64 { return (c.Now + c.step.cost).Microseconds() }
	for id := range raft.NodeID(o.Members) {
		cfg.Initial.Members = append(cfg.Initial.Members, raft.Member{ID: id + 1, Voter: true, Address: fmt.Sprint("http://n", id+1)})
	}
	for _, row := range cfg.Initial.Members {
		fs := disk.NewMem()
		cfg.FS, cfg.Member, cfg.Rand = fs, row.ID, random.New(uint64(row.ID), "replica").Rand
		m := &Member{Slowness: 1, RoundTrip: o.RoundTrip, LinkKiB: peerKiB, c: c, id: row.ID, config: cfg, links: make([]pipe, o.Members)}
		m.arrivals = make([]time.Duration, o.Members)
		m.unsynced = map[string]int64{}
		fs.OnOp(func(op disk.Op, _ error) { c.step.cost += m.diskCost(op) })
		m.open()
		c.Members = append(c.Members, m)
		c.After(time.Duration(row.ID)*time.Millisecond, m.tick) // real clocks aren't in step
	}
	for _, m := range c.Members {
		m.Connect()
	}
	return c
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// After schedules a function.
func (c *Cluster) After(delay time.Duration, run func()) {
	c.seq++
	*c.ahead.Push(int64(c.Now+delay), c.seq) = run
}

// Await runs the cluster until done returns true, and reports whether that happened within the limit.
func (c *Cluster) Await(limit time.Duration, done func() bool) bool {
	for end := c.Now + limit; !done(); {
		if c.ahead.Next() > int64(end) {
			c.Now = end
			return false
		}
		c.Now = time.Duration(c.ahead.Next())
		(*c.ahead.Pop())()
	}
	return true
}

// Run runs the cluster for a time.
func (c *Cluster) Run(d time.Duration) { c.Await(d, func() bool { return false }) }

// perform runs work as one step, and schedules end for the end of the step. The step's responses reach their clients
// after that.
func (c *Cluster) perform(work, end func()) {
	c.step = step{}
	work()
	c.After(c.step.cost, end)
	if responses := c.step.responses; len(responses) > 0 {
		c.After(c.step.cost+clientRoundTrip, func() {
			for _, respond := range responses {
				respond()
			}
		})
	}
}
