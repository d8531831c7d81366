package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// outcome is one row of the table.
type outcome struct {
	Mutant string `json:"mutant"`
	Name   string `json:"name"`
	// KilledBy is the check or test that failed; empty: survived.
	KilledBy string `json:"killed_by,omitempty"`
	// Verdict of the run that failed: crashed, unsafe, stuck, endless or test.
	Verdict string `json:"verdict,omitempty"`
	// Seeds is the seed that killed the mutant, or the number of seeds that it survived.
	Seeds    int     `json:"seeds,omitempty"`
	Seconds  float64 `json:"seconds"`
	Harmless string  `json:"harmless,omitempty"`
	Waits    string  `json:"waits_for,omitempty"`
	// Faults are the only ones that happened, if not all did.
	Faults string `json:"faults,omitempty"`
	// Change and Code identify the mutant's edits and the code that they were
	// made in.
	Change string `json:"change,omitempty"`
	Code   string `json:"code,omitempty"`
	// Commit for which the result holds; empty if the tree had uncommitted changes.
	Commit string `json:"commit,omitempty"`
}

func (o *outcome) survived() bool { return o.KilledBy == "" && !o.unjudged() }

// unjudged rows are not run.
func (o *outcome) unjudged() bool { return o.Harmless != "" || o.Waits != "" }

// results is a file of outcomes, one JSON object a line; of several for one
// mutant the last one counts. So a campaign that was ended goes on where it was.
type results struct {
	name string
	rows map[string]outcome
}

// readResults reads a file that need not exist; without a name nothing is kept.
func readResults(name string) (*results, error) {
	r := &results{name: name, rows: map[string]outcome{}}
	if name == "" {
		return r, nil
	}
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(bytes.NewReader(b))
	for n := 1; lines.Scan(); n++ {
		var o outcome
		if err := json.Unmarshal(lines.Bytes(), &o); err != nil {
			return nil, fmt.Errorf("%s:%d: not a result: %w", name, n, err)
		}
		r.rows[o.Mutant] = o
	}
	return r, lines.Err()
}

// known returns a result that another run would only repeat. The simulator is deterministic,
// so its verdict holds for every commit with the same sources, unless a survivor is to get more
// seeds. The verdict of tests holds for one commit.
func (r *results) known(m *mutant, v version, seeds int) (outcome, bool) {
	o, ok := r.rows[m.id]
	ok = ok && o.Change == m.print() && o.Code == v.code && (o.KilledBy != "" || o.Seeds >= seeds)
	ok = ok && (m.simulated() || v.commit != "" && o.Commit == v.commit)
	o.Name, o.Commit = m.name, v.commit
	return o, ok
}

// add appends one outcome to the file.
func (r *results) add(o outcome) error {
	r.rows[o.Mutant] = o
	if r.name == "" {
		return nil
	}
	f, err := os.OpenFile(r.name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(o), f.Close())
}

// tidy writes the file anew: one line for each mutant of the list, in its order.
func (r *results) tidy(list []mutant) error {
	if r.name == "" {
		return nil
	}
	var b bytes.Buffer
	for _, o := range r.inOrder(list) {
		if err := json.NewEncoder(&b).Encode(o); err != nil {
			return err
		}
	}
	return os.WriteFile(r.name, b.Bytes(), 0o644)
}

// inOrder returns the results that match the mutants' current edits, in the order of the list.
func (r *results) inOrder(list []mutant) (rows []outcome) {
	for i := range list {
		m := &list[i]
		if o, ok := r.rows[m.id]; ok && o.Change == m.print() {
			rows = append(rows, o)
		}
	}
	return rows
}
