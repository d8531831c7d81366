package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// crampedRunner notes its memory in MiB, and exceeds its CPU time unless it has a given number of MiB.
const crampedRunner = `#!/bin/sh
mib=$(($RUN_LIMIT_MEMORY / 1048576))
echo $mib >>"$0.runs"
if [ $mib -lt %d ]; then echo "out of CPU time" >"$RUN_LIMIT_REPORT"; fi
echo '{"Value":{"Verdict":"passed"}}' >"$2"
`

func TestCPULimitWithinAShareIsRetriedOnce(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the runner is a shell script")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		workers, neededMiB int
		verdict, runs      string
	}{{2, 100, Passed, "256\n"}, {2, 300, Passed, "256\n512\n"}, {2, 600, Limit, "256\n512\n"}, {1, 600, Limit, "512\n"}} {
		runtime.GOMAXPROCS(c.workers)
		runner := filepath.Join(t.TempDir(), "runner")
		if err := os.WriteFile(runner, fmt.Appendf(nil, crampedRunner, c.neededMiB), 0o755); err != nil {
			t.Fatal(err)
		}
		b := &Build{Workspace: &Workspace{Lab: Store}, Runner: rebuild.Runner(runner)}
		r, err := b.run(t.Context(), Store.Checks()[0])
		if runs, _ := os.ReadFile(runner + ".runs"); err != nil || r.Verdict != c.verdict || string(runs) != c.runs {
			t.Errorf("%+v: got %s, %v after the runs %q", c, r.Verdict, err, runs)
		}
	}
}
