package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// studentsPath returns the names of the lessons in the table of students.md.
func studentsPath(t *testing.T) (names []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs/lab/students.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| \\d+(?: to \\d+)? \\| `([^|]*)` \\|").FindAllStringSubmatch(string(text), -1) {
		names = append(names, strings.Split(row[1], "`, `")...)
	}
	if len(names) < 21 {
		t.Fatalf("students.md lists only %v", names)
	}
	return names
}

// showing is the condition that the page shows a lesson or scenario. The page adds the time to the address once it has the run.
func showing(name string) string {
	return loaded + ` && !document.getElementById("run").hidden && location.hash.startsWith("#story=` + name + `&") && location.hash.includes("&t=")`
}

// follow clicks a link of the home page.
func (p tab) follow(name string) {
	p.Helper()
	p.click(`#home li a[href="#story=` + name + `"]`)
	p.await(showing(name))
}

// listsTheLibrary checks that the home page shows the lessons in the students' order, and then each other file of the library.
func (p tab) listsTheLibrary() {
	p.Helper()
	linked := ask[[]string](p.T, p.ctx, `[...document.querySelectorAll("#home li a")].filter((a) => a.checkVisibility()).map((a) => a.hash.replace("#story=", ""))`)
	want := studentsPath(p.T)
	lessons := len(want)
	files, err := filepath.Glob(filepath.Join(root, "sim/scenarios/*.txt"))
	if err != nil {
		p.Fatal(err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		if !slices.Contains(want, name) {
			want = append(want, name)
		}
	}
	slices.Sort(want[lessons:])
	slices.Sort(linked[min(lessons, len(linked)):])
	if !slices.Equal(linked, want) {
		p.Errorf("the home page has\n%v\nwant\n%v", linked, want)
	}
}

// TestHome goes from the home page to a lesson and to a scenario, and back by the link and by the browser's history.
func TestHome(t *testing.T) {
	address := explore(t, binary(t))
	p := open(t, address)
	const atHome = `document.getElementById("home").checkVisibility() && !document.getElementById("run").checkVisibility() && !location.hash`
	for _, size := range [][2]int64{{420, 800}, {1366, 768}} {
		p.do(chromedp.EmulateViewport(size[0], size[1]))
		p.visit(address)
		p.screenshot(fmt.Sprint("home-", size[0]))
		p.listsTheLibrary()
		welcome := p.text("#welcome")
		if !strings.Contains(welcome, "Raft") || !strings.Contains(welcome, "Holdfast") {
			t.Errorf("the home page begins with %q", welcome)
		}
		if !p.is(query("#start") + ".getBoundingClientRect().bottom < innerHeight && document.documentElement.scrollWidth <= innerWidth") {
			t.Errorf("at %v, the start of the home page doesn't fit the window", size)
		}
		p.click("#start")
		p.await(showing(studentsPath(t)[0]))
		p.click("#to-home")
		p.await(atHome)

		p.center(query(`[href="#story=lease"]`))
		scrolled := ask[float64](t, p.ctx, "scrollY")
		p.screenshot(fmt.Sprint("home-scenarios-", size[0]))
		p.follow("lease")
		p.screenshot(fmt.Sprint("scenario-", size[0]))
		text := p.text("#words")
		if p.count("#about dd") != 3 || strings.Contains(text, "L1") || !p.is("scrollY === 0") {
			t.Errorf("at %v, the scenario opens with %q", size, text)
		}
		p.click("#next") // the address follows the playback, and must not replace that of the home page
		p.do(execute("history.back()"))
		p.await(atHome + fmt.Sprintf(" && scrollY === %v", scrolled))
		p.press(kb.PageUp)
		p.await(atHome + fmt.Sprintf(" && scrollY < %v", scrolled))
	}
	p.do(chromedp.EmulateViewport(1024, 768))
	p.show("#story=wedge") // five members, and a long introduction
	p.screenshot("scenario-1024")
	if problem := ask[string](t, p.ctx, overflow); problem != "" {
		t.Error(problem)
	}
	p.visit(address + "#story=none")
	if !p.is(query("#message.failed") + ".checkVisibility() && " + query("#home") + ".checkVisibility()") {
		t.Errorf("a broken link shows %q", ask[string](t, p.ctx, "document.body.innerText"))
	}
}

// TestPlayReachesTheFault presses Play, and gives the page frames that are 100 ms apart, so that the machine's speed doesn't matter.
func TestPlayReachesTheFault(t *testing.T) {
	p := open(t, explore(t, binary(t)))
	p.do(execute(`window.requestAnimationFrame = (f) => (window.nextFrame = f, 0); window.cancelAnimationFrame = () => { window.nextFrame = undefined; }; 0`))
	for _, c := range []struct {
		scenario, selector string
		seconds            int
	}{
		{"lease", ".member.down", 4},
		{"late-read-index", ".link .degraded", 4},
		{"power-loss", ".member.down", 10}, // has background clients; the power fails one step later, at the next sync
	} {
		p.show("#story=" + c.scenario)
		if !p.is(`(() => {
			document.getElementById("next").click();
			for (let i = 1, began = performance.now(); i <= ` + strconv.Itoa(10*c.seconds) + ` && !` + query(c.selector) + `; i++) nextFrame(began + 100 * i);
			return ` + query(c.selector) + `;
		})()`) {
			t.Errorf("%s: after %d s of playback, the run is at %s, and has no %s", c.scenario, c.seconds, p.text("#clock"), c.selector)
		}
	}
}

// TestNothingCoversTheSteps scrolls a low, narrow window, so that every part of the picture passes the step buttons.
func TestNothingCoversTheSteps(t *testing.T) {
	p := open(t, explore(t, binary(t)))
	for _, c := range []struct{ lesson, phrase string }{{"figure-8", "Case (c)"}, {"compaction", "Compaction keeps"}} {
		p.do(chromedp.EmulateViewport(420, 800))
		p.show("#story=" + c.lesson)
		p.pageUntil(c.phrase)
		p.screenshot("steps-" + c.lesson)
		p.do(chromedp.EmulateViewport(420, 300))
		// Parts that ignore the pointer can still cover a button.
		covers := ask[string](t, p.ctx, `(() => {
			const style = document.head.appendChild(document.createElement("style"));
			style.textContent = "* { pointer-events: auto !important; }";
			const steps = document.getElementById("steps"), bar = steps.getBoundingClientRect();
			for (let top = 0; top < document.documentElement.scrollHeight; top += 20) {
				scrollTo(0, top);
				for (let x = 5; x < bar.right - 20; x += 15) {
					const e = document.elementFromPoint(x, bar.top + bar.height / 2);
					if (!steps.contains(e)) return e.outerHTML;
				}
			}
			scrollTo(0, 0);
			return "";
		})()`)
		if covers != "" {
			t.Errorf("%s: the step buttons are covered by %s", c.lesson, covers)
		}
	}
}
