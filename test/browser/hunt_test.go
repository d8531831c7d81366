package browser

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const (
	startHunt = `#home a[href="#hunt=lessons"]`
	// sameHunt makes every hunt plant the same bug.
	sameHunt = `void (Math.random = () => 0.125)`
)

// awaitBuild is await for a condition that needs the compiler.
func (p tab) awaitBuild(condition string) {
	p.Helper()
	p.do(chromedp.Poll[chromedp.Void]("Boolean("+condition+")", chromedp.WithPollingTimeout(0)))
}

func (p tab) suspects() []string {
	p.Helper()
	return ask[[]string](p.T, p.ctx, `[...document.querySelectorAll("#suspects button")].filter((b) => b.checkVisibility()).map((b) => b.textContent)`)
}

// TestHunt starts a hunt from the home page, keeps its suspects through a link, an action and Back, and asks for the hint
// and for the changed lines.
func TestHunt(t *testing.T) {
	if testing.Short() {
		t.Skip("builds Holdfast with a bug")
	}
	p := open(t, explore(t, binary(t)))
	p.do(execute(sameHunt), chromedp.MouseClickXY(p.center(query(startHunt))))
	p.awaitBuild(query("#suspects button, #message.failed"))
	suspects := p.suspects()
	p.screenshot("hunt")
	if len(suspects) != 4 || !p.is(`[...document.querySelectorAll(".member > b")].every((name) => /^n[1-5]$/.test(name.textContent))`) {
		t.Fatalf("the hunt shows %q", ask[string](t, p.ctx, "document.body.innerText"))
	}
	keeps := func(when string) {
		t.Helper()
		if got := p.suspects(); !slices.Equal(got, suspects) {
			t.Errorf("%s, the suspects are %q, want %q", when, got, suspects)
		}
	}
	p.visit(ask[string](t, p.ctx, "location.href"))
	keeps("at a link")

	p.do(execute(`document.querySelectorAll("#suspects button").forEach((b) => b.click())`))
	suspects = p.suspects()
	if all := strings.Join(suspects, "\n"); strings.Count(all, "✓") != 1 || strings.Count(all, "✗") != 3 {
		t.Fatalf("the suspects are marked as %s", all)
	}
	clock := p.text("#clock")
	p.click("#write")
	keeps("after an action")
	if got := p.text("#clock"); got != clock {
		t.Errorf("the action has moved the cursor from %s to %s", clock, got)
	}
	p.do(execute("history.back()"))
	p.await(loaded + " && !" + query("#done li"))
	keeps("after Back")

	p.do(chromedp.KeyEvent(kb.ArrowRight, chromedp.KeyModifiers(chromedp.ModifierShift))) // to the failure
	p.await(query("#verdict.failed"))
	request := func(button string) string {
		t.Helper()
		p.click(button)
		p.awaitBuild(query("#hunt[aria-busy=false]"))
		p.screenshot(button[1:])
		return p.text("#hunt-text")
	}
	// The mutant depends on the recorded results, and some mutants fail without any action.
	hint := request("#hunt-hint")
	if !regexp.MustCompile(`^[A-Z].*\.\nThis check (fails even .*|still fails .*:(\nAt [\d.]+ s: .*\.)+)$`).MatchString(hint) {
		t.Errorf("the hint is %q", hint)
	}
	answer := request("#hunt-reveal")
	name, _, _ := strings.Cut(answer, "\n")
	_, name, _ = strings.Cut(name, ": ")
	if !slices.Contains(suspects, "✓ "+name) || !strings.Contains(answer, "\n-") && !strings.Contains(answer, "\n+") {
		t.Errorf("the answer is %q, the suspects were %q", answer, suspects)
	}
	t.Logf("%s\n%s", hint, answer)
}

// endlessCompiler stands for the go command. Like the real command, it leaves the work to a child. The child holds the
// file "building" while it runs.
const endlessCompiler = `#!/bin/sh
sh -c 'trap "rm $0" EXIT; trap exit INT; : > $0; for i in $(seq 1200); do sleep 0.1; done' "$(dirname "$0")/building"
exit 1
`

// TestHuntIsCanceled ends a build with the button, and by opening a lesson.
func TestHuntIsCanceled(t *testing.T) {
	holdfast, dir := binary(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(endlessCompiler), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	p := open(t, explore(t, holdfast))
	awaitCompiler := func(running bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			if _, err := os.Stat(filepath.Join(dir, "building")); (err == nil) == running {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("timed out waiting until the compiler runs: %v", running)
			}
		}
	}
	begin := func() {
		t.Helper()
		p.do(chromedp.MouseClickXY(p.center(query(startHunt))))
		p.await(query("#message") + `.innerText.includes("compiling") && /[1-9] s/.test(` + query("#elapsed") + ".innerText)")
		awaitCompiler(true)
	}
	begin()
	p.screenshot("hunt-building")
	if label := p.text("#close"); label != "Cancel" {
		t.Errorf("the button says %q", label)
	}
	p.click("#close")
	awaitCompiler(false)

	begin()
	p.click("#start")
	p.await(showing("election"))
	awaitCompiler(false)
	if p.is(query("#message") + ".checkVisibility()") {
		t.Errorf("the lesson has the message %q", p.text("#message"))
	}
}
