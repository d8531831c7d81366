package sim_test

import (
	"fmt"
	"log"

	"github.com/holdfast-db/holdfast/sim"
)

// Simulate three members under one second of injected faults. The seed determines the
// whole run, so a failure can be replayed.
func Example() {
	options := sim.Options{Seed: 1, Nodes: 3, Chaos: 1_000_000} // in microseconds of virtual time
	first, second := sim.Run(options), sim.Run(options)
	fmt.Println("passed:", first.Class == sim.Passed)
	fmt.Println("same trace:", first.Hash == second.Hash)
	// Output:
	// passed: true
	// same trace: true
}

// A scenario scripts the faults and states the expected outcome.
func ExampleParseScenario() {
	scenario, err := sim.ParseScenario(`
nodes 3
seed 1
cause campaign 1
expect leader 1
put x 1
crash 1
expect leader not 1 within 2s
start 1
expect caught-up 1
`)
	if err != nil {
		log.Fatal(err)
	}
	result := sim.Run(sim.Options{Scenario: scenario})
	fmt.Println("passed:", result.Class == sim.Passed)
	// Output: passed: true
}
