package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// search runs the lesson's search, and requires words in its result.
func (p tab) search(want string) {
	p.Helper()
	p.click("#search-begin")
	p.await(query("#search[aria-busy=false] #depths i"))
	if got := p.text("#searched"); !strings.Contains(got, want) {
		p.Fatalf("the search ends with %q, want %q", got, want)
	}
}

func TestSearchFindsFigure8(t *testing.T) {
	p := open(t, explore(t, binary(t), "search"))
	p.search("Complete within these bounds")
	p.click("#rule")
	p.search("A check fails")
	p.click("#search-begin")
	p.await(query("#search[hidden]"))
	for step := 0; !strings.Contains(p.text("#tell"), "no log has that write"); step++ {
		if tell := p.text("#tell"); step > 30 || p.count("#verdict.failed") != 0 || strings.Contains(tell, "{") || p.is(overflow) {
			t.Fatalf("want step %d in words, without a failure, and within the window; the page shows:\n%s", step, p.text("main"))
		}
		p.press(kb.PageDown)
	}
	if p.count(".entry.lit") != 3 || strings.Contains(p.text(".row[data-node='1']"), "k=1") {
		t.Errorf("want three marked entries in the place of the write; the page shows:\n%s", p.text("main"))
	}
	p.press(kb.PageDown)
	p.await(query("#verdict.failed"))
	if !strings.Contains(p.text("#verdict.failed"), "acknowledgement") || !strings.Contains(p.text("#verdict"), "State Machine Safety") ||
		!strings.Contains(p.text("#why"), "commits entry 2") || p.is(overflow) {
		t.Errorf("want the loss of an acknowledged write; the page shows:\n%s", p.text("main"))
	}
	replay := exec.Command(binary(t), strings.Fields(p.text("#command code"))[1:]...)
	replay.Dir = p.saveEndingIn("step deliver 3>2 4\n")
	if out, err := replay.CombinedOutput(); err == nil || !strings.Contains(string(out), "received an acknowledgement") {
		t.Errorf("the saved counterexample: %v\n%s", err, out)
	}
	p.click("#rule")
	p.await(query("#search:not([hidden])"))
}

// With a replication quorum of 1, a deposed leader serves a stale read. The missed entry is far from the ends of the
// logs, and terms 1 and 8 have the same color.
func TestStaleReadIsMarked(t *testing.T) {
	file := filepath.Join(t.TempDir(), "stale.txt")
	text := "nodes 3\nelection 30s heartbeat 20ms\nset Protocol.ElectionQuorum 2\nset Protocol.ReplicationQuorum 1\n" +
		"campaign 1\nexpect leads 1\nput x 1 on 1\nwait 50ms\nisolate 1\n" + strings.Repeat("campaign 2\n", 7) +
		"expect leads 2\nburst 2 times 30\nput x 2 on 2 as newer\nburst 2 times 30\nwait 50ms\nsend get x on 1 as stale\nwait 50ms\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := open(t, explore(t, binary(t), "--protocol", "flexible-raft", file))
	p.await(query("#verdict.failed"))
	if p.count(".ask") != 2 || !strings.Contains(p.text(".ask.read.lit"), "got 1") || p.text(".entry.lit b") != "x=2" ||
		p.count(".row[data-node='1'] .absent") != 1 || !strings.Contains(p.text("#why"), "n1 accepts the read") {
		t.Errorf("the page shows:\n%s", p.text("main"))
	}
	band := func(entry string) string {
		return ask[string](t, p.ctx, "getComputedStyle("+query(entry+" i")+`, "::after").backgroundImage`)
	}
	if old := band("[data-key=entry-1-2]"); old == band(".entry.lit") || p.text(".entry.lit i") != "8" {
		t.Errorf("terms 1 and %s both have the band %s", p.text(".entry.lit i"), old)
	}
}
