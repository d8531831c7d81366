package stage

import (
	"fmt"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// A call of a program in another language takes far longer than a call in Go. Such a program runs the same
// scripts with the same seeds, but its searches, random checks and checks with large data have smaller budgets.
const (
	externalSearchCalls = 40_000
	externalRandomSeeds = 20
	externalLargeShare  = kinds
	externalTrafficMax  = 200 << 20
	// The other limits are those of job.go. None changes whether a deterministic program passes a check.
	externalRepeatedSeeds   = 2
	externalFailedEventsMax = 20_000
	externalShrinkRuns      = 100
)

// ExternalBudgets states those budgets in a grade.
var ExternalBudgets = fmt.Sprintf("Budgets are smaller than for Go: a check search-* ends after %d calls, a check random-* has %d seeds instead of %d, and a check large-* or varied-* has 1 in %d of its scripts.",
	externalSearchCalls, externalRandomSeeds, randomSeeds, externalLargeShare)

func isExternal(p consensus.Protocol) bool { return is[remote.Node](p.New()) }
