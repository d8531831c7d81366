package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// threeRows returns healthy members in the order n3, n1, n2.
func threeRows() (rows []Row) {
	for _, n := range []int{3, 1, 2} {
		rows = append(rows, Row{
			Endpoint: fmt.Sprintf("http://127.0.0.1:720%d", n), Name: fmt.Sprint("n", n), ID: fmt.Sprint("7371b5780174e71", n), Role: "follower", State: "ok",
			Term: 1, Index: 4, Applied: 4, Revision: 2, DBBytes: 20_000, Cluster: "611823a2cb1e86b1", Lineage: "7629d913d3a4ccc5", Release: "0.9.0",
		})
	}
	return rows
}

func tableLines(t *testing.T, rows []Row, width int) []string {
	t.Helper()
	var page strings.Builder
	if err := printTable(&page, rows, width); err != nil {
		t.Fatal(err)
	}
	return strings.Split(page.String(), "\n")
}

func TestTableFitsEveryWidth(t *testing.T) {
	rows := threeRows()
	whole := tableLines(t, rows, 0)
	if len(strings.Fields(whole[0])) != 15 || !strings.Contains(whole[1], " n3 ") || len(whole) != 5 {
		t.Fatalf("a pipe must get all columns in the order of the rows:\n%s", strings.Join(whole, "\n"))
	}
	for width := 25; width < 200; width++ {
		lines := tableLines(t, rows, width)
		page := strings.Join(lines, "\n")
		switch {
		case width >= len(whole[0]) && !slices.Equal(lines, whole):
			t.Fatalf("the table has changed, although it fits %d columns:\n%s", width, page)
		case slices.ContainsFunc(lines, func(line string) bool { return len(line) > width }):
			t.Fatalf("wider than %d:\n%s", width, page)
		case width < len(whole[0]) && !(strings.Contains(lines[1], "n1") && strings.Contains(lines[3], "n3") && strings.Contains(page, "--wide")):
			t.Fatalf("want sorted rows, and the flag:\n%s", page)
		}
	}
}

func TestNarrowTableKeepsDifferences(t *testing.T) {
	down := func(r *Row) {
		*r = Row{Endpoint: r.Endpoint, Name: r.Name, ID: r.ID, Role: UnreachableRole, State: "away"}
	}
	for _, c := range []struct {
		width int
		edit  func(*Row)
		want  string
	}{
		{120, func(*Row) {}, "ENDPOINT NAME ID ROLE STATE TERM INDEX APPLIED REVISION SIZE RELEASE"},
		{80, func(*Row) {}, "ENDPOINT NAME ID ROLE STATE REVISION"},
		{80, down, "ENDPOINT NAME ID ROLE STATE REVISION"},
		{80, func(r *Row) { r.Release = "" }, "ENDPOINT NAME ID ROLE STATE RELEASE"},
		{80, func(r *Row) { r.Lineage, r.Revision = "0123456789abcdef", 9 }, "ENDPOINT NAME ROLE STATE REVISION LINEAGE"},
	} {
		rows := threeRows()
		c.edit(&rows[0])
		if got := strings.Join(strings.Fields(tableLines(t, rows, c.width)[0]), " "); got != c.want {
			t.Errorf("%+v at %d columns: got %s, want %s", rows[0], c.width, got, c.want)
		}
	}
}

func TestNarrowTableIdentifiesAnEndpointWithoutAName(t *testing.T) {
	rows := append(threeRows(), Row{Endpoint: "10.0.0.9:2379", Role: UnreachableRole, State: "unlisted"})
	if lines := tableLines(t, rows, 40); strings.Contains(lines[0], "ENDPOINT") || !strings.HasPrefix(lines[1], "10.0.0.9:2379") {
		t.Errorf("want the endpoint as the name:\n%s", strings.Join(lines, "\n"))
	}
}
