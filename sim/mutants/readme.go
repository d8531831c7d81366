package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

const readmeHead = `# Mutation testing

A mutant is a known bug, injected into a copy of the source. A check or test that fails because of the bug kills the
mutant; a survivor is a gap in the testing. [doc.go](doc.go) explains the tool, and the ~table_*.go~ files hold the edits.
This page lists the written mutants. [Generated mutants](generated/README.md) measure the detection of mechanical bugs.

~~~sh
make mutants              # run all mutants, and regenerate this page from results.ndjson
holdfast sim --bug list   # list the mutants that the simulator runs
holdfast sim --bug 6      # build with one, and simulate until a check fails (--reveal shows the edit)
~~~

**The results are those of commit ~%s~.** They say nothing about later changes.
`

// section is one table of the README.
type section struct {
	title, text string
	column      string // the heading of the third column; "" for none
	seeds       bool   // whether a last column has the seeds
	rows        []outcome
}

// readme renders the results. It refuses results of several commits, or of a tree with
// uncommitted changes, and lists the mutants that have no result.
func readme(list []mutant, known *results) ([]byte, error) {
	commit, err := known.commit(list)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, strings.ReplaceAll(readmeHead, "~", "`"), commit)
	all := sections(list, known)
	b.WriteString("\n| outcome | mutants |\n|---|---:|\n")
	for _, s := range all {
		fmt.Fprintf(&b, "| %s | %d |\n", s.title, len(s.rows))
	}
	fmt.Fprintf(&b, "| Total | %d |\n", len(list))
	for _, s := range all {
		if len(s.rows) > 0 {
			s.write(&b)
		}
	}
	return b.Bytes(), nil
}

// sections puts each mutant into exactly one table.
func sections(list []mutant, known *results) []*section {
	var (
		survived = &section{title: "Survived", column: "faults", seeds: true,
			text: "Nothing failed within the seeds that were tried."}
		missing = &section{title: "No result",
			text: "These mutants were added or changed after that commit."}
		bySim = &section{title: "Killed by the simulator", column: "check", seeds: true,
			text: "The last column is the seed that failed. \"Only\" names the `--faults` to which the runs were restricted."}
		byTests = &section{title: "Killed by a package's tests", column: "test",
			text: "Random simulation rarely or never reaches this code, so the named tests are run instead."}
		equivalent = &section{title: "Not run: equivalent", column: "reason",
			text: "By the argument given, these mutants violate no guarantee."}
		waiting = &section{title: "Not run: feature not implemented", column: "feature",
			text: "These bugs need a feature that Holdfast doesn't have."}
	)
	rows := known.inOrder(list)
	for i := range list {
		m, s := &list[i], bySim
		o := outcome{Mutant: m.id}
		at := slices.IndexFunc(rows, func(o outcome) bool { return o.Mutant == m.id })
		if at >= 0 {
			o = rows[at]
		}
		o.Name, o.Harmless, o.Waits = m.name, m.harmless, m.waits
		switch {
		case o.Harmless != "":
			s = equivalent
		case o.Waits != "":
			s = waiting
		case at < 0:
			s = missing
		case o.survived():
			s = survived
		case o.Verdict == "test":
			s = byTests
		}
		s.rows = append(s.rows, o)
	}
	if t := count(bySim.rows); len(t.seeds) > 0 {
		bySim.text = fmt.Sprintf("%d of these %d mutants were killed within 10 seeds.\n%s", t.within(10), t.bySim, bySim.text)
	}
	return []*section{survived, missing, bySim, byTests, equivalent, waiting}
}

func (s *section) write(b *bytes.Buffer) {
	head, rule := "| ID | bug |", "|---|---|"
	if s.column != "" {
		head, rule = head+" "+s.column+" |", rule+"---|"
	}
	if s.seeds {
		head, rule = head+" seeds |", rule+"---:|"
	}
	fmt.Fprintf(b, "\n## %s\n\n%s\n\n%s\n%s\n", s.title, s.text, head, rule)
	for i := range s.rows {
		o := &s.rows[i]
		fmt.Fprintf(b, "| %s | %s |", o.Mutant, cell(o.Name))
		if s.column != "" {
			fmt.Fprintf(b, " %s |", cell(detail(o)))
		}
		if s.seeds {
			fmt.Fprintf(b, " %d |", o.Seeds)
		}
		b.WriteByte('\n')
	}
}

// detail is the third column of a row.
func detail(o *outcome) string {
	only := "only " + strings.ReplaceAll(o.Faults, ",", ", ")
	switch {
	case o.unjudged():
		return o.Harmless + o.Waits
	case o.survived() && o.Verdict == "test":
		return "none: its package's tests were run"
	case o.survived() && o.Faults == "":
		return "all"
	case o.survived():
		return only
	case o.Faults != "":
		return o.KilledBy + " (" + only + ")"
	}
	return o.KilledBy
}

// cell keeps a text inside its column.
func cell(text string) string {
	return strings.NewReplacer("|", "\\|", "\n", " ").Replace(text)
}
