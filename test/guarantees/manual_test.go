package guarantees

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/reference"
)

const (
	page  = "../../docs/guarantees.md"
	begin = "<!-- Generated from test/guarantees by make reference. Do not edit. -->"
	end   = "<!-- End of the generated table. -->"
)

// TestReference compares the manual's list of stale answers with the table.
func TestReference(t *testing.T) {
	stored, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(strings.ReplaceAll(string(stored), "\r\n", "\n"), begin)
	_, tail, ok := strings.Cut(rest, end)
	if !ok {
		t.Fatalf("%s lacks the lines %q and %q", page, begin, end)
	}
	reference.Check(t, page, head+begin+"\n"+staleAnswers()+"\n"+end+tail)
}

// staleAnswers returns a Markdown table of the calls for which a member's own state decides anything.
func staleAnswers() string {
	dataText := map[source]string{none: "none", quorum: "confirmed", member: "**can be stale**"}
	permissionText := map[source]string{none: "none", quorum: "confirmed", member: "**can be stale**", memberAlone: "**can be stale**, and so can a denial"}
	text := reference.Header("calls", "data", "permission")
	for _, data := range []source{member, quorum, none} {
		for _, permission := range []source{member, memberAlone, quorum, none} {
			if data != member && permission != member && permission != memberAlone {
				continue
			}
			var names []string
			for _, r := range table(&scene{}) {
				if r.data == data && r.permission == permission {
					names = append(names, r.name())
				}
			}
			if len(names) > 0 {
				text += reference.Row(strings.Join(names, ", "), dataText[data], permissionText[permission])
			}
		}
	}
	return text
}
