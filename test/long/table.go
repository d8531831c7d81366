package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/holdfast-db/holdfast/internal/web/page"
)

const (
	tableFile = "test/long/README.md"

	// Cells of the table.
	noPass       = "not recorded"
	notRun       = "not run"
	passed       = "passed"
	failedPrefix = "failed at "
	seedsPrefix  = " with seeds "

	dateLayout = "2006-01-02 15:04" // sorts as text
)

// preamble is the text of the page above the table. No line of it may begin like a row.
//
//go:embed preamble.txt
var preamble string

var columns = []string{"check", "last pass", "date (UTC)", "took", "seeds", "last result", "run after a change to"}

// record is a check's row. The first four fields describe the last pass, and are empty if no pass is recorded.
type record struct {
	commit string
	date   string
	took   string
	seeds  string
	result string // passed, a failureResult, or notRun with an optional reason
}

// table maps the name of a check to its record.
type table map[string]record

func readTable() (table, error) {
	text, err := os.ReadFile(tableFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	t := table{}
	for i, line := range strings.Split(string(text), "\n") {
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "|"), "|")
		if len(cells) != len(columns) {
			return nil, fmt.Errorf("%s:%d has %d cells instead of %d; restore the page from Git", tableFile, i+1, len(cells), len(columns))
		}
		for j := range cells {
			cells[j] = strings.TrimSpace(cells[j])
		}
		r := record{commit: cells[1], date: cells[2], took: cells[3], seeds: cells[4], result: cells[5]}
		if r.commit == noPass {
			r.commit = ""
		}
		t[cells[0]] = r
	}
	return t, nil
}

// save replaces the page atomically, so that an interruption cannot truncate the page.
func (t table) save(all []check) error {
	p := page.Table{Left: len(columns), Head: columns}
	for _, c := range all {
		p.Rows = append(p.Rows, append(t.cells(c), c.subject))
	}
	partial := workDir + "/table"
	if err := os.WriteFile(partial, []byte(preamble+p.Markdown()), 0o644); err != nil {
		return err
	}
	return os.Rename(partial, tableFile)
}

// text returns the rows of some checks for a terminal.
func (t table) text(list []check) string {
	head := columns[:len(columns)-1]
	p := page.Table{Left: len(head), Head: head}
	for _, c := range list {
		p.Rows = append(p.Rows, t.cells(c))
	}
	return p.Text()
}

func (t table) cells(c check) []string {
	r := t[c.name]
	return []string{c.name, cmp.Or(r.commit, noPass), r.date, r.took, r.seeds, cmp.Or(r.result, notRun)}
}

func (t table) setResult(c check, result string) {
	r := t[c.name]
	r.result = result
	t[c.name] = r
}

func failureResult(commit string, seeds seedRange) string {
	if seeds.count == 0 {
		return failedPrefix + commit
	}
	return failedPrefix + commit + seedsPrefix + seeds.String()
}

// failedAt returns the commit of a failure that no pass has followed, or "".
func (r record) failedAt() string {
	rest, failed := strings.CutPrefix(r.result, failedPrefix)
	if !failed {
		return ""
	}
	commit, _, _ := strings.Cut(rest, seedsPrefix)
	return commit
}
