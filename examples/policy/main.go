// Command policy is the holdfast program with one more batching policy, "paced", which starts at
// most one WAL write per period. See docs/lab/batching.md.
package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/cmd/holdfast/app"
	"github.com/holdfast-db/holdfast/server/batch"
)

// paced suits a disk with a limit on operations per second.
type paced struct {
	batch.Policy // supplies Propose
	period       time.Duration
}

func (p paced) Sync(e batch.Entries) batch.Decision {
	return batch.Decision{Wait: max(0, e.LastBegan+p.period-e.Now)}
}

// newPaced gets the text after "=" in --batch-policy paced=20ms.
func newPaced(arg string) (batch.Policy, error) {
	period, err := time.ParseDuration(cmp.Or(arg, "50ms"))
	if err != nil || period <= 0 || period > batch.WaitMax {
		return nil, fmt.Errorf("the period must be a duration above 0 and at most %v", batch.WaitMax)
	}
	return paced{batch.Default(), period}, nil
}

func main() {
	batch.Register("paced", newPaced)
	app.Main()
}
