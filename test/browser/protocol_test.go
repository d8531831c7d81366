package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// TestProtocolFailure follows the command that a failing seed prints.
func TestProtocolFailure(t *testing.T) {
	out, _ := exec.Command(binary(t), "sim", "--protocol", "flexible-raft", "--nodes", "5", "--seeds", "1..500", "--report", t.TempDir(),
		"--set", "Protocol.ElectionQuorum=3", "--set", "Protocol.ReplicationQuorum=2").CombinedOutput() // the exit code reports the failure
	commands := regexp.MustCompile(`holdfast explore (.*)`).FindAllStringSubmatch(string(out), -1)
	if len(commands) < 2 {
		t.Fatalf("no commands for the seed and the shrunk scenario:\n%s", out)
	}
	for _, command := range [][]string{commands[0], commands[len(commands)-1]} {
		p := open(t, explore(t, binary(t), strings.Fields(command[1])...))
		p.await(query("#verdict.failed"))
		if p.count(".member") != 5 || p.count(".member.leader") == 0 || p.count(".entry") == 0 || !strings.Contains(p.text("#why"), "Failed check") {
			t.Errorf("%s shows:\n%s", command[0], p.text("main"))
		}
		p.press(kb.ArrowLeft)
		p.await("!" + query("#verdict.failed"))
	}
}

// Every action that the page offers works on a protocol, and the page's command repeats the run.
func TestProtocolActions(t *testing.T) {
	p := open(t, explore(t, binary(t), "--protocol", "short-raft", "--seed", "2", "--nodes", "3", "--faults", "loss"))
	for _, fragment := range []string{"#sandbox=3", "#seed=2"} {
		p.show(fragment)
		p.stepUntil(".entry.committed")
		p.click("#write")
		p.click(".member.follower")
		if tools := p.text("#tools"); strings.Contains(tools, "Corrupt") || strings.Contains(tools, "Add a member") {
			t.Errorf("the page offers %s", tools)
		}
		for _, tool := range []string{"Slow disk", "Time out", "Isolate", "Reconnect all", "Pause 1 s", "Crash", "Restart"} {
			before := p.text("#hash")
			p.tool(tool)
			if p.text("#hash") == before {
				t.Fatalf("%s in %s had no effect: %s", tool, fragment, p.text("#message"))
			}
			p.press(kb.ArrowRight)
		}
	}
	p.replays(t.TempDir())
}

// A user's module has a protocol in which two members apply different commands: first without a view, then with a view.
func TestProtocolInOwnModule(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the simulator")
	}
	dir := filepath.Join(t.TempDir(), "gossip")
	if err := os.CopyFS(dir, os.DirFS("testdata/gossip")); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(binary(t), "sim", "init", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := open(t, explore(t, binary(t), "--protocol", dir, filepath.Join(dir, "split.txt")))
	p.await(query("#verdict.failed"))
	if p.count(".entry") != 6 || p.count(".entry.disputed") != 3 || p.is(query(".member .term")+".checkVisibility()") {
		t.Errorf("the page shows:\n%s", p.text("main"))
	}
	p.click("[data-key=member-2]")
	if why := p.text("#why"); !strings.Contains(why, "<b>applies</b> index 2") || !strings.Contains(why, "from n1: Rumor") {
		t.Errorf("the member's events are %q", why)
	}
	p.visit(explore(t, binary(t), "--protocol", filepath.Join(dir, "viewed"), filepath.Join(dir, "split.txt")))
	if first, third := p.text("[data-key=entry-1-2] b"), p.text("[data-key=entry-3-2] b"); first != "x=2" || third != "x=3" {
		t.Errorf("two entries with the same index and term are shown as %q and %q", first, third)
	}
}

func TestStuckMember(t *testing.T) {
	file := filepath.Join(t.TempDir(), "stuck.txt")
	scenario := "nodes 3\nelection 30s heartbeat 20ms\nisolate 3\ncampaign 1\nput a 1\nuncut 1>3\nexpect caught-up 3 within 1s\n"
	if err := os.WriteFile(file, []byte(scenario), 0o644); err != nil {
		t.Fatal(err)
	}
	p := open(t, explore(t, binary(t), "--protocol", "short-raft", file))
	p.await(query("[data-key=member-3].lit"))
	if why := p.text("#why"); !strings.Contains(why, "n3 sends 25 times to n1 (lost)") || !strings.Contains(why, "nextIndex = {") {
		t.Errorf("the failure's steps are %q", why)
	}
	p.click("[data-key=member-3]")
	if why := p.text("#why"); !strings.Contains(why, "n3 changes timer: ") {
		t.Errorf("the member's events are %q", why)
	}
}
