package costs

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The limits on the allocations before main. A regular expression takes from 20 to several hundred allocations. The
// limit for the program includes the dependencies, so it detects a new import with a costly initialization.
const (
	packageAllocationsMax = 250
	ownAllocationsMax     = 1500
	allAllocationsMax     = 11_000
)

// TestAllocationsBeforeMain limits the initialization that every command pays for. The test reads the runtime's trace
// of the real program, because a test binary compiles its lazy patterns at once.
func TestAllocationsBeforeMain(t *testing.T) {
	binary, err := proc.ServerUnderTest(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, "--version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, trace)
	}
	own, all := 0, 0
	for line := range strings.Lines(string(trace)) {
		var name string
		var start, clock float64
		var bytes, count int
		if _, err := fmt.Sscanf(line, "init %s @%f ms, %f ms clock, %d bytes, %d allocs", &name, &start, &clock, &bytes, &count); err != nil {
			continue
		}
		all += count
		if !strings.HasPrefix(name, checkout.ModulePath) {
			continue
		}
		own += count
		if count > packageAllocationsMax {
			t.Errorf("%s allocates %d times before main, want at most %d; use sync.OnceValue", name, count, packageAllocationsMax)
		}
	}
	t.Logf("%d allocations before main, %d of them in this module", all, own)
	if own == 0 || own > ownAllocationsMax || all > allAllocationsMax {
		t.Errorf("want 1 to %d allocations in this module, and at most %d in all; GODEBUG=inittrace=1 lists them", ownAllocationsMax, allAllocationsMax)
	}
}
