package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// fragmentOf opens a scenario's text.
func fragmentOf(text string) string { return "#text=" + url.QueryEscape(text) }

// overflow lists the elements that don't fit the window.
const overflow = `[
	document.documentElement.scrollWidth > innerWidth && "the page is too wide",
	document.documentElement.scrollHeight > innerHeight && "the page is too high",
	...[...document.querySelectorAll(".row")].map(r => r.checkVisibility() &&
		r.getBoundingClientRect().bottom > document.getElementById("panels").getBoundingClientRect().bottom + 1 && "the log of n" + r.dataset.node + " is cut off"),
].filter(Boolean).join(", ")`

// clipped describes the results that are cut off: in the clients' boxes, and in a list of up to four requests.
const clipped = `[
	...[...document.querySelectorAll(".client small")].filter((e) => e.scrollWidth > e.clientWidth),
	...[...document.querySelectorAll("#clients:not(:has(> :nth-child(5))) .ask")].filter((e) => e.getBoundingClientRect().bottom > e.parentNode.getBoundingClientRect().bottom + 1),
].map((e) => e.textContent + " is cut off").join(", ")`

// unfocused describes what is wrong with the focus of a step: a highlight that marks nothing visible, or a wrong answer
// that has no explanation or no room for it.
const unfocused = `(() => {
	const lit = [...document.querySelectorAll(".lit")].filter((e) => e.checkVisibility()).flatMap((e) => e.dataset.names.split("|"));
	const problems = highlights.shift().filter((name) => !lit.includes(name)).map((name) => name + " is not highlighted");
	for (let i = 0; i < document.getElementById("answers").children.length; i++) {
		document.getElementById("answers").children[i].click();
		if (Boolean(document.querySelector("#answers .wrong")) !== Boolean(text("correction"))) problems.push("answer " + (i + 1) + " has the explanation " + JSON.stringify(text("correction")));
		problems.push(` + overflow + `);
	}
	return problems.filter(Boolean).join(", ");
})()`

// throughLesson presses Page Down up to a lesson's last step, and lists the problems of its steps.
const throughLesson = `(async () => {
	const address = new URLSearchParams(location.hash.slice(1)), body = JSON.stringify({story: address.get("story"), bug: address.get("bug") || ""});
	const {film} = await (await fetch("api/play", {method: "POST", headers: {"Content-Type": "application/json"}, body})).json();
	const highlights = film.notes.filter((n) => n.kind === "tell" || n.kind === "question").map((n) => n.highlights);
	const text = (id) => document.getElementById(id).textContent, told = new Set(), problems = new Set();
	let last = {};
	for (let presses = 0; presses < 100; presses++) {
		told.add(text("tell"));
		const problem = ` + overflow + ` || ` + overlaps + ` || ` + clipped + ` || document.querySelector(text("next") === "Next" ? "#verdict.failed, #tell.past" : "#tell.past")?.textContent;
		const blurred = ` + unfocused + `;
		if (blurred) problems.add("step " + told.size + ": " + blurred);
		if (problem) problems.add("step " + told.size + ": " + problem);
		const now = {tell: text("tell"), asks: text("answers"), picture: ` + pictureText + `};
		if (now.tell !== last.tell && !now.asks && !last.asks && now.picture === last.picture) problems.add("step " + told.size + " has the picture of the step before");
		last = now;
		if (text("next") !== "Next") break;
		document.body.dispatchEvent(new KeyboardEvent("keydown", {key: "PageDown", bubbles: true}));
	}
	return told.size < 3 ? "only " + told.size + " steps" : [...problems].join("; ");
})()`

// TestLessons goes through both variants of every lesson with Page Down, as a presenter's clicker does, outside a
// checkout, in the order of students.md. Each step must fit the window. Only a question shares its picture with the step before or after it.
func TestLessons(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	p.await(query("#lessons a"))
	path := studentsPath(t)
	for i, name := range path {
		title := p.text("#title")
		if !p.is(showing(name)) || !strings.HasPrefix(title, fmt.Sprint(i+1, ". ")) {
			t.Fatalf("lesson %d is %q, but students.md has %s", i+1, title, name)
		}
		if problems := ask[string](t, p.ctx, throughLesson); problems != "" {
			t.Errorf("%s: %s", title, problems)
		}
		if verdict := p.text("#verdict.failed"); verdict != "" {
			t.Errorf("%s ends with %q", title, verdict)
		}
		if rule := p.text("#rule small"); len(rule) > 40 {
			t.Errorf("%s: the rule %s has no short name", title, rule)
		}
		if p.is(`!` + query("#rule") + `.hidden && (` + query("#rule") + `.click(), true)`) {
			p.await(loaded + " && " + query("#story.without"))
			if problems := ask[string](t, p.ctx, throughLesson); problems != "" {
				t.Errorf("%s, without its rule: %s", title, problems)
			}
		}
		p.press(kb.PageDown) // the next lesson
	}
	if lessons := p.count("#lessons a"); lessons != len(path) {
		t.Errorf("Page Down led through %d of %d lessons", len(path), lessons)
	}
}

// TestLessonActions covers the ways out of a lesson and back: removing its rule, and crashing a member.
func TestLessonActions(t *testing.T) {
	p := open(t, explore(t, binary(t), "minority"))
	p.tabTo("#rule")
	p.press(kb.Enter)
	if !p.is(query("#removed")+".checkVisibility()") || len(p.text("#removed")) < 40 || p.text("#rule") != "Restore the rule “Step down without a majority”" {
		t.Errorf("without the rule: %q", p.text("#story"))
	}
	p.press(kb.Enter)
	for p.text("#next") != "Next lesson" {
		p.press(kb.PageDown)
	}
	last := p.text("#tell")
	p.press(kb.PageUp)
	if p.text("#tell") == last {
		t.Error("Page Up stays at the last step")
	}
	for p.text("#tell") != last {
		p.press(kb.PageDown)
	}
	p.click("[data-key=member-2]")
	p.tool("Crash")
	p.stepUntil(".member.down")
	if !strings.Contains(p.text("#tell"), "narration has stopped") || p.text("#verdict") != "" {
		t.Errorf("after the crash: %q", p.text("#story"))
	}
	p.replays(p.save())
	p.click("#return")
	if p.text("#tell") != last || p.count(".member.down") > 0 {
		t.Errorf("after the return: %q", p.text("#story"))
	}
}

// save downloads the scenario into a new directory.
func (p tab) save() (dir string) { return p.saveEndingIn(" heal\n") }

func (p tab) saveEndingIn(suffix string) (dir string) {
	p.Helper()
	dir = p.TempDir()
	p.do(send(cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: cdpbrowser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir}))
	p.click("#save")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		text, err := os.ReadFile(filepath.Join(dir, "scenario.txt"))
		if strings.HasSuffix(string(text), suffix) {
			return dir
		}
		if time.Now().After(deadline) {
			p.Fatalf("the download: %q, %v", text, err)
		}
	}
}

// TestPicture compares the drawing with a scenario whose state is known.
func TestPicture(t *testing.T) {
	p := open(t, explore(t, binary(t))+fragmentOf(`preset textbook
nodes 7
expect leader
transfer leader 1
expect leader 1
put x 1
wait 100ms
partition 1 2 3 4 5 | 6 7
cut 2>3
pause 4 1s
put x 2
wait 30ms
tell Now.`))
	for selector, want := range map[string]int{
		".member": 7, ".member.leader[data-key=member-1]": 1, ".member.paused[data-key=member-4]": 1, ".timer": 6,
		".link[data-state=cut]": 10, `.link[data-state="cut from n2 to n3"]`: 1, `.side[data-members="n6, n7"]`: 1, ".side": 2,
	} {
		if got := p.count(selector); got != want {
			t.Errorf("%d of %s, want %d", got, selector, want)
		}
	}
	// Every entry and mark is below its index. n4, n6 and n7 lack the last entry.
	got := ask[string](t, p.ctx, `(() => {
		const x = (e) => Math.round(e.getBoundingClientRect().left + e.getBoundingClientRect().width / 2);
		const index = (e) => Number([...document.querySelectorAll(".indexes > *")].find((i) => Math.abs(x(i) - x(e)) <= 1)?.textContent);
		const last = index([...document.querySelectorAll(".row.leader .entry")].at(-1));
		if ([...document.querySelectorAll(".entry")].some((e) => index(e) !== Number(e.dataset.key.split("-")[2]))) return "misaligned";
		return [...document.querySelectorAll(".row")].map((r) => [[...r.querySelectorAll(".entry")].at(-1), r.querySelector(".mark")].map((e) => e ? last - index(e) : "-").join("")).join(" ");
	})()`)
	if want := "0- 00 00 11 00 11 11"; got != want {
		t.Errorf("the log ends and match indexes lag by %q, want %q", got, want)
	}
	if problem := ask[string](t, p.ctx, overflow); problem != "" {
		t.Error(problem)
	}
	const fontSize = `parseFloat(getComputedStyle(document.getElementById("tell")).fontSize)`
	small := ask[float64](t, p.ctx, fontSize)
	p.do(chromedp.EmulateViewport(1920, 1080))
	if large := ask[float64](t, p.ctx, fontSize); large < 1.35*small {
		t.Errorf("the text grows from %v to only %v pixels", small, large)
	}
	p.do(chromedp.EmulateViewport(375, 700, chromedp.EmulateScale(2)))
	p.await(`document.documentElement.scrollWidth <= 375 && document.querySelector(".grid").scrollWidth <= 375`)
}

// TestFilmInMidRun opens a film that begins in the middle of a run, as that of a failing seed does. Its first event is a
// client's request, which precedes the first look at the members.
func TestFilmInMidRun(t *testing.T) {
	p := open(t, explore(t, binary(t))+fragmentOf("preset textbook\nnodes 3\nexpect leader\nat 1.003 send put x 1 on 1\nwait 2s")+"&from=1003000")
	if got := p.count(".member"); got != 3 {
		t.Errorf("%d members at %s, want 3", got, p.text("#clock"))
	}
}

// TestSandbox injects faults by clicks, branches, follows a link, and replays the saved scenario in a terminal.
func TestSandbox(t *testing.T) {
	p := open(t, explore(t, binary(t), "sandbox"))
	p.do(execute(`document.getElementById("speed").value = "20", document.getElementById("speed").dispatchEvent(new Event("change"))`))
	p.click("#play")
	p.await(query(".member.leader"))
	p.show("#sandbox=5&t=1000000")
	p.click("#write")
	p.stepUntil(".ask.ok")
	p.click(".member.follower")
	p.tool("Tear a write")
	p.stepUntil(".member.down")
	p.tool("Restart")
	p.stepUntil(".row:not(.down) .entry.committed[title*='x=2']")
	p.tool("Corrupt a sector")
	p.stepUntil(".entry.rotten")
	p.tool("Add a member")
	p.stepUntil(".member.learner")
	p.tool("Pause 1 s")
	p.click("#read")
	p.stepUntil(".ask.pending")
	p.click("[data-key=link-1-2]")
	if p.count(".member.paused, .link[data-state=cut]") != 2 || p.text("#verdict") != "" {
		t.Fatalf("the page shows %q", p.text("main"))
	}
	p.tool("Restore n1 → n2")
	p.await(query(`.link[data-state="cut from n2 to n1"]`))
	p.replays(p.save())

	// An action after a rewind replaces the later ones, which remain as another branch.
	first := p.text("#hash")
	p.click("#back")
	p.tool("Partition…")
	p.click("[data-key=member-3]")
	p.click("[data-key=member-4]")
	p.tool("Partition")
	if done := p.text("#done"); strings.Contains(done, "uncut") || !strings.Contains(done, "partition 3 4 | 1 2 5 6") {
		t.Errorf("the actions are %q", done)
	}
	p.click("#branches button")
	if p.text("#hash") != first {
		t.Error("the first branch has changed")
	}

	p.click("[data-key=tab-logs]")
	p.click("#forth")
	p.click("[data-key=entry-1-2]")
	const picture = `["hash", "clock", "ring", "logs", "clients"].map(id => document.getElementById(id).textContent).join("\n") + document.querySelector(".entry[aria-pressed=true]").dataset.key`
	before := ask[string](t, p.ctx, picture)
	p.await(`location.hash.includes("select=entry-1-2")`)
	p.visit(ask[string](t, p.ctx, "location.href"))
	if after := ask[string](t, p.ctx, picture); after != before {
		t.Errorf("the link shows\n%s\ninstead of\n%s", after, before)
	}
}

// TestSandboxRepairs follows the waits of a replaced disk, removes a crashed member, and switches to the paper's Raft.
func TestSandboxRepairs(t *testing.T) {
	p := open(t, explore(t, binary(t))+"#sandbox=5&t=1000000")
	p.click(".member.follower")
	p.tool("Crash")
	p.stepUntil(".member.down")
	p.tool("Replace the disk")
	p.stepUntil(".member[aria-label*='checks with peers']")
	p.await(query("#why") + `.textContent.includes("its disk is empty")`)
	p.show("#sandbox=3&t=7000000&select=member-3&act=at+1+crash+2&act=at+1+replace-disk+3+for+1ms")
	p.await(query(".member[aria-label*='needs a quorum to rejoin']"))
	p.await(query("#why") + `.textContent.includes("Not running Raft now: n2.")`)

	p.show("#sandbox=5&t=1000000")
	p.click(".member.follower")
	p.tool("Crash")
	p.stepUntil(".member.down")
	p.tool("Remove")
	p.stepUntil(".member[aria-label*=removed]")

	p.show("#sandbox=3&t=0")
	p.click("#paper")
	p.await(`location.hash.includes("paper=1") && ` + loaded)
	p.stepUntil(".member:is(.candidate, .pre-candidate)")
	p.await(`Number(new URLSearchParams(location.hash.slice(1)).get("t")) > 0`) // the address follows with a delay
	p.visit(ask[string](t, p.ctx, "location.href"))
	if p.count(".member.candidate") == 0 || !p.is(query("#paper")+".checked") {
		t.Errorf("in the paper's Raft, the first timeout shows %q", p.text("#ring"))
	}
	p.replays(p.save())
}

// TestWhyExplainsAViolation: without a selection, the explanation is about the failed check.
func TestWhyExplainsAViolation(t *testing.T) {
	p := open(t, explore(t, binary(t))+"#story=stale-read&bug=21")
	if p.is(query("#why") + ".checkVisibility()") {
		t.Error("the lesson shows an idle panel")
	}
	p.click("#all-panels")
	p.pageUntil("the result is stale")
	p.await(query("#why") + `.checkVisibility() && ` + query("#why") + `.textContent.includes('"Ben writes x = 2" had returned revision 3')`)
	if text := p.text("#why"); regexp.MustCompile(`\b[A-Z]\d+ `).MatchString(text) {
		t.Errorf("the explanation has a check's ID: %s", text)
	}
	if text := ask[string](t, p.ctx, query("#failure pre")+".textContent"); !regexp.MustCompile(`(?s)^A client received.*C1 `).MatchString(text) {
		t.Errorf("the details must begin in words, and have the check's ID: %s", text)
	}
	p.press(kb.PageUp)
	p.await(query("#why") + `.textContent.includes("Events, newest first")`)
}

// TestDelay delays a message by dragging it, and another one by keyboard.
func TestDelay(t *testing.T) {
	p := open(t, explore(t, binary(t))+fragmentOf("preset textbook\nnodes 2\nput x 1\nwait 100ms\ntell Now.\nput x 2\nput x 3"))
	const message = ".pill.append:not(.reply)"
	p.stepUntil(message)
	x, y := p.center(query(message))
	p.do(chromedp.MouseEvent(chromedp.MousePressed, x, y, chromedp.ButtonLeft),
		chromedp.MouseEvent(chromedp.MouseMoved, x, y+30, chromedp.ButtonLeft), chromedp.MouseEvent(chromedp.MouseMoved, x, y+80, chromedp.ButtonLeft))
	p.await(query(".pill.dragged") + `?.textContent === "x=2 +10 ms"`)
	p.do(chromedp.MouseEvent(chromedp.MouseReleased, x, y+80, chromedp.ButtonLeft))
	p.await(loaded + " && " + query("#done li"))
	if line := p.text("#done code"); !regexp.MustCompile(`^at [\d.]+ delay \d>\d 10ms$`).MatchString(line) {
		t.Errorf("%q", line)
	}
	p.stepUntil(".ask.ok:nth-child(2)")
	if result := p.text(".ask.ok:nth-child(2) .result"); !regexp.MustCompile(`^OK 1\d ms$`).MatchString(result) {
		t.Errorf("the delayed write: %q", result)
	}
	p.click("#write")
	p.stepUntil(".flying")
	p.tabTo(".flying")
	p.press(kb.Enter)
	p.tabTo("#tools button[data-key^=delay]")
	p.press(kb.Enter)
	if done := p.text("#done"); !strings.Contains(done, "50ms") {
		t.Errorf("the actions are %q", done)
	}
	p.click(".flying")
	p.tool("Drop")
	p.await(query(".pill.lost"))
}

// TestError checks that an error can be closed, and leaves the previous run usable.
func TestError(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	title := p.text("#title")
	p.do(execute(`location.hash = "#story=<b>none"`))
	p.await(query("#message.failed") + `?.textContent.includes("<b>none")`)
	p.click("#close")
	if p.is(query("#message")+".checkVisibility()") || p.text("#title") != title {
		t.Errorf("the page shows %q", p.text("body"))
	}
}

// TestWithoutServer reaches the explorer through a proxy, which stops and returns.
func TestWithoutServer(t *testing.T) {
	target, err := url.Parse(explore(t, binary(t)))
	if err != nil {
		t.Fatal(err)
	}
	var down atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			panic(http.ErrAbortHandler)
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer proxy.Close()
	p := open(t, proxy.URL)
	const says = `?.textContent.includes('does not respond. Start "holdfast explore" again')`
	down.Store(true)
	p.click("#start")
	p.await(query("#message.failed") + says)
	p.screenshot("without-server")
	p.click("#close")
	down.Store(false)
	p.click("#start")
	p.await(showing("election"))
	down.Store(true)
	p.click("[data-key=member-2]")
	p.await(query("#why") + says)
}

// TestDoubleVote: lesson 1 without its rule explains the second vote, and ends with the violated property.
func TestDoubleVote(t *testing.T) {
	p := open(t, explore(t, binary(t))+"#story=election&bug=1b")
	p.pageUntil("the restart has erased it")
	for range 20 {
		if strings.HasPrefix(p.text("#why h2"), "RequestVote from n5 to n3") {
			break
		}
		p.click("#next-message")
		p.await(query("#why[aria-busy=false]"))
	}
	p.screenshot("double-vote")
	if why := p.text("#why"); !strings.Contains(why, "it remembers no vote") || !strings.Contains(why, "In fact, n3 voted for n1") {
		t.Errorf("the second vote is explained as %q", why)
	}
	p.press(kb.Escape)
	p.pageUntil("its own entry 4")
	p.screenshot("violated")
	if verdict := p.text("#verdict.failed"); !strings.Contains(verdict, "violates Election Safety") {
		t.Errorf("the lesson ends with %q", verdict)
	}
}

// TestBacklog: the picture of a stalled follower shows the entries that wait, until the follower has applied them.
func TestBacklog(t *testing.T) {
	p := open(t, explore(t, binary(t))+"#story=stalled-follower&t=5000000")
	p.screenshot("backlog")
	if text := p.text(".row[data-node='3'] .backlog"); !regexp.MustCompile(`^backlog: \d{3} entries to apply$`).MatchString(text) || p.count(".backlog") != 1 {
		t.Errorf("the logs show %q", p.text("#logs"))
	}
	if problem := ask[string](t, p.ctx, overflow); problem != "" {
		t.Error(problem)
	}
	p.show("#story=stalled-follower&t=99000000")
	if p.count(".backlog") != 0 {
		t.Errorf("at the end, the logs show %q", p.text("#logs"))
	}
}

// The page writes its place into the address after a delay. That write must not replace an address that the user has just
// entered, and whose hashchange event is still queued.
func TestDelayedWriteKeepsNewAddress(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	p.do(execute(`{
		const original = setTimeout;
		window.setTimeout = (callback, delay) => {
			if (delay !== 150) return original(callback, delay);
			window.setTimeout = original;
			return original(() => { location.hash = "#story=none"; callback(); });
		};
	}`))
	p.await(`(document.getElementById("forth").click(), ` + query("#message.failed") + `?.textContent.includes("none"))`)
}

// The page also writes the address when a run has loaded.
func TestLoadedRunKeepsNewAddress(t *testing.T) {
	p := open(t, explore(t, binary(t), "election"))
	p.do(execute(`{
		const original = Response.prototype.json;
		Response.prototype.json = async function () {
			Response.prototype.json = original;
			const run = await this.json();
			location.hash = "#story=lease";
			return run;
		};
		location.hash = "#story=one-put";
	}`))
	p.await(showing("lease"))
}
