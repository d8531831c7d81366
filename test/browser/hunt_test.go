package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestHunt plants a bug, names the suspects, and asks for the hint and for the changed lines.
func TestHunt(t *testing.T) {
	if testing.Short() {
		t.Skip("builds Holdfast with a bug")
	}
	p := open(t, explore(t, binary(t), "election"))
	run := func(button string) string {
		t.Helper()
		p.do(chromedp.Evaluate(query(button)+".click()", nil), chromedp.Poll("!!"+query("#hunt[aria-busy=false]"), nil, chromedp.WithPollingTimeout(0)))
		return p.text("#hunt-text")
	}
	p.do(chromedp.Evaluate(`void (Math.random = () => 0.6)`, nil)) // the same hunt in every run
	p.click("[data-key=member-2]")                                 // the first lesson hides the tabs until something is selected
	p.click("[data-key=tab-hunt]")
	found := run("#hunt-begin")
	marks := ask[[]string](t, p.ctx, `[...document.querySelectorAll("#suspects button")].map(b => (b.click(), b.textContent))`)
	if all := strings.Join(marks, "\n"); len(marks) != 4 || strings.Count(all, "✓") != 1 || strings.Count(all, "✗") != 3 {
		t.Fatalf("%s\nthe suspects: %s", found, all)
	}
	p.do(chromedp.KeyEvent(kb.ArrowRight, chromedp.KeyModifiers(input.ModifierShift))) // to the failure
	p.await(query("#verdict.failed"))
	// The mutant depends on the recorded results, and some mutants fail without any action.
	hint := run("#hunt-hint")
	actions := strings.Count(hint, "\nat ") - strings.Count(hint, " end\n") // "end" only sets the run's length
	if !strings.Contains(hint, fmt.Sprintf(" to %d action", actions)) || !strings.Contains(hint, "\nseed ") {
		t.Errorf("the hint is %q", hint)
	}
	answer := run("#hunt-reveal")
	name, _, _ := strings.Cut(answer, "\n")
	_, name, _ = strings.Cut(name, ": ")
	if !slices.Contains(marks, "✓ "+name) || !strings.Contains(answer, "\n-") && !strings.Contains(answer, "\n+") {
		t.Errorf("the answer is %q, the suspects were %q", answer, marks)
	}
	t.Logf("%s\n%s", found, answer)
}
