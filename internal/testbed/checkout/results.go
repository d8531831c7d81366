package checkout

// results are Git's patterns for the tracked files in which the long checks save their results.
var results = []string{
	"test/long/README.md",
	// Pages with a figure that a check measures.
	"docs/lab/benchmarks.md", "docs/lab/search.md", "sim/README.md", "sim/MAINTAINING.md", "sim/operator/README.md",
	// The mutation tests.
	"sim/mutants/README.md", "sim/mutants/results.ndjson",
	"sim/mutants/generated/README.md", "sim/mutants/generated/results.ndjson", "sim/mutants/generated/estimate.txt",
}

// WithoutResults returns the last arguments of a Git command, run in the root, that concerns all files except the results
// of the long checks. One check's results must not make the tree differ from its commit for the next check.
func WithoutResults() []string {
	args := []string{"--", "."}
	for _, pattern := range results {
		args = append(args, ":!"+pattern)
	}
	return args
}
