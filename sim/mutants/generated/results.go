package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// resultsFile remembers the run that killed each mutant of the main sample.
const resultsFile = home + "/results.ndjson"

// result holds a mutant's label, and its verdicts in the order in which they are reached.
type result struct {
	*mutant   `json:"-"`
	label     `json:"-"`
	ID        string  `json:"id"`
	Own       verdict `json:"own"` // the tests of the mutant's package
	Simulator verdict `json:"simulator,omitzero"`
	Drivers   verdict `json:"drivers,omitzero"`

	simulated bool // the simulators have judged the mutant
}

func (r *result) killed() bool { return r.Own.killed() || r.Simulator.killed() || r.Drivers.killed() }

// gap returns the reason why a mutant of the main sample fails the command, or "".
func (r *result) gap() string {
	switch {
	case r.inLibrary() && !r.Own.killed() && !r.harmless:
		return "the library's tests miss the mutant (" + r.Own.describe() + "), and no label says that it is harmless"
	case !r.killed() && r.reason == "":
		return "the mutant survives (" + r.Own.describe() + "), and has no label"
	case r.kind == droppedSync && r.simulated && !r.Simulator.killed() && r.reason == "":
		return "the simulators miss the dropped sync (" + r.Simulator.describe() + "), which has no label"
	}
	return ""
}

// readResults reads a file that need not exist.
func readResults(name string) (map[string]result, error) {
	text, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	results := map[string]result{}
	for line := range bytes.Lines(text) {
		var r result
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("%s is damaged (%w); restore or remove the file", name, err)
		}
		results[r.ID] = r
	}
	return results, nil
}

func writeResults(name string, results []*result) error {
	var b bytes.Buffer
	for _, r := range results {
		if err := json.NewEncoder(&b).Encode(r); err != nil {
			return err
		}
	}
	return os.WriteFile(name, b.Bytes(), 0o644)
}
