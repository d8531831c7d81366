package browser

import (
	"context"
	"encoding/json"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// tab drives the explorer's page.
type tab struct {
	*testing.T
	ctx context.Context
}

// loaded holds when the page shows a run or the home page, and waits for no run.
const loaded = `!document.body.classList.contains("busy") && !!document.querySelector("#run:not([hidden]) .member, #home:not([hidden]) li")`

// open shows an address on a projector of 1024 by 768 pixels. Animations are off, so that a step is immediate.
func open(t *testing.T, address string) tab {
	t.Helper()
	p := tab{t, page(t)}
	p.do(chromedp.EmulateViewport(1024, 768), emulateMedia("prefers-reduced-motion", "reduce"))
	p.visit(address)
	return p
}

// visit loads the page anew.
func (p tab) visit(address string) {
	p.Helper()
	p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(address))
	p.await(loaded)
}

// show changes the run without loading the page again.
func (p tab) show(fragment string) {
	p.Helper()
	p.do(execute(`document.getElementById("hash").textContent = ""; history.replaceState(null, "", ` + strconv.Quote(fragment) + `); dispatchEvent(new Event("hashchange"))`))
	p.await(loaded + ` && document.getElementById("hash").textContent`)
}

func (p tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.Helper()
	do(p.T, p.ctx, actions...)
}

func (p tab) is(condition string) bool {
	p.Helper()
	return ask[bool](p.T, p.ctx, "Boolean("+condition+")")
}

// await waits until a condition holds.
func (p tab) await(condition string) {
	p.Helper()
	for deadline := time.Now().Add(time.Minute); !p.is(condition); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.Fatalf("timed out waiting for %s; the page shows:\n%s", condition, ask[string](p.T, p.ctx, "document.body.innerText"))
		}
	}
}

func query(selector string) string { return "document.querySelector(" + strconv.Quote(selector) + ")" }

func (p tab) text(selector string) string {
	p.Helper()
	return ask[string](p.T, p.ctx, query(selector)+`?.textContent ?? ""`)
}

func (p tab) count(selector string) int {
	p.Helper()
	return ask[int](p.T, p.ctx, "document.querySelectorAll("+strconv.Quote(selector)+").length")
}

// center returns the middle of an element, once the element is visible.
func (p tab) center(element string) (x, y float64) {
	p.Helper()
	p.await(element + `?.checkVisibility()`)
	at := ask[[]float64](p.T, p.ctx, `(e => (e.scrollIntoView({block: "nearest"}), (r => [r.x + r.width / 2, r.y + r.height / 2])(e.getBoundingClientRect())))(`+element+`)`)
	return at[0], at[1]
}

// click clicks with the mouse, so that a covered element fails the test.
func (p tab) click(selector string) {
	p.Helper()
	p.do(chromedp.MouseClickXY(p.center(query(selector))))
	p.await(loaded)
}

// tool clicks the action with a label.
func (p tab) tool(label string) {
	p.Helper()
	p.do(chromedp.MouseClickXY(p.center(`[...document.querySelectorAll("#tools button")].find(b => b.textContent === ` + strconv.Quote(label) + `)`)))
	p.await(loaded)
}

func (p tab) press(key string) {
	p.Helper()
	p.do(chromedp.KeyEvent(key))
	p.await(loaded)
}

// stepUntil steps through the events until a selector matches.
func (p tab) stepUntil(selector string) {
	p.Helper()
	if !p.is(`(() => {
		for (let i = 0; i < 2000 && !` + query(selector) + `; i++) document.getElementById("forth").click();
		return ` + query(selector) + `;
	})()`) {
		p.Fatalf("no moment has %s; the page shows:\n%s", selector, ask[string](p.T, p.ctx, "document.body.innerText"))
	}
}

// tabTo presses Tab until an element has the focus.
func (p tab) tabTo(selector string) {
	p.Helper()
	for range 80 {
		if p.is("document.activeElement.matches(" + strconv.Quote(selector) + ")") {
			return
		}
		p.do(chromedp.KeyEvent(kb.Tab))
	}
	p.Fatalf("Tab doesn't reach %s", selector)
}

// replays runs the page's command in a directory, and compares the trace hashes.
func (p tab) replays(dir string) {
	p.Helper()
	command, shown := p.text("#command code"), p.text("#hash")
	sh := exec.Command("sh", "-c", strings.Replace(command, "holdfast", binary(p.T), 1)+" -o json")
	sh.Dir = dir
	out, err := sh.Output()
	var row struct{ Hash string }
	if err == nil {
		err = json.Unmarshal(out, &row)
	}
	if err != nil || row.Hash != shown || shown == "" {
		p.Errorf("%s\ngives %s (%v), but the page shows %s", command, out, err, shown)
	}
}
