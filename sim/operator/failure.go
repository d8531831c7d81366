package operator

import (
	"fmt"

	"github.com/holdfast-db/holdfast/sim"
)

// Failure is a broken invariant.
type Failure struct {
	Class sim.Class
	Check string
	Text  string
}

func (f *Failure) Error() string { return fmt.Sprintf("%v: %s: %s", f.Class, f.Check, f.Text) }

// check is an invariant; README.md lists them.
type check struct {
	class sim.Class
	name  string
}

var (
	crashed       = check{sim.Crashed, "no crash"}
	lastCopy      = check{sim.Unsafe, "last copy"}
	forked        = check{sim.Unsafe, "one history"}
	missingWrite  = check{sim.Unsafe, "acknowledged writes"}
	merged        = check{sim.Unsafe, "no merge"}
	noAlarm       = check{sim.Unsafe, "conflict alarm"}
	falseAlarm    = check{sim.Unsafe, "no false alarm"}
	splitBrain    = check{sim.Unsafe, "sole voter"}
	forcedWrongly = check{sim.Unsafe, "force"}
	intrusion     = check{sim.Unsafe, "no stranger"}
	unavailable   = check{sim.Stuck, "majority serves"}
	staysOut      = check{sim.Stuck, "reverted member serves"}
	onlyReady     = check{sim.Stuck, "ready member writes"}
	disconnected  = check{sim.Stuck, "two hops"}
	uncanceled    = check{sim.Stuck, "canceled start"}
	unexpected    = check{sim.Stuck, "expectation"}
)

func failure(c check, format string, args ...any) *Failure {
	return &Failure{c.class, c.name, fmt.Sprintf(format, args...)}
}

// fail ends the run. Runner.Run recovers the panic.
func (w *world) fail(c check, format string, args ...any) { panic(failure(c, format, args...)) }

func (w *world) must(err error) {
	if err != nil {
		w.fail(crashed, "%v", err)
	}
}
