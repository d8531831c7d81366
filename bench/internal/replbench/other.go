package replbench

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
)

// Other describes another program's replication.
type Other struct {
	Name string
	// Start makes members with empty disks below dir, linked over loopback TCP, and waits for a leader.
	Start func(dir string, members int) (Cluster, error)
}

// Cluster is a running cluster of another program.
type Cluster interface {
	// Propose returns when the leader has applied the command. Many goroutines call it at the same time.
	Propose(command []byte) error
	Close() error
}

// Compared returns the settings in which other programs are compared with Holdfast. In each setting, all waiting
// commands share one sync.
func Compared() (list []setting) {
	for _, n := range proposerCounts[:3] {
		s := usual
		s.proposers = n
		list = append(list, s)
	}
	return list
}

// Others returns the cases of another program, which keeps its own choices for all other settings.
func (d *Disk) Others(o Other) (cases []harness.Case) {
	for _, s := range Compared() {
		cases = append(cases, harness.Case{
			Params: s.params(o.Name), Workers: s.proposers, Records: 1,
			Measure: func(ctx context.Context, slice time.Duration, to *harness.Result) (err error) {
				defer addProcessors(s.members)()
				c, err := o.Start(filepath.Join(d.dir, "others"), s.members)
				if err != nil {
					return err
				}
				defer func() { err = errors.Join(err, c.Close()) }()
				var failed error
				propose := func(p *proposal) bool {
					err := c.Propose(p.data)
					if err != nil {
						failed = err
					}
					return err == nil
				}
				newLoad(s.proposers, propose).measure(ctx, slice, nil, to)
				return errors.Join(failed, ctx.Err())
			},
		})
	}
	return cases
}

// Ratio compares Holdfast with another program.
type Ratio struct {
	Raft      string  `json:"raft"`
	Proposers int     `json:"proposers"`
	PerSecond float64 `json:"per_second"` // ours, divided by the other's; as the next one
	CPU       float64 `json:"cpu"`
}

// compare sets Holdfast beside each of the others.
func (v *Verdict) compare(results []harness.Result) {
	for i := range results {
		r := &results[i]
		name := r.Case.Params[0].Value
		if name == ours || len(r.Rounds) == 0 {
			continue
		}
		s := usual
		s.proposers = r.Case.Workers
		if own := find(results, ours, s); own != nil {
			ratio := Ratio{name, s.proposers, own.PerSecond() / r.PerSecond(), own.Metrics()[1].Value / r.Metrics()[1].Value}
			v.Ratios = append(v.Ratios, ratio)
			v.Say("Proposers: %d. %s commits %.0f commands per second; Holdfast: %s; %s.",
				s.proposers, name, r.PerSecond(), v.Compare(own, r).Throughput.Of("throughput"), harness.CompareMetric(own, r, 1).Of("CPU time per command"))
		}
	}
}
