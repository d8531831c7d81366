package proc

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// Optimized is like ServerUnderTest, but builds Holdfast as make package does. Comparisons of speed use this build.
func Optimized(ctx context.Context, dir string) (string, error) {
	if os.Getenv(BinaryVariable) != "" {
		return ServerUnderTest(ctx, dir)
	}
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, platform.Program("holdfast"))
	return path, buildOptimized(ctx, root, path)
}

// OptimizedAt is like Released, but builds the commit as its make package does.
func OptimizedAt(ctx context.Context, commit string) (string, error) {
	return cachedCommit(ctx, "optimized", commit, func(source, out string) error { return buildOptimized(ctx, source, out) })
}

// buildOptimized uses the source tree's own CPU profile, whose name depends on the commit. Early commits have none.
func buildOptimized(ctx context.Context, source, out string) error {
	profile := "off"
	for _, name := range []string{"cmd/holdfast/sim.pgo", "cmd/holdfast/cpu.pgo"} {
		if _, err := os.Stat(filepath.Join(source, name)); err == nil {
			profile = name
		}
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-pgo="+profile, "-ldflags=-s -w", "-o", out, "./cmd/holdfast")
	cmd.Dir, cmd.Env = source, append(os.Environ(), "CGO_ENABLED=0")
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("proc: %v: %w\n%s", cmd, err, text)
	}
	return nil
}
