package sim

import "testing"

// Each of these seeds has failed because of a coincidence that about one seed in ten thousand has. A change to the
// generator gives a seed another run, which must pass too.
func TestRareSeeds(t *testing.T) {
	for _, c := range []struct {
		name string
		seed uint64
	}{
		{"a delayed addition lists a removed member again", 644741930},
		{"every client waits at a muted member", 644744931},
		{"a stalled member dials 78 absent peers", 408821037},
		{"a successor on slow disks is deposed before it commits", 2601633545},
		{"a rejoin's new log becomes readable after a second request to rejoin", 2601634055},
		{"a snapshot of bad memory is loaded only at the second start", 2601634404},
		{"a full follower accepts a snapshot while its own is due", 2601636106},
		{"a scrub heals a disk that is too full for a start", 2601642089},
		{"the only relay across a firewall is down", 2601643353},
		{"a reverted disk completes a rejoin again", 2601645141},
		{"slow founders are damaged before their first election", 610010058},
		{"a disk is reverted to a copy that was taken while it was full", 6682071100},
		{"a large snapshot on a roomy volume needs many spares", 412921198},
		{"a full volume delays a forced start until the faults end", 718490196},
		{"an abandoned request enables authentication after the faults", 718491265},
		{"a removed member dials a sole member that has just started", 718491645},
		{"committed entries are applied only after a long write", 718492153},
		{"an operator promotes a rejoining member before it knows its new disk", 945702636},
		{"a member that may not rejoin loses a stamp, and its peers compact", 439650325},
		{"a wiped founder votes for itself, and another founder is replaced", 256321100},
		{"no client chooses a deaf sole voter", 717100816},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if r := Run(Options{Seed: c.seed}); r.Failure != nil {
				t.Errorf("seed %d: %v", c.seed, r.Failure)
			}
		})
	}
}

func TestRareSeedsWithFaultsBySite(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a read error leads back to an older snapshot of bad memory": 446,
		"a full disk hides the failed rename of a note":              901,
		"a full disk hides the failed removal of a note":             1970,
		"a full disk hides the failed removal of an earlier note":    38,
		"a founder's first batches are readable again":               1056,
		"a failed start skips batches that are readable again":       102386,
		"a start skips batches that are readable again":              103259,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if r := Run(Options{Seed: seed, Faults: []string{bySite}}); r.Failure != nil {
				t.Errorf("seed %d: %v", seed, r.Failure)
			}
		})
	}
}
