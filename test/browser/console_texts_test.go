package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestConsoleTextsAndOffers starts with an empty store. The page's figures, commands and buttons must be right.
func TestConsoleTextsAndOffers(t *testing.T) {
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t)}
	address, _ := c.cluster.startConsole("--user", "root:secret")
	c.resize(1200, 720, "light")
	c.run(emulateFocus(), chromedp.Navigate(address))
	t.Run("empty store", c.step((*consoleTest).emptyStore))
	t.Run("TTL", c.step((*consoleTest).exactTTL))
	t.Run("compacted history", c.step((*consoleTest).compactedHistory))
	t.Run("advice in Space", c.step((*consoleTest).spaceAdvice))
	t.Run("deleting import", c.step((*consoleTest).deletingImport))
	t.Run("offers", c.step((*consoleTest).offers))
}

// paste runs a command that the page shows, and returns its output.
func (c *consoleTest) paste(selector string) (output string) {
	c.t.Helper()
	c.shows(selector, "holdfast ", "--endpoints "+c.cluster.flags[1]) // never the default cluster
	command := c.text(selector)
	if strings.Contains(command, "secret") {
		c.t.Errorf("the page shows the password: %s", command)
	}
	consoleAwait(c.t, func() string {
		sh := exec.Command("sh", "-c", strings.Replace(command, "holdfast", c.cluster.holdfast, 1))
		sh.Env = append(os.Environ(), "HOLDFAST_PASSWORD=secret")
		out, err := sh.CombinedOutput()
		output = string(out)
		if err != nil {
			return fmt.Sprintf("%s: %v: %s", command, err, out)
		}
		return ""
	})
	return output
}

func (c *consoleTest) emptyStore() {
	c.shows("#begin", "The store is empty", "New key…", "Import…")
	c.bothWidths("empty")
	c.paste("#begin code")
	c.shows("#changes", "greeting hello")
	c.holds("#begin", "!e")
}

func (c *consoleTest) exactTTL() {
	c.cluster.put("services/web/1", "10.0.0.1:80")
	c.open("key", "services/web/1")
	c.click("#set-ttl")
	c.fill("#ttl", "150")
	c.eval("#ttl-unit", "e.value = 60")
	c.confirm("Set the TTL")
	c.shows("#expiry", "TTL 2 h 30 min: expires in 2 h ")
	c.bothWidths("ttl-150")
	c.click("#to-services")
	c.shows("#leases", "of 2 h 30 min")
	c.bothWidths("lease-150")
	c.click("#leases .revoke")
	c.shows("#dialog", "services/web/1", "holdfast register writes its key again")
	c.bothWidths("revoke-service")
	c.click("#cancel")
	const want = "0 s,119 s,2 min 30 s,60 min,3 h,2 h 1 s,47 h,2 d 1 h"
	if got := ask[string](c.t, c.ctx, `import("./dom.js").then(m => [0, 119.5, 150, 3600, 10800, 7201, 169200, 176400].map(m.duration).join())`); got != want {
		c.t.Errorf("got  %s\nwant %s", got, want)
	}
}

// compactedHistory writes nothing after a compaction, so the store's revision stays the same.
func (c *consoleTest) compactedHistory() {
	c.cluster.put("app/mode", "first")
	second := c.cluster.put("app/mode", "second")
	third := c.cluster.put("app/mode", "third")
	c.open("key", "app/mode")
	c.click("#to-history")
	c.shows("#history", "third", "first")
	c.compact(second)
	c.shows("#history", "third", "oldest kept value", "second", "The history is compacted")
	c.holds("#history", `!e.innerText.includes("first")`)
	c.bothWidths("compacted-history")
	c.click("#history a")
	c.shows("#value", "second")
	c.compact(third)
	c.shows("#facts", "has been compacted")
	c.holds("#value, #roll-back", "!e")
	c.click("#now")
}

func (c *consoleTest) spaceAdvice() {
	if *consoleServer != "" {
		c.t.Skip("only Holdfast reports its space")
	}
	revision := c.cluster.put("app/mode", "fourth")
	c.click("#to-space")
	c.scanned("would discard the history")
	c.bothWidths("space-advice")
	if out := c.paste("#compact"); !strings.Contains(out, fmt.Sprint("revision ", revision)) {
		c.t.Errorf("the command printed %s", out)
	}
}

func (c *consoleTest) deletingImport() {
	for _, key := range []string{"app/site/kept", "app/site/a", "app/site/b"} {
		c.cluster.put(key, "1")
	}
	file := filepath.Join(c.t.TempDir(), "site.properties")
	c.cluster.must(os.WriteFile(file, []byte("kept=1\n"), 0o600))
	c.open("folder", "app/site/")
	c.click("#import")
	c.click("#prune")
	c.run(chromedp.SetUploadFiles(chromedp.CSS("#file"), []string{file}))
	c.shows("#confirm", "Delete 2 keys")
	c.bothWidths("deleting-import")
	c.confirm("Delete 2 keys", "The import deletes 2 keys")
	// After a lost response, the second attempt finds its work done.
	c.holds("body", `/^The import is (done: 2 keys deleted at|already in effect)/.test(e.querySelector("#toast").textContent)`)
	c.wantStored("app/site/a", "")
}

// offers uses a user who may change app/, and only read shared/ and services/.
func (c *consoleTest) offers() {
	before := c.cluster.put("shared/region", "north")
	c.cluster.put("shared/region", "south")
	c.cluster.put("app/zone", "a")
	mine, theirs := c.cluster.grant(), c.cluster.grant()
	c.cluster.put("app/worker", "", clientv3.WithLease(mine))
	c.cluster.put("services/db/1", "", clientv3.WithLease(theirs))
	address, _ := c.cluster.startConsole("--user", "alice:secret")
	c.run(chromedp.Navigate(address))
	const buttons = `e && [...e.querySelectorAll("button")].map(b => b.id).join(" ") === %q`
	c.holds("#detail", fmt.Sprintf(buttons, "import new-key compare"))
	for _, folder := range [][2]string{{"app/", "export import new-key compare delete-folder roll-back"}, {"shared/", "export compare"}} {
		c.open("folder", folder[0])
		c.fill("#since", fmt.Sprint(before))
		c.click("#compare")
		c.shows("#changes", "between revisions")
		c.holds("#detail", fmt.Sprintf(buttons, folder[1]))
	}
	c.bothWidths("read-only-folder")
	c.click("#to-services")
	c.shows("#leases", fmt.Sprintf("%x", theirs))
	c.holds("#leases", fmt.Sprintf(`[...e.querySelectorAll(".revoke")].map(b => b.ariaLabel).join() === "Revoke the lease %x"`, mine))
	c.bothWidths("read-only-leases")

	// A user without any permission to write.
	c.cluster.retry(func(ctx context.Context) (any, error) {
		return c.cluster.root.RoleGrantPermission(ctx, "alice", "app/", "app0", clientv3.PermissionType(clientv3.PermRead))
	})
	address, _ = c.cluster.startConsole("--user", "alice:secret")
	c.run(chromedp.Navigate(address))
	c.shows("#rights", "may change no key")
	c.awaitPolls()
	c.holds("#detail", fmt.Sprintf(buttons, "compare"))
	c.bothWidths("read-only-user")
}
