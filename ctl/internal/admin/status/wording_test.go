package status

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// findingsFor returns the findings that status prints for rows.
func findingsFor(rows ...Row) []Finding {
	judge(rows)
	addCommands(rows)
	return findingsOf(rows)
}

func TestEveryProblemHasConditionCauseAndCommand(t *testing.T) {
	down := errors.New("connection refused")
	faults := []func(*Row){
		silent(down), silent(conn.ErrSilent), silent(errNotStarted), silent(errOtherData), silent(conn.AnswerError{Err: down}),
		noting("etcdserver: no leader"), noting("memberID:1 alarm:NOSPACE"), noting("memberID:1 alarm:CORRUPT"), noting("memberID:9 alarm:CORRUPT"),
		func(r *Row) { r.readErr = down },
		func(r *Row) { r.Applied = 0 },
		func(r *Row) { r.Member, r.outsider = nil, true; r.fail(down) },
		func(r *Row) { r.Member = nil; r.fail(conn.AnswerError{Err: down}) },
	}
	for _, code := range reason.Codes() {
		text := reason.Condition{Code: code, Text: "the cause"}.String()
		faults = append(faults, noting(text), noting(text, "etcdserver: no leader"), silent(&conn.WaitingError{Address: "a", Reason: text}))
	}
	condition := regexp.MustCompile(`^(alarm at .+|[a-c, ]+ (is|are|has|have|can't) \w.+)$`)
	command := regexp.MustCompile(`^.*(\n.*)?(holdfast [a-z]+|systemctl start|journalctl -u)`) // in the first two steps
	states := map[string]bool{}
	for _, fault := range faults {
		for _, others := range []func(*Row){func(*Row) {}, silent(down), fault} {
			rows := []Row{rowOfMember(1, "a", fault), rowOfMember(2, "b", others), rowOfMember(3, "c", others)}
			for _, f := range findingsFor(rows...) {
				if f.Problem && (!condition.MatchString(f.Headline) || f.Cause == "" || !command.MatchString(f.Next)) {
					t.Errorf("%+v", f)
				}
			}
			states[rows[0].State] = true
		}
	}
	for state := range conditionByState {
		if !states[state] && state != "split" { // a split needs two leaders
			t.Errorf("no case has the state %s", state)
		}
	}
}

func TestCauseNamesThePeers(t *testing.T) {
	down := silent(errors.New("refused"))
	alone := noting("[peers-unreachable] none can be reached (2: refused; 3: refused)", "etcdserver: no leader")
	f := findingsFor(rowOfMember(1, "a", alone), rowOfMember(2, "b", down), rowOfMember(3, "c", down))
	if got, want := f[0].Headline+": "+f[0].Cause, "a has no leader: none can be reached (b: refused; c: refused)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := f[1].Headline, "b, c are unreachable"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSlowDiskIsNamed(t *testing.T) {
	syncs := func(p99 float64, slow uint64) func(*Row) {
		return func(r *Row) {
			r.addReport(&reason.Report{Name: r.Name, Member: r.ID, Sync: reason.Latency{Count: 100, P99Seconds: p99, Slow: slow}})
		}
	}
	rows := []Row{rowOfMember(1, "a", syncs(0.1, 100)), rowOfMember(2, "b", syncs(0.0012, 0)), rowOfMember(3, "c", syncs(0.25, 9)), rowOfMember(4, "etcd")}
	judge(rows)
	var page strings.Builder
	if err := errors.Join(printStatus(&page, &page, rows, style{}), verdict(rows)); err != nil {
		t.Fatal(err)
	}
	want := `(?s)FSYNC +COMMIT\n.* 100ms +-\n.* 1.2ms +-\n.* 250ms +-\n.* - +-\n\nnotice for a, c: slow disk: .* up to 250ms; the limit is 32ms\n.*holdfast bench fsync`
	if !regexp.MustCompile(want).MatchString(page.String()) {
		t.Errorf("got:\n%s", &page)
	}
}
