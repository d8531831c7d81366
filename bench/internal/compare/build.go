package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/rivals"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// programs are the executables of a run. The two tools are built at most once, and only if a row needs them.
type programs struct {
	root      string // of the checkout
	servers   map[string]string
	etcdctl   string                 // "" unless a row needs it
	benchmark func() (string, error) // etcd's benchmark tool
	rivals    func() (string, error) // bench/rivals
}

func build(ctx context.Context, dir string, plan *Plan) (*programs, error) {
	root, err := checkout.Root()
	if err != nil {
		return nil, err
	}
	p := &programs{root: root, servers: map[string]string{}}
	p.benchmark = sync.OnceValues(func() (string, error) { return proc.Peer(ctx, "benchmark") })
	p.rivals = sync.OnceValues(func() (string, error) {
		say("building bench/rivals; the first build downloads the other libraries")
		path := filepath.Join(dir, "rivals")
		return path, rivals.Build(ctx, root, path)
	})
	uses := func(program string) bool {
		return slices.ContainsFunc(plan.rows, func(r row) bool { return slices.Contains(r.stage.programs, program) })
	}
	say("building the servers; the first build takes minutes, and downloads etcd")
	if uses(ours) {
		p.servers[ours], err = proc.Optimized(ctx, dir)
	}
	if err == nil && plan.baseline != "" {
		p.servers[plan.baseline], err = proc.OptimizedAt(ctx, plan.baseline)
	}
	if err == nil && uses("etcd") {
		p.servers["etcd"], err = proc.Peer(ctx, "etcd")
	}
	if err == nil && slices.ContainsFunc(plan.rows, func(r row) bool { return r.stage == shell }) {
		p.etcdctl, err = proc.Peer(ctx, "etcdctl")
	}
	if slices.ContainsFunc(plan.rows, func(r row) bool { return r.stage == logs || r.stage == replicas }) {
		_, _ = p.rivals() // builds outside the timeout of a measurement; only its rows fail with the error
	}
	return p, err
}

// origin identifies the measured builds and the machine.
type origin struct {
	Commit  string `json:"commit"` // followed by anything that makes the run non-standard
	Etcd    string `json:"etcd,omitempty"`
	Machine string `json:"machine"`
}

func describe(ctx context.Context, plan *Plan, p *programs, dir string) (origin, error) {
	notes := append([]string{commit(p.root)}, plan.HoldfastFlags...)
	if plan.published && strings.HasSuffix(notes[0], dirty) {
		return origin{}, errors.New("the Go code has uncommitted changes, but published results must name a commit; commit them first")
	}
	if plan.baseline != "" {
		notes = append(notes, "against "+plan.baseline)
	}
	if plan.Divide > 1 {
		notes = append(notes, fmt.Sprintf("with sizes divided by %d", plan.Divide))
	}
	if other := os.Getenv(proc.BinaryVariable); other != "" {
		notes = append(notes, "with "+filepath.Base(other)+" in place of Holdfast")
	}
	o := origin{Commit: strings.Join(notes, " "), Machine: harness.Describe(dir, "").Summary() + "; " + runtime.Version()}
	if etcd := p.servers["etcd"]; etcd != "" {
		out, err := exec.CommandContext(ctx, etcd, "--version").Output()
		if err == nil {
			_, err = fmt.Sscanf(string(out), "etcd Version: %s", &o.Etcd)
		}
		if err != nil {
			return o, fmt.Errorf("%s --version: %w", etcd, err)
		}
	}
	return o, nil
}

const dirty = "-dirty"

// commit returns the last commit that changed Go code, with "-dirty" if Go code has changed since. Results and
// documents don't count, so that a run can resume after it has written them.
func commit(root string) string {
	git := func(args ...string) (string, error) {
		cmd := exec.Command("git", append(args, "--", "*.go", "*go.mod", "*.pgo")...)
		cmd.Dir = root
		out, err := cmd.Output()
		return strings.TrimSpace(string(out)), err
	}
	hash, err := git("log", "-1", "--format=%h")
	if err != nil {
		return "unknown"
	}
	if changed, err := git("status", "--porcelain"); err != nil || changed != "" {
		return hash + dirty
	}
	return hash
}
