package browser

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// overlaps describes the labels in the ring that touch an election timer or another label.
const overlaps = `(() => {
	const labels = [...document.querySelectorAll(".role > *, .client")].filter((e) => e.textContent && e.checkVisibility()).map((e) => ({e, box: e.getBoundingClientRect()}));
	const covered = [...document.querySelectorAll(".timer")].filter((t) => t.checkVisibility()).flatMap((t) => {
		const m = t.getScreenCTM(), c = new DOMPoint(t.cx.baseVal.value, t.cy.baseVal.value).matrixTransform(m);
		const outer = (t.r.baseVal.value + parseFloat(getComputedStyle(t).strokeWidth) / 2) * Math.hypot(m.a, m.b);
		return labels.filter(({box}) => Math.hypot(Math.max(box.left - c.x, 0, c.x - box.right), Math.max(box.top - c.y, 0, c.y - box.bottom)) < outer)
			.map(({e}) => e.textContent + " covers " + t.dataset.key);
	});
	const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
	return [...covered, ...labels.flatMap((a, i) => labels.slice(0, i).filter((b) => meet(a.box, b.box)).map((b) => a.e.textContent + " covers " + b.e.textContent))].join(", ");
})()`

// pictureText returns the picture's content, without the timers and the places of the messages.
const pictureText = `["left", "panels"].map((id) => document.getElementById(id).innerText).join() + [...document.querySelectorAll(".link, .entry")].map((e) => e.dataset.state || e.className)`

// TestLabelsLeaveTimersFree gives every member the widest labels, in rings of each size.
func TestLabelsLeaveTimersFree(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	for nodes := 2; nodes <= 9; nodes++ {
		p.show(fragmentOf(fmt.Sprintf("preset textbook\nnodes %d\nsend put x 1 on 1 by Ann\nsend put x 2 on 2 by Ben\nwait 10ms\ntell Now.", nodes)))
		if got := p.count(".timer"); got != nodes {
			t.Fatalf("%d timers of %d members", got, nodes)
		}
		for _, size := range [][2]int64{{375, 700}, {1920, 1080}, {1024, 768}} {
			p.do(chromedp.EmulateViewport(size[0], size[1]))
			problems := ask[string](t, p.ctx, `(() => {
				for (const role of document.querySelectorAll(".role")) {
					role.closest(".member").classList.add("pre-candidate");
					role.children[0].textContent = "pre-candidate";
					role.children[1].textContent = "pre-votes 1/7";
				}
				return `+overlaps+`;
			})()`)
			if problems != "" {
				t.Errorf("%d members at %v: %s", nodes, size, problems)
			}
		}
	}
}

// TestShortestTimerEndsFirst: the member with the marked arc, which is the shortest, becomes the first candidate.
func TestShortestTimerEndsFirst(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	p.press(kb.PageDown) // the second step introduces the timers
	shortest := ask[string](t, p.ctx, `[...document.querySelectorAll(".timer")].sort((a, b) => parseFloat(a.getAttribute("stroke-dasharray")) - parseFloat(b.getAttribute("stroke-dasharray")))[0].dataset.key`)
	marked := p.count(".timer.next") == 1 && p.count(".timer.next[data-key="+shortest+"]") == 1
	p.stepUntil(".member.candidate")
	if first := p.text(".member.candidate > b"); !marked || "timer-"+first[1:] != shortest {
		t.Errorf("%s is the first candidate; the shortest arc is %s, marked: %v", first, shortest, marked)
	}
}

// TestReplicationLesson follows a request from its client to the leader, and the response back, in a picture that grows.
func TestReplicationLesson(t *testing.T) {
	p := open(t, explore(t, binary(t), "first-minute"))
	const visible = `[".member", ".role", ".entry", ".term", "[data-part=timers]", "#inspector"].filter((s) => document.querySelector(s)?.getBoundingClientRect().width).join(" ")`
	if got := ask[string](t, p.ctx, visible); got != ".member" || p.count("#story.large") != 1 {
		t.Errorf("the first step shows %q", got)
	}
	p.click("[data-key=member-2]")
	if got := ask[string](t, p.ctx, visible); got != ".member .role .entry .term [data-part=timers] #inspector" {
		t.Errorf("a selection shows %q", got)
	}
	p.press(kb.Escape)
	// The leader is above the client. One event follows the step, while the message is still under way.
	for _, trip := range []struct {
		selector, text string
		up             bool
	}{{".letter.request", "x = old", true}, {".letter.response", "OK", false}} {
		p.stepUntil(trip.selector)
		for !p.is(query(trip.selector) + ".checkVisibility()") {
			p.click("#forth")
		}
		_, before := p.center(query(trip.selector))
		p.press(kb.PageDown)
		if _, after := p.center(query(trip.selector)); after == before || after < before != trip.up || p.text(trip.selector) != trip.text {
			t.Errorf("%q moves from the height %v to %v", p.text(trip.selector), before, after)
		}
	}
}

// TestRefusedChange: the picture shows that a leader refuses an operator, and the explanation has the reason.
func TestRefusedChange(t *testing.T) {
	p := open(t, explore(t, binary(t), "membership-2015"))
	p.stepUntil(`.route.refused[data-node="2"]`)
	p.click(".client.refused")
	p.await(query("#why") + `.textContent.includes("has not committed in its term")`)
}

// pageUntil goes through a lesson's steps until the text contains a phrase.
func (p tab) pageUntil(phrase string) {
	p.Helper()
	for !strings.Contains(p.text("#tell"), phrase) {
		if next := p.text("#next"); next != "Next" && next != "Answer" {
			p.Fatalf("no step says %q", phrase)
		}
		p.press(kb.PageDown)
	}
}

// TestPictureShowsTheText: the slow links and the messages that a step speaks of are in its picture.
func TestPictureShowsTheText(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	for _, c := range []struct {
		lesson, phrase, selector string
		count                    int
	}{
		{"election", "may it vote for n5", `.link:is([data-key=link-1-3], [data-key=link-3-5]) .degraded`, 2},
		{"bridge", "n3 refuses", ".pill.refuses", 1},
		{"stale-read", "sends heartbeats", ".pill.heartbeat.lost", 2},
	} {
		p.show("#story=" + c.lesson)
		p.pageUntil(c.phrase)
		if got := p.count(c.selector); got != c.count {
			t.Errorf("%s: the step with %q has %d of %s, want %d", c.lesson, c.phrase, got, c.selector, c.count)
		}
	}
}

// TestFirstScreen accepts both invitations of the first lesson.
func TestFirstScreen(t *testing.T) {
	address := explore(t, binary(t), "election")
	p := open(t, address)
	for _, size := range [][2]int64{{420, 800}, {1366, 768}} {
		p.do(chromedp.EmulateViewport(size[0], size[1]))
		p.visit(address)
		if !p.is(query("#begin")+".getBoundingClientRect().bottom < innerHeight && document.documentElement.scrollWidth <= innerWidth") ||
			p.text("#rule") != "Remove the rule “Sync a vote before sending it”" {
			t.Errorf("at %v: %s", size, p.text("main"))
		}
		p.screenshot(fmt.Sprint("first-", size[0]))
		p.click("#begin")
		p.await(query("#step") + `.textContent.startsWith("Step 2 ") && ` + query("#invitation[hidden]"))
	}
	p.press(kb.PageUp)
	p.await(query("#invitation:not([hidden])"))
	p.click("[data-key=member-2]")
	p.tool("Crash")
}

// screenshot saves the page if -screenshots is set.
func (p tab) screenshot(name string) {
	p.Helper()
	if *screenshots == "" {
		return
	}
	image := result(p.T, p.ctx, chromedp.CaptureScreenshot())
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), image, 0o644); err != nil {
		p.Fatal(err)
	}
}

// TestHeartbeatsStayVisible moves through a new leader's first messages in small steps. It ends at the moment when a
// heartbeat and a response are closest.
func TestHeartbeatsStayVisible(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	p.show("#sandbox=5")
	for _, size := range [][2]int64{{420, 800}, {1366, 768}} {
		p.do(chromedp.EmulateViewport(size[0], size[1]))
		gap := ask[float64](t, p.ctx, `(() => {
			const cursor = document.getElementById("cursor"), move = (to) => (cursor.value = to, cursor.dispatchEvent(new Event("input")));
			const boxes = (selector) => [...document.querySelectorAll(selector)].map((e) => e.getBoundingClientRect());
			let least = 100, when = 0;
			for (let at = 760; at < 1040; at += 2) {
				move(at);
				for (const a of boxes(".pill.heartbeat:not(.reply)")) for (const b of boxes(".pill.reply")) {
					const gap = Math.hypot((a.left + a.right - b.left - b.right) / 2, a.y - b.y) / a.height;
					if (gap < least) [least, when] = [gap, at];
				}
			}
			move(when);
			return least;
		})()`)
		p.screenshot(fmt.Sprint("heartbeats-", size[0]))
		if gap < 0.95 || gap > 1.5 {
			t.Errorf("at %v, a heartbeat and a response come within %.2f diameters; want them to meet without overlapping", size, gap)
		}
	}
}

// TestNoTermColorsBeforeTerms: members and entries are gray, the color of term 0, until a lesson introduces terms.
func TestNoTermColorsBeforeTerms(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	const colored = `[...document.querySelectorAll(".member, .entry")].map((e) => getComputedStyle(e)).some((s) => s.getPropertyValue("--term") !== s.getPropertyValue("--t0"))`
	for lesson, phrase := range map[string]string{"election": "election timer", "first-minute": "keeps a log"} {
		p.show("#story=" + lesson)
		p.pageUntil(phrase)
		if p.is(colored) {
			t.Errorf("%s has the color of a term before it introduces terms", lesson)
		}
		p.pageUntil("a new term")
		if !p.is(colored) {
			t.Errorf("%s has no color after it has introduced terms", lesson)
		}
	}
}

var (
	screenshots = flag.String("screenshots", "", "a directory for screenshots of the explorer")
	lessons     = flag.String("lessons", "", "limit TestScreenshots to these lessons, separated by commas")
)

// TestScreenshots saves every step of both variants of every lesson as an image, and their texts in one file.
func TestScreenshots(t *testing.T) {
	if *screenshots == "" {
		t.Skip("needs -screenshots DIR")
	}
	save := func(name string, content []byte) {
		if err := os.WriteFile(filepath.Join(*screenshots, name), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(*screenshots, 0o755); err != nil {
		t.Fatal(err)
	}
	p := open(t, explore(t, binary(t), "election"))
	var narration strings.Builder
	for i, lesson := range studentsPath(t) {
		if *lessons != "" && !slices.Contains(strings.Split(*lessons, ","), lesson) {
			continue
		}
		p.show("#story=" + lesson)
		for _, variant := range []string{"with-rule", "without-rule"} {
			for step, more := 1, true; more; step++ {
				if p.text("#next") == "Answer" {
					p.press(kb.PageDown)
					p.click("#answers :not(.right)") // shows the explanation of a wrong answer
				}
				image := result(p.T, p.ctx, chromedp.CaptureScreenshot())
				name := fmt.Sprintf("%02d-%s-%s-%02d.png", i+1, lesson, variant, step)
				save(name, image)
				fmt.Fprintf(&narration, "%s\n%s\n\n", name, ask[string](t, p.ctx, query("#words")+`.innerText.replace(/\n+/g, "\n")`))
				if more = p.text("#next") == "Next"; more {
					p.press(kb.PageDown)
				}
			}
			if p.is(query("#rule") + ".hidden") {
				break
			}
			p.click("#rule")
		}
	}
	if narration.Len() == 0 {
		t.Fatalf("no lesson is named %q; use names such as election,bridge", *lessons)
	}
	save("narration.txt", []byte(narration.String()))
}
