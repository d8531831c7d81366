package browser

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A desktop and a phone.
var sizes = [][2]int64{{1366, 768}, {420, 800}}

// inView holds if an element is inside the window, and the step buttons of a narrow window don't cover the element.
func inView(selector string) string {
	return `((box, steps) => box.height > 0 && box.top >= -1 && box.bottom <= 1 + (steps.bottom >= innerHeight ? steps.top : innerHeight))(` +
		query(selector) + `.getBoundingClientRect(), ` + query("#steps") + `.getBoundingClientRect())`
}

// messageUntil presses "Next message" until the explanation has a phrase, and returns the number of presses. Each press must
// show another message, whose explanation must come into view.
func (p tab) messageUntil(phrase string) int {
	p.Helper()
	const shown = `document.getElementById("clock").textContent + document.querySelector(".pill.chosen")?.title`
	for presses := 1; presses <= 30; presses++ {
		before := ask[string](p.T, p.ctx, shown)
		p.click("#next-message")
		p.await(query("#why[aria-busy=false]") + " && " + inView("#why"))
		if ask[string](p.T, p.ctx, shown) == before || !p.is(`document.body.dataset.selected === "ask" || `+query(".pill.chosen")) {
			p.Fatalf("press %d shows no new message: %s", presses, p.text("#why"))
		}
		if strings.Contains(p.text("#why"), phrase) {
			return presses
		}
	}
	p.Fatalf("no message says %q", phrase)
	return 0
}

// TestNextMessage follows a write, a refused vote and a joint configuration from message to message.
func TestNextMessage(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	for _, size := range sizes {
		p.do(chromedp.EmulateViewport(size[0], size[1]))
		p.show("#story=one-put")
		presses := p.messageUntil("Entry 4 of term 1 put x = blue")
		p.screenshot(fmt.Sprint("message-write-", size[0]))
		first := p.text("#why")
		p.press("m")
		p.await(query("#why") + ".textContent !== " + strconv.Quote(first))
		p.press("M")
		p.await(query("#why") + ".textContent === " + strconv.Quote(first))
		if presses += p.messageUntil("advances its commit index from 3 to 4"); presses > 5 {
			t.Errorf("a write takes %d presses until it commits", presses)
		}

		p.show("#story=election")
		p.pageUntil("may it vote for n5")
		p.press(kb.PageUp)
		p.messageUntil("has already voted for")
		p.screenshot(fmt.Sprint("message-vote-", size[0]))

		p.show(fragmentOf("preset textbook\ncampaign 1\nput x 1\nadd 4\nexpect caught-up 4\nwait 100ms\ntell Now.\npromote 4 replacing 3\nwait 5ms"))
		p.messageUntil("A joint configuration needs both majorities")
		p.screenshot(fmt.Sprint("message-joint-", size[0]))
		if p.is("document.documentElement.scrollWidth > innerWidth") {
			t.Errorf("at %v, the page is too wide", size)
		}
	}
}

// TestFaultsAreVisible: faults mark their members, and the events name the faults and a repair in words.
func TestFaultsAreVisible(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	for _, size := range sizes {
		p.do(chromedp.EmulateViewport(size[0], size[1]))
		p.show(fragmentOf("preset textbook\nnodes 5\nset Replica.HashEntries 2\ncampaign 1\nexpect leader 1\nname old leader\nput x 1\ndiskfull old\nstall 2 apply 1s\nspoil 3\ntell Now.") + "&view=events")
		for node, label := range []string{"disk full", "apply stalled", "bad memory"} {
			member := fmt.Sprintf("[data-key=member-%d]", node+1)
			if p.text(member+" .faulty") != label || !p.is(query(member+" .fault")+".checkVisibility()") {
				t.Errorf("n%d shows %q, want %q", node+1, p.text(member), label)
			}
		}
		if events := p.text("#log"); p.count(".member .fault") != 3 || !strings.Contains(events, "The disk of n1 fills up") || strings.Contains(events, "diskfull") {
			t.Errorf("%d marks, and the events %q", p.count(".member .fault"), events)
		}
		p.screenshot(fmt.Sprint("faults-", size[0]))
		p.click("[data-key=member-2]")
		p.await(query("#why") + `.textContent.includes("Its state machine is stalled") && ` + inView("#why"))

		p.show("#story=rot-in-turn&view=events&t=2000000")
		p.stepUntil("#log .repair")
		if events := p.text("#log"); !strings.Contains(events, "n1 finds corrupt data in its WAL, at entries 3 to 4") {
			t.Errorf("the events are %q", events)
		}
		p.center(query("#log"))
		p.screenshot(fmt.Sprint("repair-", size[0]))
	}
}

// TestSavedLesson saves a lesson without its rule and with an action, and opens the file as its reader does, on a phone.
func TestSavedLesson(t *testing.T) {
	p := open(t, explore(t, binary(t))+"#story=one-put&bug=10a")
	p.pageUntil("Without the rule")
	p.click("[data-key=member-3]")
	p.tool("Crash")
	dir, hash := p.saveEndingIn("rule-removed\n"), p.text("#hash")
	p.do(chromedp.EmulateViewport(420, 800))
	address := explore(t, binary(t), filepath.Join(dir, "scenario.txt"))
	if len(address) > 80 {
		t.Errorf("the printed address has %d bytes", len(address))
	}
	p.visit(address)
	if p.text("#hash") != hash || !p.is(query("#removed")+".checkVisibility()") {
		t.Errorf("the reader has the run %s instead of %s: %s", p.text("#hash"), hash, p.text("#story"))
	}
	p.click("#all-panels")
	for _, text := range []string{"correct answer", "next step", "end of the narration"} {
		p.do(execute("scrollTo(0, document.documentElement.scrollHeight)"))
		p.click("#next")
		if !p.is(inView("#words")) {
			t.Errorf("the %s is out of view", text)
		}
	}
	p.screenshot("saved-420")
	p.do(execute(`(c => (c.value = c.max, c.dispatchEvent(new Event("input"))))(` + query("#cursor") + `)`))
	if !p.is(`parseFloat(`+query("#clock")+`.textContent) > 2`) || !strings.Contains(p.text("#tell"), "narration has stopped") {
		t.Errorf("the run ends at %s: %s", p.text("#clock"), p.text("#story"))
	}
}

// TestSpaceAfterClick: Space plays after a click on an action, and presses a button that the keyboard has reached.
func TestSpaceAfterClick(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	p.click("[data-key=member-2]")
	p.tool("Isolate")
	for _, want := range []string{"Pause", "Play"} {
		p.press(" ")
		if p.text("#play") != want || p.count("#done li") != 1 {
			t.Fatalf("after Space, the button says %q, and the actions are %q", p.text("#play"), p.text("#done"))
		}
	}
	p.tabTo("#rule")
	p.press(" ")
	if p.text("#play") != "Play" || p.count("#story.without") != 1 {
		t.Errorf("Space doesn't press the focused button: %s", p.text("#story"))
	}
}

// TestRuleKeepsActions compares the same action with and without a lesson's rule.
func TestRuleKeepsActions(t *testing.T) {
	p := open(t, explore(t, binary(t), "minority"))
	p.press(kb.PageDown)
	p.click("[data-key=member-1]")
	p.tool("Isolate")
	done, clock, hash := p.text("#done"), p.text("#clock"), p.text("#hash")
	for _, withRule := range []bool{false, true} {
		p.click("#rule")
		if p.text("#done") != done || p.text("#clock") != clock || (p.text("#hash") == hash) != withRule {
			t.Errorf("with the rule: %v; the run %s has %q at %s, want %q at %s", withRule, p.text("#hash"), p.text("#done"), p.text("#clock"), done, clock)
		}
		p.screenshot(fmt.Sprint("actions-with-rule-", withRule))
	}
}
