package stage

import (
	"fmt"

	"github.com/holdfast-db/holdfast/internal/laboratory/remote"
	"github.com/holdfast-db/holdfast/sim/consensus"
)

// A call of a program in another language takes about a hundred times as long as a call in Go. Such a program runs the same
// scripts with the same seeds, but its searches and random checks have smaller budgets.
const (
	externalSearchCalls = 40_000
	externalRandomSeeds = 20
	externalShrinkRuns  = 150
)

// ExternalBudgets states those budgets in a grade.
var ExternalBudgets = fmt.Sprintf("Budgets are smaller than for Go: a check search-* ends after %d calls, and a check random-* has %d seeds instead of %d.",
	externalSearchCalls, externalRandomSeeds, randomSeeds)

func isExternal(p consensus.Protocol) bool { return is[remote.Node](p.New()) }
