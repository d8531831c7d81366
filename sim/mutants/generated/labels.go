package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const labelsDir = home + "/labels"

// label is the judgment of a mutant, from reading the code.
type label struct {
	harmless bool
	reason   string // "" if the mutant has no label
}

// readLabels returns the labels of all files in a directory, by ID.
func readLabels(dir string) (map[string]label, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	labels := map[string]label{}
	for _, file := range files {
		name := filepath.Join(dir, file.Name())
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		if err := parseLabels(string(text), labels); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return labels, nil
}

func parseLabels(text string, labels map[string]label) error {
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		words := strings.SplitN(line, " ", 3)
		if len(words) != 3 || words[1] != "harmless" && words[1] != "harmful" || labels[words[0]].reason != "" {
			return fmt.Errorf("line %d is malformed or repeats an ID; write ID harmless REASON or ID harmful REASON", i+1)
		}
		labels[words[0]] = label{harmless: words[1] == "harmless", reason: words[2]}
	}
	return nil
}

// checkLabels refuses labels whose mutants the source no longer has.
func checkLabels(dir string, all []*mutant) error {
	labels, err := readLabels(dir)
	if err != nil {
		return err
	}
	for _, m := range all {
		delete(labels, m.id())
	}
	if len(labels) > 0 {
		return fmt.Errorf("the source has no mutants with the IDs %v; remove their lines from %s", slices.Sorted(maps.Keys(labels)), dir)
	}
	return nil
}
