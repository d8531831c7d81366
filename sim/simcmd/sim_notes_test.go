package simcmd

import (
	"os"
	"strings"
	"testing"
)

func TestNotesOnIgnoredInput(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("mine.txt", []byte("closing off\ncampaign 1\nexpect leader\nclaim leads 1"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, head := range map[string]string{"quiet.txt": "", "swarm.txt": "swarm\n"} {
		if err := os.WriteFile(name, []byte(head+"faults crash\nclosing off\nwait 10ms"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const claims = "claims are checked only with the scenario's own seed, 1"
	for _, c := range []struct {
		args, note string
		printed    bool
	}{
		{"--scenario mine.txt --nodes 5", "--nodes has no effect", true},
		{"--scenario mine.txt --faults crash", "--faults has no effect", true},
		{"--scenario mine.txt", "has no effect", false},
		{"--scenario quiet.txt", "the faults line has no effect", true},
		{"sweep quiet.txt --seeds 1", "the faults line has no effect", true},
		{"--scenario swarm.txt", "has no effect", false},
		{"--scenario mine.txt --seeds 1..2", claims, true},
		{"--scenario mine.txt --seed 2 -o json", claims, true},
		{"sweep mine.txt --seeds 2..3", claims, true},
		{"--scenario mine.txt -o json", claims, false},
		{"sweep mine.txt --seeds 1", claims, false},
	} {
		if out, err := sub(t, strings.Fields(c.args)...); err != nil || strings.Contains(out, c.note) != c.printed {
			t.Errorf("%s: want the note %q: %v; got error %v and\n%s", c.args, c.note, c.printed, err, out)
		}
	}
	if _, err := sub(t, "mine.txt"); err == nil || !strings.Contains(err.Error(), "use --scenario mine.txt") {
		t.Errorf("a scenario as an argument: %v", err)
	}
}
