package replica

import (
	"fmt"
	"math"
	"testing"
)

// A user who follows the error's advice must get a member that starts.
func TestErrorNamesTheLargestPendingMax(t *testing.T) {
	m := newCluster(t, 1, nil).node(1)
	m.crash()
	open := func(pendingMax int) error {
		cfg := m.config()
		cfg.PendingMax = pendingMax
		r, err := Open(cfg)
		if err != nil {
			return err
		}
		return r.Close()
	}
	var limit int
	refusal := open(math.MaxInt32)
	if _, err := fmt.Sscanf(fmt.Sprint(refusal), "replica: PendingMax must be at most %d", &limit); err != nil {
		t.Fatalf("Open returned %v, which names no limit", refusal)
	}
	if err := open(limit); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if open(limit+1) == nil {
		t.Errorf("Open accepts more than the limit of %d", limit)
	}
}
