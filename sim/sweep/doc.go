// Package sweep runs a scenario for every combination of its parameters and a range of seeds, and
// turns the measurements into CSV, JSON, tables and plots. It implements "holdfast sim sweep", and
// embeds the scenarios of docs/lab/experiments.md. [NewProtocolGrid] compares implementations of package consensus.
//
// Runs execute in parallel, but their results are delivered in a fixed order, so the output doesn't
// depend on the number of workers.
package sweep
