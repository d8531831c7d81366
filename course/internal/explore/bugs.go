//go:build !js

package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// bugs builds the simulator with mutants of sim/mutants, each once, and runs the builds.
type bugs struct {
	sources *rebuild.Tree
	end     context.CancelFunc
	ctx     context.Context // of the builds
	mu      sync.Mutex
	dir     string // for the programs; "" before the first build
	made    map[string]*building
}

type building struct {
	done   chan struct{}
	runner rebuild.Runner
	err    error
}

func newBugs(sources *rebuild.Tree) *bugs {
	b := &bugs{sources: sources, made: map[string]*building{}}
	b.ctx, b.end = context.WithCancel(context.Background())
	return b
}

// bugName matches the ID of a mutant, which becomes a part of a path.
var bugName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[0-9]{1,4}[a-z]{0,2}$`) })

// checkBug returns an error if sim/mutants can't be asked for the mutant.
func checkBug(bug string) error {
	if !bugName().MatchString(bug) {
		return fmt.Errorf("%q is not a mutant ID", bug)
	}
	return rebuild.NeedGo("the bug hunt")
}

// play runs a request in a build that has its mutant.
func (b *bugs) play(ctx context.Context, q *Request) (*Answer, error) {
	runner, err := b.runner(ctx, q.Bug)
	if err != nil {
		return nil, err
	}
	a := &Answer{}
	if err := runner.Film(ctx, q, a); err != nil {
		return nil, fmt.Errorf("the build with bug %s: %w", q.Bug, err)
	}
	return a, nil
}

// runner returns the build with a mutant. Concurrent callers share one build.
func (b *bugs) runner(ctx context.Context, bug string) (rebuild.Runner, error) {
	if err := checkBug(bug); err != nil {
		return "", err
	}
	made, err := b.begin(bug)
	if err != nil {
		return "", err
	}
	select {
	case <-made.done:
		return made.runner, made.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// begin starts a build unless it has succeeded or is under way. A failed build is repeated, because its cause may have
// been the network.
func (b *bugs) begin(bug string) (made *building, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx.Err() != nil {
		return nil, errors.New("the explorer is shutting down")
	}
	if made = b.made[bug]; made != nil && !made.failed() {
		return made, nil
	}
	if b.dir == "" {
		if b.dir, err = os.MkdirTemp("", "holdfast-explore-"); err != nil {
			return nil, err
		}
	}
	program := filepath.Join(b.dir, platform.Program("runner-"+bug))
	made = &building{done: make(chan struct{}), runner: rebuild.Runner(program)}
	b.made[bug] = made
	go func() {
		defer close(made.done)
		if err := b.sources.BuildMutant(b.ctx, bug, rebuild.RunnerPackage, program); err != nil {
			made.err = fmt.Errorf("building bug %s: %w", bug, err)
		}
	}()
	return made, nil
}

func (m *building) failed() bool {
	select {
	case <-m.done:
		return m.err != nil
	default:
		return false
	}
}

func (b *bugs) close() error {
	b.end()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, made := range b.made { // the order doesn't matter
		<-made.done
	}
	return os.RemoveAll(b.dir)
}
