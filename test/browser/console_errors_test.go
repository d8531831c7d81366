package browser

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestConsoleErrorsEnd makes actions fail, and removes each cause under the open page.
func TestConsoleErrorsEnd(t *testing.T) {
	if *consoleServer != "" {
		t.Skip("only Holdfast disarms an alarm after a compaction")
	}
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t, "--quota-backend-bytes=1000000")}
	c.cluster.put(consoleKey, consoleValue(1))
	address, _ := c.cluster.startConsole("--user", "root:secret")
	c.resize(1200, 720, "light")
	c.run(emulateFocus(), chromedp.Navigate(address))
	c.open("key", consoleKey)
	t.Run("corrected JSON", c.step((*consoleTest).correctedJSON))
	t.Run("invalid name", c.step((*consoleTest).invalidName))
	t.Run("lost response", c.step((*consoleTest).lostResponse))
	t.Run("outage", c.step((*consoleTest).outage))
	t.Run("full store", c.step((*consoleTest).fullStore))
}

// step returns a subtest that uses the same page and cluster, so that -run can select it.
func (c *consoleTest) step(run func(*consoleTest)) func(*testing.T) {
	return func(t *testing.T) {
		cluster := *c.cluster
		cluster.t = t
		run(&consoleTest{consoleTab: consoleTab{t, c.ctx}, cluster: &cluster})
	}
}

func (c *consoleTest) correctedJSON() {
	c.fill("#value", `{"replicas": 2,}`)
	c.save()
	c.shows("#problem", "Not saved.", "invalid character")
	c.bothWidths("invalid-json")
	c.fill("#value", consoleValue(2))
	c.shows("#verdict", "Valid JSON")
	c.holds("#problem", "!e")
	c.click("#discard")
}

// invalidName selects a key with a lone backslash. The mistake concerns only the key's panel, so the page stays live.
func (c *consoleTest) invalidName() {
	c.open("key", `C:\dir`)
	c.shows("#facts", "a backslash must be followed")
	c.awaitPolls()
	c.shows("#fresh", "Live")
	c.open("key", consoleKey)
	c.holds("#editor", "e")
}

// saveWithoutResponse confirms the edit, and loses the response. The page can't read the key until the test calls reconnect.
func (c *consoleTest) saveWithoutResponse(applied bool) (reconnect func()) {
	c.review()
	c.eval("body", fmt.Sprintf(`(window.realFetch = fetch, window.fetch = async (url, options) => {
		if (url === "api/save" && %t) while ((await (await realFetch(url, options)).json()).failure);
		if (url === "api/check") return realFetch(url, options);
		throw new TypeError("the connection is lost");
	})`, applied))
	c.click("#confirm")
	c.shows("#problem", "may or may not have been applied")
	return func() { c.eval("body", "window.fetch = realFetch") }
}

func (c *consoleTest) lostResponse() {
	c.eval("#editor", `(window.blamed = false, new MutationObserver(() => blamed ||= /while you were editing|Conflict/.test(e.innerText))
		.observe(e, {childList: true, subtree: true, characterData: true}))`)
	c.fill("#value", consoleValue(3))
	c.saveWithoutResponse(false)()
	c.shows("#problem .note", "Not saved.", "the key was unchanged")
	c.bothWidths("save-not-applied")

	c.saveWithoutResponse(true)()
	c.holds("#editor", `!e.querySelector("#discard, #problem .banner")`)
	c.shows("#toast", fmt.Sprintf("Saved at revision %d.", c.cluster.get(consoleKey).ModRevision))
	c.wantStored(consoleKey, consoleValue(3))

	// The user continues to edit, and the next save replaces the first.
	c.fill("#value", consoleValue(4))
	reconnect := c.saveWithoutResponse(true)
	c.fill("#value", consoleValue(5))
	reconnect()
	c.holds("#problem", "!e")
	c.shows("#value", consoleValue(5))
	c.save()
	c.wantStored(consoleKey, consoleValue(5))
	c.holds("body", "!blamed")
}

// outage takes the quorum away from a save, and from a dialog's preview and its confirmation.
func (c *consoleTest) outage() {
	withoutQuorum := func(during func()) {
		for _, m := range c.cluster.Members[1:] {
			c.cluster.must(m.Kill())
		}
		during()
		c.cluster.must(c.cluster.StartAll())
	}
	c.fill("#value", consoleValue(6))
	withoutQuorum(func() {
		c.click("#save")
		c.click("#delete")
		c.shows("#problem .bad", "Not saved.", "endpoints do not respond")
		c.shows("#dialog", "The preview failed.", "endpoints do not respond")
		c.bothWidths("outage")
	})
	c.shows("#dialog", "The key was last changed", "Delete the key")
	c.shows("#problem .note", "Not saved. The outage has ended.")
	c.holds("body", `!e.innerText.includes("not respond")`)
	c.click("#cancel")
	c.bothWidths("outage-ended")
	c.save()
	c.wantStored(consoleKey, consoleValue(6))

	c.cluster.put("app/doomed", "1")
	c.open("key", "app/doomed")
	c.click("#delete")
	c.shows("#confirm", "Delete the key")
	withoutQuorum(func() {
		c.click("#confirm")
		c.shows("#outcome .bad", "not respond")
	})
	c.shows("#outcome .note", "The outage has ended.")
	c.holds("body", `!e.innerText.includes("not respond")`)
	c.bothWidths("dialog-outage-ended")
	c.confirm("Delete the key")
	c.open("key", consoleKey)
}

func (c *consoleTest) fullStore() {
	c.cluster.retry(func(ctx context.Context) (any, error) {
		for {
			_, err := c.cluster.root.Put(ctx, "app/churn", strings.Repeat("x", 50_000))
			if err != nil && strings.Contains(err.Error(), "space exceeded") {
				return nil, nil
			} else if err != nil {
				return nil, err
			}
		}
	})
	c.fill("#value", consoleValue(7))
	c.save()
	c.shows("#problem .bad", "Not saved.", "The database is full")
	c.shows("#condition", "Unhealthy")
	c.awaitPolls()
	c.shows("#problem .bad", "The database is full") // as long as that is true
	c.bothWidths("full")
	c.compact(c.cluster.get("app/churn").ModRevision)
	c.shows("#problem .note", "Not saved. The alarm has ended.")
	c.bothWidths("full-ended")
	c.save()
	c.wantStored(consoleKey, consoleValue(7))
}

func (c *consoleTest) compact(revision int64) {
	c.cluster.retry(func(ctx context.Context) (any, error) {
		_, err := c.cluster.root.Compact(ctx, revision)
		if err != nil && strings.Contains(err.Error(), "has been compacted") { // by an earlier attempt
			err = nil
		}
		return nil, err
	})
}
