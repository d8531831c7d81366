package migration

import (
	"flag"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var (
	versionList = flag.String("versions", "", "minor versions of etcd, oldest first and separated by commas; default: 3.4, if available, and 3.7")
	members     = flag.Int("members", 1, "members of each cluster")
	seed        = flag.Uint64("seed", 1, "seed of the workloads")

	megabytes = flag.Int("megabytes", 1, "data of a fenced migration")
	ttl       = flag.Int("ttl", 30, "seconds of the leases that live through a fenced migration")
	linger    = flag.Duration("linger", 0, "the operator's wait between preparing and switching")
	pauses    = flag.Bool("pauses", false, "run TestPauses")
)

// holdfast is the path of the program under test.
var holdfast string

func TestMain(m *testing.M) {
	proc.RunTests(m, &holdfast, nil)
}

// must returns a function that fails the test on err, and otherwise returns v.
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
