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
	build   func(ctx context.Context, bug, pkg, program string) error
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
	// waiting counts the requests for the build. When the last request ends, cancel stops an unfinished build.
	waiting int
	cancel  context.CancelFunc
}

func newBugs(sources *rebuild.Tree) *bugs {
	b := &bugs{sources: sources, build: sources.BuildMutant, made: map[string]*building{}}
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
	if q.Seed == 0 {
		return a, nil
	}
	list, err := b.quarries()
	if err != nil {
		return nil, err
	}
	a.Suspects, a.Right = suspects(list, q.Bug, q.Seed)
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
	defer b.leave(made)
	select {
	case <-made.done:
		return made.runner, made.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// begin starts a build unless it has succeeded or is under way. A failed build is repeated, because its cause may have
// been the network. The caller must call leave.
func (b *bugs) begin(bug string) (made *building, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx.Err() != nil {
		return nil, errors.New("the explorer is shutting down")
	}
	previous := b.made[bug]
	if previous != nil && previous.usable() {
		previous.waiting++
		return previous, nil
	}
	if b.dir == "" {
		if b.dir, err = os.MkdirTemp("", "holdfast-explore-"); err != nil {
			return nil, err
		}
	}
	program := filepath.Join(b.dir, platform.Program("runner-"+bug))
	ctx, cancel := context.WithCancel(b.ctx)
	made = &building{done: make(chan struct{}), runner: rebuild.Runner(program), waiting: 1, cancel: cancel}
	b.made[bug] = made
	go func() {
		defer close(made.done)
		if previous != nil {
			<-previous.done // a canceled build may still write the program
		}
		if err := b.build(ctx, bug, rebuild.RunnerPackage, program); err != nil {
			made.err = fmt.Errorf("building bug %s: %w", bug, err)
		}
	}()
	return made, nil
}

// leave ends a request's wait for a build.
func (b *bugs) leave(made *building) {
	b.mu.Lock()
	defer b.mu.Unlock()
	made.waiting--
	if made.waiting == 0 {
		made.cancel()
	}
}

// usable reports whether the build has succeeded, or is under way and not canceled.
func (m *building) usable() bool {
	select {
	case <-m.done:
		return m.err == nil
	default:
		return m.waiting > 0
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
