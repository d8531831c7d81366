package docs

import (
	"strings"
	"testing"
)

func TestTutorial(t *testing.T) {
	t.Parallel()
	s, outputs := newSession(t), 0
	for _, st := range readSteps(t, "docs/tutorial.md") {
		if s.follow(st); st.shown != "" {
			outputs++
		}
	}
	if outputs < 4 {
		t.Errorf("only %d outputs were found on the page", outputs)
	}
	s.paste(`holdfast archive log archive | grep -E ' 5 .* delete '`) // as the text states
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
	for _, st := range readSteps(t, "docs/tutorial.md")[:2] {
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
