package operator

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
)

var (
	depth = flag.Int("depth", 2, "length of the enumerated sequences from the start state fresh; one less from the others")
	seeds = flag.Uint64("seeds", 40, "number of random sequences")
)

func mustParse(t *testing.T, text string) Sequence {
	t.Helper()
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustPass(t *testing.T, r *Runner, s Sequence) Result {
	t.Helper()
	result := r.Run(s)
	if result.Failure != nil {
		t.Fatalf("%v\nholdfast sim operators '%v'", result.Failure, s)
	}
	return result
}

// TestNamed tries each sequence with several timings, unless the sequence names a seed. Only the listed sequences
// may meet a limit.
func TestNamed(t *testing.T) {
	t.Parallel()
	limits := map[string]Limits{
		"twin": {Refounded: true}, "twin-unattended": {Refounded: true}, "founder-emptied-alone": {Refounded: true}, "removed-stranger": {Refounded: true},
		"old-leader-long": {Forked: true}, "old-leader-compacted": {Forked: true}, "old-leader-same-term": {Forked: true},
		"stranger":             {Refounded: true},
		"conflict-cannot-dial": {Forked: true}, "reported-before-joining": {Refounded: true}, "reporter-wiped": {Refounded: true},
		"reported-before-lineage":    {Refounded: true},
		"sole-voter-beside-two":      {Refounded: true},
		"wiped-before-first-leader":  {Refounded: true},
		"best-disk-rejected-alone":   {Refounded: true},
		"snapshots-of-other-lineage": {Refounded: true}, "witness-partly-reverted": {Forked: true},
		"superseded-during-catch-up": {Refounded: true}, "witness-of-deposed-leader": {Forked: true}, "witness-of-waiting-member": {Forked: true},
		"copy-over-other-lineage": {Refounded: true}, "superblock-of-other-lineage": {Refounded: true}, "wal-of-other-lineage": {Refounded: true},
		"sole-voter-beside-recovered-disk": {Refounded: true}, "repair-from-other-lineage": {Refounded: true},
		"repair-over-other-lineage": {Refounded: true, Forked: true}, "snapshots-before-lineage": {Refounded: true},
		"repair-over-fork": {Forked: true}, "segment-beside-its-spare": {Forked: true},
		"copy-over-fork": {Forked: true}, "repair-from-fork": {Forked: true},
	}
	var r Runner
	for _, n := range named {
		t.Run(n.name, func(t *testing.T) {
			s := mustParse(t, n.name)
			for last := cmp.Or(s.seed, 3); s.seed <= last; s.seed++ {
				if got := mustPass(t, &r, s).Limits; got != limits[n.name] {
					t.Errorf("%v: limits %+v, want %+v", s, got, limits[n.name])
				}
			}
		})
	}
}

// Member 1 leads. The two members that start first either form a quorum, or notice the revert and wait. In both cases,
// a recovery from the newest copy must work.
func TestAllDisksRevertedInEveryOrder(t *testing.T) {
	t.Parallel()
	var r Runner
	for _, order := range [][]any{{1, 2, 3}, {2, 1, 3}, {2, 3, 1}} {
		copies := fmt.Sprintf("copy %d; copy %d; copy %d", order...)
		recovery := fmt.Sprintf("stop all; recover %[3]d; set-aside %[1]d,%[2]d; start all; serves all", order...)
		for _, n := range [][]any{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
			starts := fmt.Sprintf("start %d; start %d; start %d; ", n...)
			mustPass(t, &r, mustParse(t, "fresh: "+copies+"; kill all; revert all; "+starts+recovery))
		}
	}
}

func TestEnumerated(t *testing.T) {
	t.Parallel()
	var r Runner
	for s := range Enumerate(3, *depth) {
		if s.start == fresh || len(s.steps) < *depth {
			mustPass(t, &r, s)
		}
	}
}

// Each named sequence must also pass if the peer ports are closed. A sequence with a seed expects one timing, which the setting changes.
func TestNamedWithAuth(t *testing.T) {
	t.Parallel()
	var r Runner
	for _, n := range named {
		if s := mustParse(t, n.name); s.seed == 0 {
			t.Run(n.name, func(t *testing.T) { mustPass(t, &r, s.WithAuth()) })
		}
	}
}

func TestClosedPorts(t *testing.T) {
	t.Parallel()
	var r Runner
	for name, text := range map[string]string{
		"removals down to one member":                         "fresh auth: closed all; remove 3; closed 1,2; remove 2; closed 1; restart 1; closed 1",
		"restart without a peer":                              "fresh auth: stop all; start 1,2; closed 1,2",
		"lost keys":                                           "fresh auth: lose-keys all; closed all",
		"lost keys, and a peer is down":                       "fresh auth: stop 3; lose-keys 2; closed 1,2; start 3; closed all",
		"lost keys and a damaged WAL":                         "fresh auth: stop 2,3; damage-entry 2; lose-keys 2; start 2; complete 1,2",
		"one peer dials the new key":                          "fresh auth no-relay: block 1>3; lose-keys 3; stop 2; closed 1,3",
		"wipe while a peer is down":                           "fresh auth members=5: stop 5; wipe 2; closed 1,2,3,4",
		"keys of another cluster on an empty disk":            "grown seed=465 auth tiny: recover 2; set-aside 1,2; swap 1,2",
		"a wiped founder beside swapped disks":                "grown auth: swap 2,3; wipe 1; closed 1; swap 2,3; closed all",
		"a forced member returns":                             "fresh auth: stop all; force 1; start 2,3; refuses 1; set-aside 1; start 1; complete all; closed all",
		"a forced member returns after a killed set-aside":    "fresh auth: stop all; force 1; start 2,3; refuses 1; set-aside-killed 1; start 1; complete all; closed all",
		"a forced member returns after it has had a new peer": "fresh auth: stop all; force 1; add 4; stop 1,4; start 2,3; set-aside 1; start 1; closed 1,2,3",
		"restore":                  "fresh auth: restore all; closed all",
		"restore of a majority":    "fresh auth: stop all; restore 1,2; start 1,2; closed 1,2",
		"restore in a ring":        "fresh auth no-relay: block 1>2,2>3,3>1; restore all; closed all",
		"lost keys in a ring":      "fresh auth no-relay: block 1>2,2>3,3>1; stop all; lose-keys all; start all; closed all",
		"an absent founder":        "late auth: closed 1,2; start 3; closed all",
		"recover":                  "fresh auth: stop all; recover 1; start 1; closed 1; set-aside 2,3; start all; closed all",
		"a move without an update": "fresh auth: move 3; closed all",
		"an unlisted leader":       "fresh auth: stop 3; add 4; add 5; remove 1; remove 2; start 3; closed 3,4,5",
	} {
		t.Run(name, func(t *testing.T) { mustPass(t, &r, mustParse(t, text)) })
	}
}

func TestRandom(t *testing.T) {
	t.Parallel()
	var r Runner
	for seed := range *seeds {
		mustPass(t, &r, Random(0, seed+1))
	}
}

func TestRandomWithWALDirectoryAndCanceledStarts(t *testing.T) {
	t.Parallel()
	var r Runner
	vary := strings.NewReplacer(":", " wal-dir:", "stop", "terminate")
	for seed := range *seeds / 2 {
		mustPass(t, &r, mustParse(t, vary.Replace(Random(0, seed+1).String())))
	}
}

func TestRandomReverts(t *testing.T) {
	t.Parallel()
	var r Runner
	for seed := range 3 * *seeds {
		mustPass(t, &r, RandomReverts(0, seed+1))
	}
}

func TestPrintedSequenceReplaysTheRun(t *testing.T) {
	trace := func(s Sequence) string {
		var out strings.Builder
		(&Runner{Trace: &out}).Run(s)
		return out.String()
	}
	for seed := range uint64(5) {
		s := Random(0, seed)
		if first := trace(s); first == "" || first != trace(mustParse(t, s.String())) {
			t.Errorf("%v: the traces differ", s)
		}
	}
}

func TestEnumerateDropsOnlyEquivalentSequences(t *testing.T) {
	var texts []string
	for s := range Enumerate(3, 3) {
		texts = append(texts, s.String())
	}
	for text, want := range map[string]bool{
		"fresh: wipe 2": true, "fresh: wipe 3": false, "grown: wipe 3": true, "fresh: stop 2; wipe 3": true,
		"fresh: swap 1,2": true, "fresh: swap 1,3": false, "fresh: swap 2,3": true,
		"fresh: start 1": false, "fresh: remount 1": false, "fresh: add 2": false, "fresh: remove 2; add 2": true,
		"fresh: copy 1; write; revert 1": true, "fresh: copy 1; write; revert 2": false,
		"fresh: stop all; wipe 1; revert 2": true, "fresh: stop all; revert 2; wipe 1": false,
		"fresh: stop all; wipe 2; revert 3": true, "fresh: stop all; revert 1; wipe 1": false,
	} {
		if slices.Contains(texts, text) != want {
			t.Errorf("%q enumerated: %v, want %v", text, !want, want)
		}
	}
}

func TestWriteMakesAnAbsentMemberNeedASnapshot(t *testing.T) {
	var out strings.Builder
	mustPass(t, &Runner{Trace: &out}, mustParse(t, "fresh: stop 3; write"))
	if !strings.Contains(out.String(), "n3 receives snapshot") {
		t.Error("member 3 caught up from the log")
	}
}

func TestShrinkKeepsTheFailure(t *testing.T) {
	var r Runner
	s := mustParse(t, "fresh: put; stop 3 +5ms; restart 1; serves 3")
	if got, f := r.Shrink(s, r.Run(s).Failure); got.String() != "fresh: stop 3; serves 3" || f.Check != unexpected.name {
		t.Errorf("shrunk to %v, which fails with %v", got, f)
	}
}

func TestParseRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"twins": "choose from twin", ": stop 1": "no start state", "fresh members=4:": "unknown setting",
		"fresh: halt 1": "unknown action", "fresh: stop": "at least one", "fresh: stop 6": "from 1 to 5", "fresh: stop 0": "from 1 to 5",
		"fresh: swap 1,1": "name two", "fresh: force all": "name one", "fresh: heal 1": "name none",
		"fresh: put +1": "invalid pause", "fresh: put +-1s": "invalid pause", "fresh: put +9h": "invalid pause",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) = %v, want an error with %q", text, err, want)
		}
	}
}

// Each founder makes one of the mistakes, or none. The founders start together, or the last one first.
func TestFoundersFollowAdvice(t *testing.T) {
	t.Parallel()
	var r Runner
	mistakes := []string{"", "mistype-list %d +0s; ", "mistype-token %d +0s; ", "set-existing %d +0s; "}
	for combination := 1; combination < 4*4*4; combination++ {
		steps := ""
		for n, rest := 1, combination; n <= 3; n, rest = n+1, rest/4 {
			steps += strings.Replace(mistakes[rest%4], "%d", fmt.Sprint(n), 1)
		}
		for _, starts := range []string{"start all; ", "start 3; start 2; start 1; "} {
			mustPass(t, &r, mustParse(t, "empty: "+steps+starts+"follow-advice; complete all"))
		}
	}
	for _, mistake := range mistakes[1:] {
		for _, head := range []string{"empty members=5: ", "empty wal-dir: ", "empty: expect-majority all +0s; "} {
			mustPass(t, &r, mustParse(t, head+fmt.Sprintf(mistake, 3)+"start all; follow-advice; complete all"))
		}
	}
}
