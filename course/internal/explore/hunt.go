//go:build !js

package explore

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"

	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// A bug hunt: the simulator is built with a known mistake, and runs until a check fails.
// The reader sees that run and is to say what is wrong: one of a few mistakes. The hint is
// the least that has to happen for it, the answer the change of the sources.

// quarry is a mistake that the simulator finds soon, as sim/mutants has noted.
type quarry struct {
	Bug     string `json:"mutant"`
	Name    string `json:"name"`
	Check   string `json:"killed_by"`
	Verdict string `json:"verdict"`
	Seeds   int    `json:"seeds"`
	Faults  string `json:"faults"`
}

// soon is how many seeds a hunt may take; its end is twice as many.
const soon = 12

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

// Catch is a run of a hunt. One of the suspects is what is wrong.
type Catch struct {
	*Answer
	Suspects []string `json:"suspects"`
	Right    int      `json:"right"`
}

// hunt builds a mutant and returns the run in which a check fails. Equal values of choice give equal hunts.
func (b *bugs) hunt(ctx context.Context, choice uint64) (*Catch, error) {
	list, err := b.quarries()
	if err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(choice, 0))
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	q, seed, err := firstCaught(ctx, list, b.firstFailure)
	if err != nil {
		return nil, err
	}
	run, err := b.play(ctx, &Request{Seed: seed, Bug: q.Bug, Faults: q.Faults})
	if err != nil {
		return nil, err
	}
	c := &Catch{Answer: run, Suspects: suspects(q, list, random)}
	c.Right = slices.Index(c.Suspects, q.Name)
	return c, nil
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

// suspects are the mistake and three that other checks notice, in any order.
func suspects(q quarry, list []quarry, random *rand.Rand) []string {
	names := []string{q.Name}
	for _, i := range random.Perm(len(list)) {
		if o := list[i]; len(names) < 4 && o.Check != q.Check && !slices.Contains(names, o.Name) {
			names = append(names, o.Name)
		}
	}
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

// firstFailure is the first seed whose run fails a check in a build with the bug. It is 0 if all seeds pass, or if a
// run exceeds a limit, because the explorer can't show that run.
func (b *bugs) firstFailure(ctx context.Context, q quarry) (uint64, error) {
	runner, err := b.runner(ctx, q.Bug)
	if err != nil {
		return 0, err
	}
	for seed := uint64(1); seed <= 2*soon; seed++ {
		outcome, err := runner.Judge(ctx, rebuild.Run{Seed: seed, Faults: q.Faults})
		switch {
		case errors.As(err, new(*rebuild.Aborted)):
			return 0, nil
		case err != nil:
			return 0, err
		case outcome.Check != "":
			return seed, nil
		}
	}
	return 0, nil
}

// hint cuts the run's faults down to those that matter.
func (b *bugs) hint(ctx context.Context, q *Request) (string, error) {
	runner, err := b.runner(ctx, q.Bug)
	if err != nil {
		return "", err
	}
	return runner.Shrink(ctx, rebuild.Run{Seed: q.Seed, Faults: q.Faults})
}

// reveal returns the edits of the planted bug.
func (b *bugs) reveal(ctx context.Context, bug string) (string, error) {
	if err := checkBug(bug); err != nil {
		return "", err
	}
	return b.sources.Mutants(ctx, "-bug", bug, "-reveal")
}
