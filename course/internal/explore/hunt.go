//go:build !js

package explore

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// In a bug hunt, the simulator is built with a mutant, and runs seeds until a check fails. The student studies that run,
// and chooses the bug among four suspects. The run's request determines the suspects and the hint (hint.go), so the
// page's address restores the whole hunt.

// quarry is a mutant that the simulator finds soon, according to the results of sim/mutants.
type quarry struct {
	Bug     string `json:"mutant"`
	Name    string `json:"name"`
	Check   string `json:"killed_by"`
	Verdict string `json:"verdict"`
	Seeds   int    `json:"seeds"`
	Faults  string `json:"faults"`
}

const (
	// soon is the most seeds that a quarry needed in the recorded results. A hunt tries twice as many.
	soon = 12
	// taughtMembersMax limits a default hunt's picture to the size of the lessons' clusters.
	taughtMembersMax = 5
)

const crashesAndPartitions = "power,kill-leader,partition,isolate-leader"

// taughtBugs has the mutants that break a rule which a lesson explains, each with the faults of its default hunt. With all
// faults, a run would replace its members many times, and have faults that no lesson shows.
var taughtBugs = map[string]string{
	"1b":  crashesAndPartitions,           // election
	"8b":  crashesAndPartitions,           // election
	"19":  crashesAndPartitions,           // election
	"9a":  "slow-disk,power",              // one-put
	"10a": crashesAndPartitions,           // one-put
	"6":   crashesAndPartitions,           // figure-8
	"21":  "paused-leader,isolate-leader", // stale-read
	"23":  crashesAndPartitions,           // stale-read
	"17":  "bridge,one-way",               // bridge
	"35b": crashesAndPartitions,           // wal-batch
	"37":  "sync-error,power",             // fsyncgate
}

func (q quarry) untaught() bool { return taughtBugs[q.Bug] == "" }

// guarantee is the ID of the check that finds the mutant, such as R7.
func (q quarry) guarantee() string {
	id, _, _ := strings.Cut(q.Check, " ")
	return id
}

// quarries reads the results of sim/mutants.
func (b *bugs) quarries() (list []quarry, err error) {
	text, err := fs.ReadFile(b.sources.Files, "sim/mutants/results.ndjson")
	if err != nil {
		return nil, err
	}
	for lines := bufio.NewScanner(bytes.NewReader(text)); lines.Scan(); {
		q := quarry{}
		if err := json.Unmarshal(lines.Bytes(), &q); err != nil {
			return nil, err
		}
		if q.Check != "" && q.Verdict != "test" && q.Seeds > 0 && q.Seeds <= soon && bugName().MatchString(q.Bug) {
			list = append(list, q)
		}
	}
	return list, nil
}

// hunt is one search for a failing run.
type hunt struct {
	*bugs
	// anyBug admits mutants that no lesson prepares for, and clusters of any size.
	anyBug bool
	// report tells the student what the search is doing.
	report func(progress string)
}

// find returns the request for a run in which a check fails. Equal values of choice give equal hunts.
func (h *hunt) find(ctx context.Context, choice uint64) (*Request, error) {
	list, err := h.candidates(choice)
	if err != nil {
		return nil, err
	}
	q, seed, err := firstCaught(ctx, list, h.firstFailure)
	if err != nil {
		return nil, err
	}
	return &Request{Seed: seed, Bug: q.Bug, Faults: q.Faults}, nil
}

// candidates lists the mutants in the order in which the hunt tries them.
func (h *hunt) candidates(choice uint64) ([]quarry, error) {
	list, err := h.quarries()
	if !h.anyBug {
		list = slices.DeleteFunc(list, quarry.untaught)
		for i := range list {
			list[i].Faults = taughtBugs[list[i].Bug]
		}
	}
	rand.New(rand.NewPCG(choice, 0)).Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list, err
}

// firstCaught returns the first mutant of list for which search finds a failing seed. The recorded results are from an
// earlier commit, and any change to the simulated code changes the run of each seed, so a search can find nothing.
func firstCaught(ctx context.Context, list []quarry, search func(context.Context, quarry) (uint64, error)) (quarry, uint64, error) {
	for _, q := range list {
		if seed, err := search(ctx, q); seed != 0 || err != nil {
			return q, seed, err
		}
	}
	return quarry{}, 0, fmt.Errorf("no mutant in sim/mutants/results.ndjson fails within %d seeds; run make mutants to update the file", 2*soon)
}

// firstFailure is the first seed whose run fails a check in a build with the bug, and suits the hunt. It is 0 if there is
// no such seed, or if a run exceeds a limit, because the explorer can't show that run.
func (h *hunt) firstFailure(ctx context.Context, q quarry) (uint64, error) {
	h.report("Step 1 of 2: compiling Holdfast with a bug. The first build can take a few minutes.")
	runner, err := h.runner(ctx, q.Bug)
	if err != nil {
		return 0, err
	}
	for seed := uint64(1); seed <= 2*soon; seed++ {
		h.report(fmt.Sprintf("Step 2 of 2: simulating until a check fails (run %d of at most %d).", seed, 2*soon))
		suits, err := h.suits(ctx, runner, &Request{Seed: seed, Bug: q.Bug, Faults: q.Faults})
		switch {
		case errors.As(err, new(*rebuild.Aborted)):
			return 0, nil
		case err != nil:
			return 0, err
		case suits:
			return seed, nil
		}
	}
	return 0, nil
}

// suits reports whether a run fails a check, in a cluster that is small enough.
func (h *hunt) suits(ctx context.Context, runner rebuild.Runner, q *Request) (bool, error) {
	outcome, err := runner.Judge(ctx, rebuild.Run{Seed: q.Seed, Faults: q.Faults})
	if err != nil || outcome.Check == "" {
		return false, err
	}
	if h.anyBug {
		return true, nil
	}
	a := &Answer{}
	if err := runner.Film(ctx, q, a); err != nil {
		return false, err
	}
	return membersIn(a.Film) <= taughtMembersMax, nil
}

// membersIn counts the members that run in a film, or that a configuration lists.
func membersIn(film *sim.Film) int {
	members := map[int]bool{}
	for i := range film.Looks {
		look := &film.Looks[i]
		if look.Up {
			members[int(look.Node)] = true
		}
		for _, id := range slices.Concat(look.Voters, look.OldVoters, look.Learners) {
			members[id] = true
		}
	}
	return len(members)
}

// suspects returns the name of a bug among three others, and that name's index. The others break other guarantees, so that
// the run can rule them out, and are taught if the bug is taught. A bug that no hunt plants has no suspects.
func suspects(list []quarry, bug string, seed uint64) (names []string, right int) {
	i := slices.IndexFunc(list, func(q quarry) bool { return q.Bug == bug })
	if i < 0 {
		return nil, 0
	}
	planted := list[i]
	random := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(bug)))))
	for _, i := range random.Perm(len(list)) {
		other := list[i]
		if len(names) < 3 && other.guarantee() != planted.guarantee() && other.untaught() == planted.untaught() {
			names = append(names, other.Name)
		}
	}
	right = random.IntN(len(names) + 1)
	return slices.Insert(names, right, planted.Name), right
}

// hint lists the faults that the failure needs.
func (b *bugs) hint(ctx context.Context, q *Request) (string, error) {
	runner, err := b.runner(ctx, q.Bug)
	if err != nil {
		return "", err
	}
	return runner.Hint(ctx, rebuild.Run{Seed: q.Seed, Faults: q.Faults})
}

// reveal returns the edits of the planted bug.
func (b *bugs) reveal(ctx context.Context, bug string) (string, error) {
	if err := checkBug(bug); err != nil {
		return "", err
	}
	return b.sources.Mutants(ctx, "-bug", bug, "-reveal")
}
