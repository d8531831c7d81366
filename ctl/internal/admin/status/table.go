package status

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/base/wordwrap"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// style says how status may format its text. The zero value is for a pipe.
type style struct {
	color      bool
	width      int  // of the terminal; 0 if the table must have all columns
	priorities bool // the notes list the members' priorities

	cmd   *cobra.Command // whose connection flags the next steps repeat, or nil
	flags *conn.Flags
}

func (s style) step(next string) string { return WithConnection(s.cmd, s.flags, next) }

// TerminalWidth returns 0 unless w is a terminal that knows its size.
func TerminalWidth(w io.Writer) int {
	f, ok := w.(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

var statusHeadings = []string{"ENDPOINT", "NAME", "ID", "ROLE", "STATE", "TERM", "INDEX", "APPLIED", "REVISION", "SIZE", "CLUSTER", "LINEAGE", "RELEASE", "FSYNC", "COMMIT"}

// A narrow terminal loses the columns on which the members agree, and then the other columns, each in the order given
// here. A difference of clusters or lineages is an emergency, so those columns stay longest. NAME, ROLE and STATE always stay.
var (
	omitIfEqual     = []string{"LINEAGE", "CLUSTER", "ID", "APPLIED", "INDEX", "TERM", "SIZE", "RELEASE", "REVISION", "COMMIT", "FSYNC", "ENDPOINT"}
	omitIfDifferent = []string{"ID", "APPLIED", "INDEX", "SIZE", "TERM", "COMMIT", "FSYNC", "REVISION", "ENDPOINT", "RELEASE", "LINEAGE", "CLUSTER"}
)

const columnGap = 2

// cellsOf returns a member's cells by their headings.
func cellsOf(r *Row) map[string]string {
	cells := map[string]string{
		"ENDPOINT": cli.Visible(r.Endpoint), "NAME": cli.Visible(r.Name), "ID": cli.Visible(r.ID), "ROLE": r.Role, "STATE": r.State,
		"TERM": "-", "INDEX": "-", "APPLIED": "-", "REVISION": "-", "SIZE": "-",
		"CLUSTER": cli.Visible(cmp.Or(r.Cluster, "-")), "LINEAGE": cli.Visible(cmp.Or(r.Lineage, "-")), "RELEASE": cli.Visible(cmp.Or(r.Release, "-")),
	}
	cells["FSYNC"], cells["COMMIT"] = r.Sync.P99(), r.Commit.P99()
	if r.Term != 0 { // otherwise the member has reported no progress
		cells["TERM"], cells["INDEX"], cells["APPLIED"] = fmt.Sprint(r.Term), fmt.Sprint(r.Index), fmt.Sprint(r.Applied)
		cells["REVISION"], cells["SIZE"] = fmt.Sprint(r.Revision), cli.BytesText(r.DBBytes)
	}
	return cells
}

// statusTable is the table of members.
type statusTable struct {
	rows     []Row
	headings []string // of the columns that are shown
	// equal and different are the headings of the omitted columns.
	equal, different []string
}

// printTable prints all columns in the order of the rows, unless that table is wider than a width other than 0.
func printTable(w io.Writer, rows []Row, width int) error {
	t := statusTable{rows: slices.Clone(rows), headings: slices.Clone(statusHeadings)}
	if width > 0 && t.width() > width {
		slices.SortStableFunc(t.rows, func(a, b Row) int { return cmp.Compare(a.Label(), b.Label()) })
		t.fit(width)
	}
	_, err := io.WriteString(w, t.text()+Wrapped(t.omissions(), width))
	return err
}

func (t *statusTable) text() string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 4, columnGap, ' ', 0)
	fmt.Fprintln(table, strings.Join(t.headings, "\t"))
	for _, r := range t.rows {
		cells := cellsOf(&r)
		if !slices.Contains(t.headings, "ENDPOINT") {
			cells["NAME"] = r.Label() // a row without a name must remain recognizable
		}
		var line []string
		for _, heading := range t.headings {
			line = append(line, cells[heading])
		}
		fmt.Fprintln(table, strings.Join(line, "\t"))
	}
	_ = table.Flush() // a strings.Builder never fails
	return text.String()
}

func (t *statusTable) width() (widest int) {
	for line := range strings.SplitSeq(t.text(), "\n") {
		widest = max(widest, utf8.RuneCountInString(line))
	}
	return widest
}

// fit omits columns until the table is at most width wide, or has no column left that may be omitted.
func (t *statusTable) fit(width int) {
	omit := func(heading string, omitted *[]string) {
		if i := slices.Index(t.headings, heading); i >= 0 && t.width() > width {
			t.headings = slices.Delete(t.headings, i, i+1)
			*omitted = append(*omitted, heading)
		}
	}
	for _, heading := range []string{"COMMIT", "FSYNC"} { // etcd and idle members report no latency
		if !slices.ContainsFunc(t.rows, func(r Row) bool { return cellsOf(&r)[heading] != "-" }) {
			omit(heading, &t.equal)
		}
	}
	for _, heading := range omitIfEqual {
		if t.agrees(heading) {
			omit(heading, &t.equal)
		}
	}
	for _, heading := range omitIfDifferent {
		omit(heading, &t.different)
	}
}

// agrees reports whether a column has at most one value. The dash of a member that doesn't respond is no value.
func (t *statusTable) agrees(heading string) bool {
	values := map[string]bool{}
	for _, r := range t.rows {
		if cell := cellsOf(&r)[heading]; cell != "-" || Answered(r) {
			values[cell] = true
		}
	}
	return len(values) <= 1
}

// omissions names the omitted columns, or returns "".
func (t *statusTable) omissions() string {
	var lists []string
	if len(t.equal) > 0 {
		lists = append(lists, strings.Join(t.equal, ", ")+" (no differences)")
	}
	if len(t.different) > 0 {
		lists = append(lists, strings.Join(t.different, ", ")+" (different)")
	}
	if lists == nil {
		return ""
	}
	return "--wide adds " + strings.Join(lists, " and ")
}

// Wrapped returns a paragraph that begins with an empty line and fits width if possible, or "" for an empty text.
func Wrapped(text string, width int) string {
	lines := wordwrap.Lines(text, cmp.Or(width, math.MaxInt))
	if lines == nil {
		return ""
	}
	return "\n" + strings.Join(lines, "\n") + "\n"
}
