package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestConsoleFirstScreen follows a new user from the first screen to an export and an import.
func TestConsoleFirstScreen(t *testing.T) {
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t)}
	c.cluster.put("/prod/db/host", "db1")
	c.cluster.put("/prod/motd", consoleMarkup+" é\r\n")
	c.cluster.put("/staging/old", "1")
	c.cluster.put("other/key", "1")
	address, _ := c.cluster.startConsole("--user", "root:secret")
	c.resize(1200, 720, "light")
	c.run(emulateFocus(), chromedp.Navigate(address))
	c.shows("#tree", "/ 3", "prod/ 2", "staging/ 1", "other/ 1")
	c.shows("#condition.good", "Healthy")
	c.foldedChanges()
	c.supersededChanges()
	c.importFile(c.exportFolder())
	c.healthInEveryView()
}

func (c *consoleTest) foldedChanges() {
	lease := c.cluster.grant()
	churn := func(from, to int) {
		for i := from; i < to; i++ {
			key := fmt.Sprint("locks/cron/", i)
			c.cluster.put(key, "", clientv3.WithLease(lease))
			c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Delete(ctx, key) })
		}
		// A put that is repeated after a timeout adds a change.
		c.holds("#recent", fmt.Sprintf(`e.innerText.includes("locks/cron/%d") && /(\d+) earlier changes/.exec(e.innerText)?.[1] >= %d`, to-1, 2*to-1))
	}
	churn(0, 6)
	churn(6, 12) // the page adds to its row
	c.shows("#recent", "deleted locks/cron/11", "of leased keys in locks/cron/", "other/key", "/prod/db/host")
	c.holds("#recent", `e.querySelectorAll("li").length === 5`)
	c.bothWidths("folded")
}

// supersededChanges changes keys that the page already lists.
func (c *consoleTest) supersededChanges() {
	lease := clientv3.WithLease(c.cluster.grant())
	c.cluster.put("cfg/flag", "on")
	c.cluster.put("cfg/mode", "first")
	c.shows("#recent", "cfg/mode first", "cfg/flag on")
	c.cluster.put("cfg/flag", "off", lease)
	c.cluster.put("cfg/mode", "second", lease)
	c.cluster.put("cfg/other", "x", lease)
	c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Delete(ctx, "cfg/flag") })
	for i := range 3 {
		c.cluster.put(fmt.Sprintf("locks/%d/x", i), "", lease)
	}
	c.shows("#recent", "locks/2/x", "deleted cfg/flag", "changed cfg/mode second")
	c.holds("#recent", `!e.innerText.includes("first")`)
	c.bothWidths("superseded")
}

// exportFolder returns the downloaded file, which must equal the command's output.
func (c *consoleTest) exportFolder() string {
	dir := c.t.TempDir()
	c.run(send(browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: browser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir}))
	c.open("folder", "/prod/")
	c.click("#export")
	c.holds("#format", `e && (e.value = "yaml", e.dispatchEvent(new Event("change", {bubbles: true})))`)
	c.shows("#dialog", "prod.yaml has 2 keys")
	c.bothWidths("export")
	c.confirm("Download")
	file := filepath.Join(dir, "prod.yaml")
	consoleAwait(c.t, func() string {
		want, err := exec.Command(c.cluster.holdfast, append([]string{"kv", "export", "/prod/", "-o", "yaml", "--user", "root:secret"}, c.cluster.flags...)...).Output()
		if got, _ := os.ReadFile(file); err != nil || string(got) != string(want) {
			return fmt.Sprintf("the download is\n%s\nbut the command prints (%v)\n%s", got, err, want)
		}
		return ""
	})
	return file
}

func (c *consoleTest) importFile(file string) {
	c.open("folder", "/staging/")
	c.click("#import")
	c.shows("#dialog", "Nothing is written until you confirm")
	c.run(chromedp.SetUploadFiles(chromedp.CSS("#file"), []string{file}))
	c.shows("#dialog", "The import creates 2 keys", "Keys that the file lacks stay", "an export of /prod/, and its keys go to another folder")
	c.screenshot("import-elsewhere")
	c.shows("#dialog", "/staging/db/host", "/staging/motd", consoleMarkup)
	c.click("#prune")
	c.shows("#dialog", "deletes 1 key and creates 2 keys", "the file has none of the current keys", "Import 3 keys, deleting 1")
	c.holds("#dialog", `!e.innerText.includes("lacks stay")`)
	c.bothWidths("import")

	c.cluster.put("/staging/db/host", "theirs")
	c.holds("#dialog", `e.innerText.includes("Nothing was imported") || e.querySelector("#confirm:not([hidden])")?.click()`) // again after a lost response
	c.shows("#dialog", "changes 1 key", "theirs", "Nothing was imported", "The plan above is new")
	c.wantStored("/staging/db/host", "theirs")
	c.wantStored("/staging/old", "1")
	c.confirm("Import 3 keys, deleting 1")
	c.wantStored("/staging/db/host", "db1")
	c.wantStored("/staging/motd", consoleMarkup+" é\r\n")
	c.holds("#changes", `e.innerText.includes("motd") && !e.innerText.includes("old")`)
}

// healthInEveryView kills a member, and never opens the view of the cluster before the header has reported that.
func (c *consoleTest) healthInEveryView() {
	c.cluster.killLeader()
	for _, view := range []string{"keys", "services", "clients", "space"} {
		c.click("#to-" + view)
		c.shows("#condition.bad", "1 of 3 unreachable")
	}
	c.click("#to-keys")
	c.shows("#fresh", "Live")
	c.bothWidths("member-down")
	c.click("#condition")
	c.shows("#health", "1 of 3 members can't serve clients")
}
