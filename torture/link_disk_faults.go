package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// The kinds of event that link and disk faults cause.
const (
	cutOff      = "cut off"     // a member from all others
	cutOneWay   = "cut one way" // a member receives from no other, or reaches no other
	cutPair     = "cut a link"  // between two members
	delayed     = "delay"
	slowDisk    = "slow disk"
	stalledDisk = "stalled disk"
)

// linkAndDiskFaults disturbs links and disks while the nemesis acts on processes, so that members die behind cut links,
// start on slow disks and elect a leader while messages are late.
type linkAndDiskFaults struct {
	*rig
	random *rand.Rand
	config Config
}

func (f *linkAndDiskFaults) actions() []func(context.Context) error {
	var out []func(context.Context) error
	if f.config.has(Cut) && len(f.cluster.Members) > 1 {
		out = append(out, f.cutOff, f.cutOneWay, f.cutPair)
	}
	if f.config.has(Delay) && len(f.cluster.Members) > 1 {
		out = append(out, f.delayLinks)
	}
	if f.config.has(SlowDisk) {
		out = append(out, f.slowDisks, f.stallDisk)
	}
	return out
}

// run acts until ctx ends, and leaves healthy links and disks behind.
func (f *linkAndDiskFaults) run(ctx context.Context) error {
	plan := f.actions()
	if len(plan) == 0 {
		return nil
	}
	f.random.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	for i := 0; ctx.Err() == nil; i++ {
		ctxtime.Sleep(ctx, f.between(100*time.Millisecond, 1500*time.Millisecond))
		if ctx.Err() != nil {
			return nil
		}
		act := plan[i%len(plan)]
		if i >= len(plan) {
			act = plan[f.random.IntN(len(plan))]
		}
		if err := act(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (f *linkAndDiskFaults) between(low, high time.Duration) time.Duration {
	return low + time.Duration(f.random.Int64N(int64(high-low)))
}

// victim returns the leader half of the time, otherwise any member.
func (f *linkAndDiskFaults) victim() int {
	any, wantLeader := f.random.IntN(len(f.cluster.Members)), f.random.IntN(2) == 0
	if i := f.observer.leader(); i >= 0 && wantLeader {
		return i
	}
	return any
}

// cutFor cuts directions for a while.
func (f *linkAndDiskFaults) cutFor(ctx context.Context, kind, detail string, members []int, ds ...direction) error {
	longest := 4 * time.Second
	if kind == cutPair { // members connect through a relay only after their read timeout
		longest = max(longest, f.config.Length/2)
	}
	length, sever := f.between(500*time.Millisecond, longest), f.random.IntN(3) == 0
	if sever {
		detail += ", connections reset"
	}
	defer f.journal.begin(kind, detail, f.names(members...)...)()
	f.network.SetCut(true, sever, ds...)
	ctxtime.Sleep(ctx, length)
	f.network.SetCut(false, false, ds...)
	return nil
}

func (f *linkAndDiskFaults) cutOff(ctx context.Context) error {
	v := f.victim()
	var ds []direction
	for _, other := range f.without(v) {
		ds = append(ds, direction{From: v, To: other}, direction{From: other, To: v})
	}
	// Connections whose member is unknown are cut, too; where the kernel can't tell members, those are all incoming
	// ones.
	ds = append(ds, direction{From: unknownMember, To: v}, direction{From: v, To: unknownMember})
	return f.cutFor(ctx, cutOff, "both directions", []int{v}, ds...)
}

func (f *linkAndDiskFaults) cutOneWay(ctx context.Context) error {
	v, incoming := f.victim(), f.random.IntN(2) == 0
	var ds []direction
	for _, other := range f.without(v) {
		if incoming {
			ds = append(ds, direction{From: other, To: v})
		} else {
			ds = append(ds, direction{From: v, To: other})
		}
	}
	detail := "inbound traffic cut"
	if !incoming {
		detail = "outbound traffic cut"
	}
	return f.cutFor(ctx, cutOneWay, detail, []int{v}, ds...)
}

// cutPair leaves both members connected to the rest: one of them may follow a leader that the other cannot reach.
func (f *linkAndDiskFaults) cutPair(ctx context.Context) error {
	a := f.victim()
	others := f.without(a)
	b := others[f.random.IntN(len(others))]
	return f.cutFor(ctx, cutPair, "both directions", []int{a, b}, direction{From: a, To: b}, direction{From: b, To: a})
}

// delayLinks delays some directions, each by its own time, so that a reply may take longer than its request.
func (f *linkAndDiskFaults) delayLinks(ctx context.Context) error {
	length, most := f.between(time.Second, 4*time.Second), f.between(5*time.Millisecond, 150*time.Millisecond)
	var ds []direction
	for _, from := range f.all() {
		for _, to := range f.without(from) {
			if f.random.IntN(2) == 0 {
				ds = append(ds, direction{From: from, To: to})
				f.network.SetDelay(f.between(0, most), direction{From: from, To: to})
			}
		}
	}
	defer f.journal.begin(delayed, fmt.Sprintf("%d directions, up to %v", len(ds), most.Round(time.Millisecond)), f.names(f.all()...)...)()
	ctxtime.Sleep(ctx, length)
	f.network.SetDelay(0, ds...)
	return nil
}

func (f *linkAndDiskFaults) slowDisks(ctx context.Context) error {
	victims := []int{f.victim()}
	if f.random.IntN(4) == 0 {
		victims = f.all()
	}
	most := f.between(2*time.Millisecond, 80*time.Millisecond)
	return f.setDisksFor(ctx, slowDisk, fmt.Sprintf("slow=%v", most.Round(time.Millisecond)), f.between(time.Second, 4*time.Second), victims...)
}

func (f *linkAndDiskFaults) stallDisk(ctx context.Context) error {
	return f.setDisksFor(ctx, stalledDisk, "stall", f.between(200*time.Millisecond, 3*time.Second), f.victim())
}

// setDisksFor gives disks a condition, in the words of their control file, for a while.
func (f *linkAndDiskFaults) setDisksFor(ctx context.Context, kind, words string, length time.Duration, victims ...int) error {
	defer f.journal.begin(kind, words, f.names(victims...)...)()
	for _, i := range victims {
		if err := f.disks.set(f.cluster.Members[i], byLinkAndDiskFaults, words); err != nil {
			return err
		}
	}
	ctxtime.Sleep(ctx, length)
	for _, i := range victims {
		if err := f.disks.set(f.cluster.Members[i], byLinkAndDiskFaults, ""); err != nil {
			return err
		}
	}
	return nil
}
