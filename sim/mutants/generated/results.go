package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

const labelsFile = home + "/labels.txt"

// result holds a mutant's verdicts and its label. The tests run only if the mutant survives the simulators.
type result struct {
	*mutant   `json:"-"`
	label     `json:"-"`
	ID        string  `json:"id"`
	Simulator verdict `json:"simulator"`
	Tests     verdict `json:"tests,omitzero"`
}

// label is the judgment of a survivor, from reading the code.
type label struct {
	harmless bool
	reason   string // "" if the mutant has no label
}

func (r *result) killed() bool { return r.Simulator.killed() || r.Tests.killed() }

// harmful reports whether the mutant counts toward the scores. A label can't excuse a mutant that a simulator kills.
func (r *result) harmful() bool { return r.Simulator.killed() || !r.harmless }

// unexplained reports whether the mutant needs a check, a test or a label.
func (r *result) unexplained() bool {
	return r.reason == "" && !r.Simulator.killed() && (r.kind == droppedSync || !r.Tests.killed())
}

func parseLabels(text string) (map[string]label, error) {
	labels := map[string]label{}
	for i, line := range strings.Split(text, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		words := strings.SplitN(line, " ", 3)
		if len(words) != 3 || words[1] != "harmless" && words[1] != "harmful" || labels[words[0]].reason != "" {
			return nil, fmt.Errorf("%s:%d: the line is malformed or repeats an ID; write ID harmless REASON or ID harmful REASON", labelsFile, i+1)
		}
		labels[words[0]] = label{harmless: words[1] == "harmless", reason: words[2]}
	}
	return labels, nil
}

func readLabels() (map[string]label, error) {
	text, err := os.ReadFile(labelsFile)
	if err != nil {
		return nil, err
	}
	return parseLabels(string(text))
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
