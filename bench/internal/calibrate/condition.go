package calibrate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/policybench"
)

// Condition is a load, and delays that are long enough to dominate the CPU time.
type Condition struct {
	Name      string
	Sync, RTT time.Duration
	Load      policybench.Load
}

func (c Condition) String() string {
	text := fmt.Sprintf("%s: syncs of %v, round-trip time %v, %v", c.Name, c.Sync, c.RTT, c.Load)
	if c.Load.Stagger > 0 {
		text += fmt.Sprintf(" that start %v apart", c.Load.Stagger)
	}
	return text
}

// MarshalJSON uses the names of the command's flags.
func (c Condition) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{
		"name": c.Name, "sync_delay_ns": c.Sync, "rtt_ns": c.RTT,
		"proposers": c.Load.Proposers, "stagger_ns": c.Load.Stagger, "rate": c.Load.Rate,
	})
}

// Draw generates n conditions from a seed. A larger n keeps the first conditions. The three kinds
// take turns, and each has syncs of 5 to 30 ms:
//
//	disk      2 to 32 proposers
//	network   2 to 32 proposers, and a round-trip time of 10 to 100 ms
//	arrivals  random arrivals at 20 to 80% of the disk's syncs per second, and up to 100 ms
//
// Conditions alternate between 9 to 32 and 2 to 8 proposers, so that a short list has both.
func Draw(seed uint64, n int) (list []Condition) {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	milliseconds := func(low, high int) time.Duration { return time.Duration(between(low, high)) * time.Millisecond }
	for i := range n {
		c := Condition{Sync: milliseconds(5, 30)}
		proposers := between(9, 32)
		if i%2 == 1 {
			proposers = between(2, 8)
		}
		switch i % 3 {
		case 0:
			c.Name, c.Load.Proposers = "disk", proposers
		case 1:
			c.Name, c.Load.Proposers, c.RTT = "network", proposers, milliseconds(10, 100)
		case 2:
			c.Name, c.Load.Poisson, c.RTT = "arrivals", true, milliseconds(0, 100)
			c.Load.Rate = int(time.Second/c.Sync) * between(20, 80) / 100
		}
		if i >= 3 {
			c.Name += fmt.Sprintf("-%d", i/3+1)
		}
		list = append(list, c)
	}
	return list
}
