package status

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// rowsWith returns the members n1, n2 and so on. Each word is a priority or "down". A word that ends in L is a learner.
func rowsWith(words string) (rows []Row) {
	for i, word := range strings.Fields(words) {
		r := rowOfMember(uint64(i+1), fmt.Sprint("n", i+1))
		word, r.Member.IsLearner = strings.CutSuffix(word, "L")
		report := reason.Report{Name: r.Name, Member: r.ID, Settings: map[string]string{electionFlag: "2000"}}
		if priority, err := strconv.Atoi(word); err == nil {
			report.LeaderPriority = &priority
		}
		if word != "down" {
			r.addReport(&report)
		}
		r.State = "ok"
		rows = append(rows, r)
	}
	return rows
}

func TestPrioritiesInNotes(t *testing.T) {
	for members, want := range map[string]string{
		"0 0 0":      "",
		"9 10 -1 10": "\nleader priorities: 10 at n2, n4; 9 at n1; -1 at n3\n",
		"1 down":     "\nleader priorities: 1 at n1; not reported by n2\n",
	} {
		var page, notes strings.Builder
		err := printStatus(&page, &notes, rowsWith(members), style{priorities: true})
		if err != nil || notes.String() != want || strings.Contains(page.String(), "priorit") {
			t.Errorf("%s: got %v, the notes %q and\n%s", members, err, &notes, &page)
		}
	}
}

func TestNoteOfTransfer(t *testing.T) {
	for members, want := range map[string]string{
		"0 0 0":          "will not return: no voter has a higher",
		"0 5 9L":         "will not return: no voter has a higher",
		"5 0 0":          "will return to a healthy voter with a higher --leader-priority (5 at n1; 0 at n2), in 1m0s or later",
		"5 0 7":          "will move on to a healthy voter with a higher --leader-priority (7 at n3; 0 at n2)",
		"9 0 5":          "repeated moves lengthen that wait. To prevent the move, restart n2 with the highest priority.",
		"0 0 down":       "unless a voter that reports no --leader-priority (n3)",
		"5 down 0":       "n2 doesn't report its priority",
		"down down down": "instead of n1. $",
	} {
		got := TransferNote(rowsWith(members), 1, 2) + "$"
		if !strings.HasPrefix(got, "n2 is now the leader, instead of n1.") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}

func TestPrioritiesOfRealMembers(t *testing.T) {
	cluster := servertest.Start(t, 1, func(c *server.Config) { c.LeaderPriority = -7 })
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	expectRun(t, "status -o json", 0, `"leader_priority":-7`)
	if got := program.CombinedOutput(t, "status"); strings.Contains(got, "priorit") {
		t.Errorf("a script that counts the lines with \"leader\" would count the priorities:\n%s", got)
	}
	response, err := http.Get("http://" + cluster.Addr(0) + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if metrics, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(metrics), "\nholdfast_leader_priority -7\n") {
		t.Errorf("the metrics lack the priority (%v)", err)
	}
}
