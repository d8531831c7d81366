package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// TestFocusStays presses buttons by keyboard that the page then replaces or hides.
func TestFocusStays(t *testing.T) {
	p := open(t, explore(t, binary(t))+"#story=one-put&select=member-2&view=replay")
	stays := func(pressed, want string) {
		t.Helper()
		if !p.is(`document.activeElement.matches(":focus-visible") && document.activeElement.checkVisibility() && document.activeElement === ` + query(want)) {
			t.Errorf("after %s, the focus is on %.80s, want %s", pressed, ask[string](t, p.ctx, "document.activeElement.outerHTML"), want)
		}
	}
	for _, c := range []struct{ button, want string }{
		{"#tools [data-key^=isolate]", "#tools [data-key^=isolate]"},
		{"#tools [data-key^=crash]", "#tools button"},
		{"#done li:last-child button", "#done button"},
		{"#return", "#next"},
	} {
		p.tabTo(c.button)
		p.press(kb.Enter)
		stays(c.button, c.want)
	}
	p.screenshot("focus")
	p.tabTo("[data-key=member-3]")
	p.show("#story=one-put&bug=10a")
	stays("a new run", "[data-key=member-3]")
	p.do(execute(`location.hash = "#story=none"`))
	p.await(query("#message.failed"))
	p.press(kb.Enter)
	stays("Close", "[data-key=member-3]")
}
