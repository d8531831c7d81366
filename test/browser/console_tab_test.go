package browser

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

var consoleScreenshots = flag.String("console-screenshots", "", "directory to save screenshots of the console in")

// consoleTab operates the console's page. Every method waits for its condition.
type consoleTab struct {
	t   *testing.T
	ctx context.Context
}

func (p consoleTab) run(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.t.Fatal(err)
	}
}

// eval evaluates an expression, in which e is the first visible element that matches the selector, or undefined.
func (p consoleTab) eval(selector, expression string) string {
	p.t.Helper()
	quoted, _ := json.Marshal(selector) // a string
	return ask[string](p.t, p.ctx, fmt.Sprintf(`String((e => %s)([...document.querySelectorAll(%s)].find(e => e.checkVisibility())) ?? "")`, expression, quoted))
}

func (p consoleTab) text(selector string) string {
	p.t.Helper()
	return p.eval(selector, `e instanceof HTMLTextAreaElement ? e.value : e?.innerText.replace(/\s+/g, " ")`)
}

// holds waits until an expression about an element is true.
func (p consoleTab) holds(selector, expression string) {
	p.t.Helper()
	consoleAwait(p.t, func() string {
		if p.eval(selector, "Boolean("+expression+")") == "true" {
			return ""
		}
		return fmt.Sprintf("%s is false for %s on the page:\n%s", expression, selector, p.text("body"))
	})
}

// shows waits until an element has the texts, in this order.
func (p consoleTab) shows(selector string, texts ...string) {
	p.t.Helper()
	consoleAwait(p.t, func() string {
		rest, found := p.text(selector), false
		for _, text := range texts {
			if _, rest, found = strings.Cut(rest, text); !found {
				return fmt.Sprintf("%s lacks %q on the page:\n%s", selector, text, p.text("body"))
			}
		}
		return ""
	})
}

func (p consoleTab) click(selector string) {
	p.t.Helper()
	p.holds(selector, "e && (e.click(), true)")
}

func (p consoleTab) press(keys string) { p.t.Helper(); p.run(chromedp.KeyEvent(keys)) }

// shortcut presses a character key. press would type the character even if the page prevents that.
func (p consoleTab) shortcut(key string, modifiers chromedp.Modifier) {
	p.t.Helper()
	p.run(send(input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: kb.KeyRawDown, Key: key, Modifiers: int64(modifiers)}),
		send(input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: kb.KeyUp, Key: key}))
}

// fill replaces the text of a field, as typing does.
func (p consoleTab) fill(selector, text string) {
	p.t.Helper()
	p.holds(selector, "e && !e.readOnly && (e.focus(), e.select(), true)")
	if text == "" {
		p.press(kb.Backspace)
		return
	}
	p.run(send(input.InsertText, input.InsertTextParams{Text: text}))
}

// open selects a key or a folder by its link.
func (p consoleTab) open(kind, key string) {
	p.t.Helper()
	p.eval("body", fmt.Sprintf(`location.hash = "#keys?%s=%s"`, kind, url.QueryEscape(key)))
	quoted, _ := json.Marshal(key) // a string
	p.holds("#title", "e?.textContent === "+string(quoted))
}

// save presses Ctrl-S and confirms the diff, until the editor reports an outcome other than a missing response.
func (p consoleTab) save() {
	p.t.Helper()
	consoleAwait(p.t, func() string {
		p.holds("#value", "e && (e.focus(), true)")
		p.shortcut("s", chromedp.ModifierCtrl)
		p.holds("#save", `e && e.textContent !== "Saving…"`)
		p.eval("#review #confirm", "e?.click()")
		return p.saveOutcome()
	})
}

// saveOutcome waits for the response, and returns the editor's complaint if the failure is temporary.
func (p consoleTab) saveOutcome() string {
	p.t.Helper()
	p.holds("#save", `e && e.textContent !== "Saving…"`)
	if problem := p.text("#problem"); strings.Contains(problem, "not respond") || strings.Contains(problem, "login token") || strings.Contains(problem, "outage") {
		return problem
	}
	return ""
}

// confirm checks the plan that the open dialog shows, and confirms it.
func (p consoleTab) confirm(label string, plan ...string) {
	p.t.Helper()
	consoleAwait(p.t, func() string {
		if p.text("#confirm") != label {
			return "the dialog doesn't offer " + label + ": " + p.text("#dialog")
		}
		return ""
	})
	p.shows("#dialog", plan...)
	consoleAwait(p.t, func() string {
		// After a lost response, the second attempt can find its work done, and the new plan is then empty.
		if text := p.text("#dialog"); strings.Contains(text, "There is nothing to roll back") || strings.Contains(text, " 0 keys have") {
			p.click("#cancel")
		}
		p.eval("#confirm", "e?.click()")
		return p.text("#dialog")
	})
}

func (p consoleTab) resize(width, height int64, scheme string) {
	p.t.Helper()
	p.run(chromedp.EmulateViewport(width, height), emulateMedia("prefers-color-scheme", scheme))
}

func (p consoleTab) screenshot(name string) {
	p.t.Helper()
	if *consoleScreenshots == "" {
		return
	}
	p.holds("#toast", "!e")
	image := result(p.t, p.ctx, chromedp.FullScreenshot(100))
	if err := os.WriteFile(filepath.Join(*consoleScreenshots, name+".png"), image, 0o644); err != nil {
		p.t.Fatal(err)
	}
}
