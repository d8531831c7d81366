package docs

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// tutorial returns the two parts of the page.
func tutorial(t *testing.T) (local, operated string) {
	local, operated, found := strings.Cut(readFile(t, "docs/tutorial.md"), "\n## Part 2")
	if !found {
		t.Fatal("the tutorial has no part 2")
	}
	return local, operated
}

// watchEvent matches a line that `holdfast watch` prints.
var watchEvent = regexp.MustCompile(`(?m)^\d+\t(PUT|DELETE)\t.*[^\t\n]`)

// TestTutorialWithLocalCluster runs part 1. A command that runs until Ctrl-C gets a log file in place of a terminal.
func TestTutorialWithLocalCluster(t *testing.T) {
	port, err := strconv.Atoi(freeRowOfPorts(t)) // before Parallel, so that no other page takes a port from the row
	if err != nil {
		t.Fatal(err)
	}
	t.Parallel()
	s := newSession(t)
	address := func(member int) string { return fmt.Sprint("127.0.0.1:", port+10*member) }
	s.localize = strings.NewReplacer(
		// With the default election timeout, a stalled member could cause a later change of leader than the kill does.
		"holdfast local", fmt.Sprint("TMPDIR=$PWD ETCD_ELECTION_TIMEOUT=5000 holdfast local --port ", port),
		"/tmp/", s.folder+"/",
		"holdfast console", "holdfast console --listen "+proc.UnusedAddress(t),
		"127.0.0.1:2379", address(0), "127.0.0.1:2389", address(1), "127.0.0.1:2399", address(2),
		"LOCAL_PID", "$(jobs -p %1)",
		"PID", `$(awk '$1 == "n2" && $3 == "pid" { print $4 }' local.log)`,
	).Replace
	page, _ := tutorial(t)
	for _, st := range blocksOf(page) {
		if stays.MatchString(st.commands) {
			s.followInTerminal(st)
			continue
		}
		if strings.HasPrefix(st.commands, "kill -9 PID") { // the page shows n2 as the leader
			s.paste("until holdfast status | grep -q ' n2 .* leader '; do holdfast move-leader n2 || sleep 1; done")
		}
		if strings.HasPrefix(st.commands, "kill -USR1") { // the reader copies the command from the report of the exit
			s.paste("until grep -q '^n2 exited' local.log; do sleep 0.2; done")
		}
		s.follow(st)
	}
	s.paste("holdfast status 2>&1 | grep 'last change of leader: .* from n2 to '") // resembles ignores this line
	shown := watchEvent.FindAllString(page, -1)
	poll.Within(t, poll.Limit, func() error {
		if got := watchEvent.FindAllString(s.try("cat watch.log"), -1); len(got) == 0 || !slices.Equal(got, shown) {
			return fmt.Errorf("the watch printed %q, but the page shows %q", got, shown)
		}
		return nil
	})
}

// followInTerminal starts a step's last command, such as `holdfast watch`, with its output in watch.log. It waits until the
// output has each line that the step shows.
func (s *session) followInTerminal(st step) {
	s.t.Helper()
	last := strings.LastIndex(st.commands, "\n") + 1
	log := strings.Fields(st.commands[last:])[1] + ".log"
	s.paste(stays.ReplaceAllString(st.commands, " &>"+log+" &"))
	poll.Within(s.t, poll.Limit, func() error {
		got := s.try("cat " + log)
		for want := range strings.Lines(s.localize(st.shown)) {
			if !slices.ContainsFunc(strings.Split(got, "\n"), func(line string) bool { return resembles(line, want) }) {
				return fmt.Errorf("%s has not printed %q, but:\n%s", st.commands[last:], want, got)
			}
		}
		return nil
	})
}

// TestTutorialWithTLS runs part 2.
func TestTutorialWithTLS(t *testing.T) {
	t.Parallel()
	s, outputs := newSession(t), 0
	_, page := tutorial(t)
	for _, st := range blocksOf(page) {
		if strings.HasPrefix(st.commands, "kill -9 $(cat n3.pid)") { // the page shows the put on n3's disk, which a quorum needn't include
			s.paste("until grep -q /app/host n3/member/wal/*.wal; do sleep 0.2; done")
		}
		s.follow(st)
		if st.shown != "" {
			outputs++
		}
		if strings.HasPrefix(st.shown, "OK revision") { // the text explains that the revision has jumped
			s.paste(`test $(holdfast put /app/host db3 | cut -d ' ' -f 3) -gt 1000000000`)
			s.paste(`holdfast watch /app/ --prefix --rev 10 2>&1 | grep 'compacted'`)
		}
	}
	if outputs < 5 {
		t.Errorf("only %d outputs were found on the page", outputs)
	}
}

// TestRecoveryProcedures runs the blocks of docs/recovery.md on the tutorial's cluster. The tutorial's paths replace
// those of the Linux package, and a shell function replaces systemctl.
func TestRecoveryProcedures(t *testing.T) {
	t.Parallel()
	s, steps := newSession(t), readSteps(t, "docs/recovery.md")
	if len(steps) != 5 {
		t.Fatalf("the page has %d blocks, and this test runs 5", len(steps))
	}
	plan, recoverBest, rejoin, restore, undo := steps[0], steps[1], steps[2], steps[3], steps[4]
	_, operated := tutorial(t)
	for _, st := range blocksOf(operated)[:2] {
		s.follow(st)
	}
	s.paste(`stop() { kill $(cat $1.pid); wait $(cat $1.pid); }; systemctl() { $1 $machine; }`)
	emptyDisk := ""
	on := func(st step, machines ...string) {
		t.Helper()
		for _, m := range machines {
			commands := strings.NewReplacer("/var/lib/holdfast", m, "/etc/holdfast/holdfast.yaml", m+".yaml").Replace(st.commands)
			if m == emptyDisk {
				commands = strings.ReplaceAll(commands, "# fails on an empty disk", "&& false") // only success now counts as a failure
			}
			s.paste("machine=" + m + "\n" + commands)
		}
	}
	expect := func(value string) {
		t.Helper()
		s.paste(`ready; for e in ${HOLDFAST_ENDPOINTS//,/ }; do test "$(holdfast get /app/host --endpoints $e)" = ` + value + "; done")
	}

	s.paste("holdfast backup backups; cp backups/*.db backup.db; holdfast put /app/host db2")
	on(restore, "n1", "n2", "n3")
	s.paste("start n1; start n2; start n3")
	expect("db1")

	s.paste("stop n1; stop n2; stop n3; N=1")
	on(undo, "n1", "n2", "n3")
	s.paste("start n1; start n2; start n3")
	expect("db2")

	// n2 returns to a copy that lacks the last write, and n3 loses its disk.
	s.paste("stop n2; cp -r n2 old; start n2; ready; holdfast put /app/host db3")
	expect("db3")
	s.paste(`stop n1; stop n2; stop n3; rm -r n2 n3; mv old n2; mkdir n3; stop() { :; }`)
	emptyDisk = "n3"
	on(plan, "n1", "n2", "n3")
	on(recoverBest, "n1")
	s.paste("until holdfast health --endpoints ${HOLDFAST_ENDPOINTS%%,*}; do sleep 0.2; done")
	on(rejoin, "n2", "n3")
	expect("db3")
}
