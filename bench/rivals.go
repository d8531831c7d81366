package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/rivals"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// orRivals returns alone, unless --rivals is set. With --rivals it returns a function that runs the benchmark what in
// bench/rivals, and that falls back to alone if bench/rivals can't be built.
func (p *benchPlan) orRivals(set bool, what string, alone measureFunc) measureFunc {
	if !set {
		return alone
	}
	return func(ctx context.Context, status *cli.StatusLine) ([]harness.Result, error) {
		if results, err := p.withRivals(ctx, status, what); err != nil || results != nil {
			return results, err
		}
		return alone(ctx, status)
	}
}

// withRivals runs the benchmark named by what (wal or replication) in bench/rivals, which links the other libraries. If
// that program can't be built, withRivals prints the reason and returns no results.
func (p *benchPlan) withRivals(ctx context.Context, status *cli.StatusLine, what string) ([]harness.Result, error) {
	dir, err := os.MkdirTemp("", "holdfast-rivals-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	status.Say("building bench/rivals; the first build downloads the other libraries", false)
	tool := filepath.Join(dir, platform.Program("rivals"))
	if err := buildRivals(ctx, tool); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		status.Say(fmt.Sprintf("measuring only Holdfast: %v", err), true)
		return nil, nil
	}
	which := rivals.Quick
	if p.full {
		which = rivals.Full
	}
	defer status.Clear()
	order := rivals.Order{What: what, Dir: p.dir, Which: which, Rounds: p.rounds, Slice: p.slice, Method: p.method.Name()}
	return order.Run(ctx, tool, status.W, showProgress(status))
}

func buildRivals(ctx context.Context, tool string) error {
	root, err := checkout.Root()
	if err != nil {
		return fmt.Errorf("cannot build the other libraries: %w", err)
	}
	return rivals.Build(ctx, root, tool)
}
