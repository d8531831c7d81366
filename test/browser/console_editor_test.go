package browser

import (
	"context"
	"fmt"
	"strings"

	"github.com/chromedp/chromedp/kb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The steps of TestConsole that cover the editor and the previews.

// copyMatches holds if the numbered copy behind the text area has the same text, size and scroll position.
const copyMatches = `(copy => [...copy.children].map(line => line.textContent).join("\n") === e.value &&
	["scrollHeight", "scrollTop", "clientWidth"].every(name => Math.abs(copy[name] - e[name]) <= 1))(document.querySelector(".copy"))`

// review opens the diff of the edit.
func (c *consoleTest) review() {
	c.t.Helper()
	consoleAwait(c.t, func() string {
		c.click("#save")
		return c.saveOutcome()
	})
	c.holds("#review", "e")
}

func (c *consoleTest) highlighting() {
	const key = "app/editor/service.yaml"
	c.cluster.put(key, "# The web tier\nserver:\n  url: http://web/#top # it's public\n  name: \"web\"\n  ports: [80, 443]\nbanner: |\n  key: text\n")
	c.open("key", key)
	c.shows("#verdict", "Valid YAML")
	tokens := func(class, want string) {
		c.t.Helper()
		c.holds(".copy", fmt.Sprintf(`[...e.querySelectorAll(".tok-%s")].map(token => token.textContent).join("|") === %q`, class, want))
	}
	tokens("comment", "# The web tier|# it's public")
	tokens("propertyName", "server|url|name|ports|banner")
	c.holds("#value", `(e.focus(), e.setSelectionRange(e.value.indexOf("banner"), e.value.indexOf("banner")), true)`)
	c.press(" tls: on" + kb.Enter)
	c.shows("#verdict", "Line 6")
	c.holds(".copy .error", `e?.textContent === " tls: on" && getComputedStyle(e, "::before").content === "counter(line)"`)
	c.holds("#value", copyMatches)
	c.screenshot("editor")
	c.click("#discard")
	tokens("propertyName", "server|url|name|ports|banner")
}

func (c *consoleTest) brokenTOML() {
	const key = "app/editor/service.toml"
	c.cluster.put(key, "title = \"shop\"\n")
	c.open("key", key)
	c.shows("#verdict", "Valid TOML")
	c.fill("#value", "title = \"unclosed\n[db\n")
	c.shows("#verdict", "Line 1", "invalid TOML")
	c.click("#save")
	c.shows("#problem", "Not saved.", "invalid TOML")
	c.screenshot("toml")
	c.click("#discard")
	c.shows("#verdict", "Valid TOML")
}

// wrapping checks that the numbers stay next to their lines.
func (c *consoleTest) wrapping() {
	const key = "app/editor/wrapped.json"
	line := `{"größe":12.5,"名前":"` + strings.Repeat("x", 150) + `",` + "\t" + `"text": "` + strings.Repeat("a few-words,   ", 20) + `"},` + strings.Repeat(" ", 90) + "\n\n"
	c.cluster.put(key, "["+strings.Repeat(line, 60)+"null]\n")
	c.open("key", key)
	c.shows("#verdict", "Valid JSON")
	for _, width := range []int64{360, 901, 1200} {
		c.resize(width, 720, "dark")
		c.eval("#value", "e.scrollTop = e.scrollHeight")
		c.holds("#value", "e.scrollTop > 0 && "+copyMatches)
	}
	c.screenshot("wrapped")
	c.resize(1200, 720, "light")

	c.eval("#syntax", `(e.value = "yaml", e.dispatchEvent(new Event("change")))`)
	c.cluster.put(key, strings.Repeat("- ", 40_000))
	c.shows("#code-limit", "too deeply nested")
	c.holds("#value", copyMatches)
	c.cluster.put(key, strings.Repeat("\n", 20_000)+"1")
	c.shows("#code-limit", "too many lines")
	c.holds("#value", `getComputedStyle(e).color === getComputedStyle(document.body).color`)
}

func (c *consoleTest) diffBeforeSaving() {
	const key = "app/editor/one-line.json"
	pad := strings.Repeat(`"item",`, 1000)
	value := func(port string) string { return `{"a":[` + pad + `0],"port":` + port + `,"b":[` + pad + `0]}` }
	c.cluster.put(key, value("5432"))
	c.open("key", key)
	c.click("#as-stored")
	c.holds("#value", `e?.value.includes("5432") && (e.focus(), e.setSelectionRange(e.value.indexOf("5432"), e.value.indexOf("5432") + 4), true)`)
	c.press("6543")
	c.review()
	c.shows("#review", "formatted", `"port": 5432`, `"port": 6543`)
	c.shows("#review .added mark", "6543")
	c.screenshot("review")
	c.press(kb.Escape)
	c.holds("#value:focus", "e && !e.readOnly")
	c.wantStored(key, value("5432"))

	// A change while the diff is open is a conflict.
	c.review()
	c.cluster.put(key, value("1"))
	c.press(kb.Enter)
	if c.saveOutcome() != "" {
		c.save()
	}
	c.shows("#conflict", `"port": 1,`, `"port": 6543`)
	c.wantStored(key, value("1"))
	c.click("#take-theirs")
	c.click("#to-history")
	c.shows("#history", `"port": 5432`, `"port": 1,`)
}

func (c *consoleTest) rollbackWithDeletions() {
	write := func(prefix string, n int, value string) {
		var puts []clientv3.Op
		for i := range n {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("app/r/%s%03d", prefix, i), value))
		}
		c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Txn(ctx).Then(puts...).Commit() })
	}
	write("a", 102, "old")
	before := c.cluster.get("app/r/a000").ModRevision
	write("a", 102, "new")
	write("z", 20, "new")
	c.open("folder", "app/r/")
	c.fill("#since", fmt.Sprint(before))
	c.click("#compare")
	c.shows("#changes", "102 keys changed and 20 keys created", "2 more keys", "app/r/a101", "created app/r/z019")
	c.click("#roll-back")
	c.shows("#dialog", "deletes 20 keys and changes 102 keys")
	c.screenshot("rollback")
	c.eval("#dialog", "e.scrollTop = e.scrollHeight")
	c.screenshot("rollback-end")
	c.confirm("Roll back 122 keys, deleting 20", "delete app/r/z000", "delete app/r/z019", "change app/r/a000", "app/r/a101")
	c.wantStored("app/r/z019", "")
	c.wantStored("app/r/a101", "old")
}
