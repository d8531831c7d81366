package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestConsoleStatusTexts changes the cluster, the login and the console under an open page. Each text must stay true.
func TestConsoleStatusTexts(t *testing.T) {
	if *consoleServer != "" {
		t.Skip("only Holdfast reports its space")
	}
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t, "--quota-backend-bytes=1000000")}
	address, stop := c.cluster.startConsole("--user", "root:secret")
	c.resize(1200, 720, "light")
	c.run(chromedp.Navigate(address))
	c.returnToHiddenTab()
	c.longSearch()
	c.mixedDeletion()
	c.importOptions()
	c.nearQuota()
	c.scanWithoutLeader()

	c.click("#to-cluster")
	c.shows("#health", "The cluster is healthy")
	stop()
	c.shows("#health", "The cluster's health is unknown", "The console's process does not respond")
	c.shows("#condition", "Health unknown")
	c.screenshot("console-exited")

	c.rejectedLogin()
	c.onlyEndpoint()
}

// returnToHiddenTab hides the page behind another tab, for longer than data counts as current.
func (c *consoleTest) returnToHiddenTab() {
	c.shows("#fresh", "Live")
	page(c.t)
	c.holds("body", "document.hidden")
	c.eval("#fresh", `(window.hiddenAt = Date.now(), window.states = [],
		new MutationObserver(() => states.push(e.textContent)).observe(e, {childList: true}))`)
	c.holds("body", "Date.now() - hiddenAt > 4000")
	c.run(send(cdppage.BringToFront, cdp.Empty{}))
	c.holds("body", `!document.hidden && states.at(-1)?.startsWith("Live")`)
	if first := c.eval("body", "states[0]"); first == "Stale" {
		c.t.Errorf("the page returned with %s", c.eval("body", "states"))
	}
	c.screenshot("returned")
}

func (c *consoleTest) delete(key string, options ...clientv3.OpOption) {
	c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Delete(ctx, key, options...) })
}

func (c *consoleTest) longSearch() {
	var puts []clientv3.Op
	for i := range 110 {
		puts = append(puts, clientv3.OpPut(fmt.Sprintf("many/k%03d", i), ""))
	}
	c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Txn(ctx).Then(puts...).Commit() })
	c.fill("#search", "many/k")
	c.shows("#tree-note", "Partial: 100 of")
	c.shows("#tree", "many/k000", "many/k001")
	c.delete("many/k00", clientv3.WithRange("many/k005"))
	c.holds("#tree", `e.innerText.includes("many/k104") && !e.innerText.includes("many/k000")`)
	c.screenshot("long-search")
	c.fill("#search", "")
}

func (c *consoleTest) mixedDeletion() {
	lease := clientv3.WithLease(c.cluster.grant())
	for i := range 4 {
		c.cluster.put(fmt.Sprint("services/web/", i), "", lease)
	}
	c.cluster.put("services/web/settings", "permanent")
	c.delete("services/web/", clientv3.WithPrefix())
	c.shows("#recent", "deleted services/web/settings", "of leased keys in services/web/")
	c.screenshot("mixed-deletion")
}

// importOptions follows the advice of an import's error.
func (c *consoleTest) importOptions() {
	file := filepath.Join(c.t.TempDir(), "application.yml")
	c.cluster.must(os.WriteFile(file, []byte("port: 80\n---\nport: 8080\n"), 0o600))
	c.open("folder", "app/")
	c.click("#import")
	c.run(chromedp.SetUploadFiles(chromedp.CSS("#file"), []string{file}))
	c.shows("#dialog", "Choose one with --document N")
	c.click("#reading summary")
	c.bothWidths("import-options")
	c.fill("#document", "2")
	c.confirm("Import 1 key", "app/port", "8080")
	c.wantStored("app/port", "8080")
	c.resize(1200, 720, "light")
}

func (c *consoleTest) nearQuota() {
	var revision int64
	for range 17 {
		revision = c.cluster.put("app/churn", strings.Repeat("x", 50_000))
	}
	c.shows("#condition", "Needs attention")
	c.click("#condition")
	c.shows("#cluster", "its quota needs attention", "quota is used", "is history", "writes stop", "holdfast compaction --keep 0")
	c.screenshot("near-quota")
	c.compact(revision)
	c.shows("#health", "The cluster is healthy")
}

func (c *consoleTest) scanWithoutLeader() {
	for _, m := range c.cluster.Members[1:] {
		c.cluster.must(m.Kill())
	}
	c.shows("#leader", "none")
	c.click("#to-space")
	c.scanned("had no leader during the scan")
	c.cluster.must(c.cluster.StartAll())
	c.shows("#condition", "Healthy")
	c.shows("#fresh", "Live")
	c.screenshot("space-after-recovery")
	c.click("#rescan")
	c.holds("#space", `e.querySelector("#space-used") && !e.innerText.includes("no leader")`)
}

func (c *consoleTest) rejectedLogin() {
	address, stop := c.cluster.startConsole("--user", "alice:secret")
	defer stop()
	c.run(chromedp.Navigate(address + "#cluster"))
	c.shows("#condition", "Healthy")
	c.cluster.retry(func(ctx context.Context) (any, error) {
		return c.cluster.root.UserChangePassword(ctx, "alice", "other")
	})
	c.shows("#condition", "Login rejected")
	c.shows("#health", "rejects the console's login")
	c.shows("#stale", "does not accept the console's login")
	c.screenshot("login-rejected")
}

// onlyEndpoint kills one member, so the cluster keeps its quorum.
func (c *consoleTest) onlyEndpoint() {
	member := c.cluster.Members[0]
	c.cluster.flags[1] = member.ClientURL
	address, _ := c.cluster.startConsole()
	c.run(chromedp.Navigate(address + "#cluster"))
	c.shows("#condition", "Healthy")
	c.cluster.must(member.Kill())
	c.shows("#stale", "The console's only endpoint, "+member.ClientURL, "--endpoints")
	c.shows("#condition", "1 of 3 unreachable")
	c.screenshot("only-endpoint")
}
