package browser

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	consoleMarkup = `<img src=x class=injected>`
	// consoleFolder has markup, a character that reorders text, and a byte that isn't UTF-8.
	consoleFolder      = "app/" + consoleMarkup + "\u202e\xff/"
	consoleFolderShown = "app/" + consoleMarkup + `\xe2\x80\xae\xff/`
)

// diagnosisUnavailable is a step of TestConsole, whose user lacks the root role.
func (c *consoleTest) diagnosisUnavailable() {
	reason := "unavailable without the root role"
	if *consoleServer != "" {
		reason = "unavailable from etcd"
	}
	c.click("#to-clients")
	c.shows("#clients", "The list of clients", reason)
	c.click("#to-space")
	c.scanned("The space report", reason)
}

// TestConsoleTables uses the views of locks, clients and space as root.
func TestConsoleTables(t *testing.T) {
	if *consoleServer != "" {
		t.Skip("only Holdfast reports clients and space")
	}
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t)}
	address, _ := c.cluster.startConsole("--user", "root:secret")
	c.resize(1200, 720, "light")
	c.run(emulateFocus(), chromedp.Navigate(address))
	c.healthy()
	c.manyLocks()
	c.clients()
	c.space()
	c.leavingCancels()
	c.diagnosisWithoutQuorum()
}

// bothWidths checks that the page contains no injected element, and that neither the page nor a table scrolls sideways.
func (c *consoleTest) bothWidths(name string) {
	c.t.Helper()
	for _, width := range []int64{1030, 810, 360, 420} {
		c.resize(width, 740, "dark")
		c.holds("html", `e.scrollWidth <= innerWidth && !e.querySelector(".injected") &&
			[...e.querySelectorAll(".card, dialog")].every(card => card.scrollWidth <= card.clientWidth)`)
	}
	c.screenshot("narrow-" + name)
	c.resize(1200, 1100, "light")
	c.holds("main", "e.scrollWidth <= e.clientWidth")
	c.screenshot(name)
}

func (c *consoleTest) sortBy(table, head string) {
	c.t.Helper()
	c.holds(table, fmt.Sprintf(`e && ([...e.querySelectorAll("th button")].find(b => b.textContent === %q).focus(), true)`, head))
	c.press(kb.Enter)
}

// scanned waits for texts in the view of space. The page doesn't repeat a scan that timed out, so scanned does.
func (c *consoleTest) scanned(texts ...string) {
	c.t.Helper()
	c.holds("#space", fmt.Sprintf(`e?.querySelector(".banner.bad") ? e.querySelector("#rescan").click() : e?.innerText.includes(%q)`, texts[0]))
	c.shows("#space", texts...)
}

// healthy looks at a cluster whose only active client is the console.
func (c *consoleTest) healthy() {
	c.cluster.put("app/idle", "1")
	c.cluster.awaitApplied(c.cluster.put("app/idle", "2"))
	c.click("#to-clients")
	c.shows("#client-table", "holdfast-console")
	c.shows("#busy-keys", "No request for a key was observed")
	c.holds("#failed-requests", `!e.innerText.includes("revision")`)
	c.bothWidths("healthy-clients")
	c.click("#to-space")
	c.scanned("of the 2.0 GiB quota")
	size := c.text("#space-used")
	c.click("#to-cluster")
	c.shows("#size", size)
	c.bothWidths("healthy-cluster")
	c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Delete(ctx, "app/idle") })
}

func (c *consoleTest) manyLocks() {
	for i := range 50 {
		started := time.Now().Add(-time.Duration(i) * 7 * time.Minute).Format(time.RFC3339)
		c.cluster.contend(fmt.Sprint("locks/job-", i), fmt.Sprintf(`holdfast-lock {"host":"worker-%d","pid":812,"started":%q}`, i, started))
	}
	for _, i := range []int{7, 7, 7, 30} {
		c.cluster.contend(fmt.Sprint("locks/job-", i), "")
	}
	for i := range 200 {
		value := fmt.Sprintf(`{"Op":0,"Addr":"10.0.0.%d:80","Metadata":{"zone":"a"}}`, i)
		c.cluster.put(fmt.Sprintf("services/api-%d/%d", i/10, i), value, clientv3.WithLease(c.cluster.grant()))
	}
	c.click("#to-services")
	c.holds("#locks tbody", "e?.rows.length === 50 && e.rows[12].getBoundingClientRect().bottom < innerHeight")
	c.holds("#registrations tbody", `e?.rows.length === 20 && [...e.rows].every(row => row.cells[1].textContent === "10")`)
	c.holds("#registrations", `!e.innerText.includes("10.0.0.")`)
	c.click(`#registrations [data-id="row services/api-1/"] button`)
	c.shows("#registrations .details", "10.0.0.10:80", "services/api-1/10", "10.0.0.19:80")
	c.holds("#registrations", `!e.innerText.includes("Metadata")`)
	c.click("#leases .more")
	c.holds("#leases tbody", "e?.rows.length === 254")
	c.click("#leases .more")
	c.sortBy("#locks", "Age")
	c.shows("#locks tbody tr", "locks/job-49 worker-49 5 h")
	c.press(kb.Enter) // the heading keeps the focus
	c.shows("#locks tbody tr", "locks/job-0 worker-0")
	c.sortBy("#locks", "Waiters")
	c.shows("#locks", "job-7 ", "job-30 ", "job-0 ")
	c.click(`#locks [data-id="row locks/job-30/"] button`)
	c.shows("#locks .details", "holder process 812 on worker-30", "waiter 1")
	c.bothWidths("many-locks")
	c.eval("#registrations", "e.scrollIntoView()")
	c.screenshot("many-services")
}

// startLoad has alice watch and write a key, and read a forbidden key, until stop is called.
func (c *consoleTest) startLoad() (stop func()) {
	client, err := clientv3.New(clientv3.Config{Endpoints: c.cluster.Endpoints(), TLS: c.cluster.alice, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithUserAgent(consoleMarkup)}})
	c.cluster.must(err)
	ctx, cancel := context.WithCancel(c.t.Context())
	var work sync.WaitGroup
	work.Go(func() {
		defer client.Close()
		client.Watch(ctx, consoleFolder+"watched")
		for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
			_, _ = client.Put(ctx, consoleFolder+"hot", strings.Repeat("private", 100)) // the page shows the outcomes
			_, _ = client.Get(ctx, "secret/"+consoleFolder)
		}
	})
	return func() { cancel(); work.Wait() }
}

func (c *consoleTest) clients() {
	defer c.startLoad()()
	c.click("#to-clients")
	c.sortBy("#client-table", "Watchers")
	c.shows("#client-table tbody tr", "alice@", consoleMarkup)
	c.click("#client-table [aria-expanded]")
	c.shows("#client-table .details", "Latest watch: "+consoleFolderShown+"watched")
	c.shows("#busy-keys", "estimated", "~Requests/s", consoleFolderShown+"hot", "Put", "alice@")
	c.shows("#failed-requests", "alice@", "permission denied", "Range", "secret/"+consoleFolderShown)
	c.holds("#clients", `e.querySelector(".gauge") && !e.innerText.includes("private")`)
	c.holds("#client-table td.bad", `e && getComputedStyle(e).color !== getComputedStyle(e.previousSibling).color`)
	c.bothWidths("clients")
	for by, name := range map[string]string{"connection": `/^alice@[\d.]+:\d+/`, "user": `/^alice$/`, "host": `/^[\d.]+$/`} {
		c.eval("#grouping", fmt.Sprintf(`(e.value = %q, e.dispatchEvent(new Event("change")))`, by))
		c.holds("#client-table td", name+".test(e?.textContent)")
	}
}

func (c *consoleTest) space() {
	c.cluster.awaitApplied(c.cluster.put("backup/large", strings.Repeat("private", 20_000)))
	c.click("#to-space")
	c.scanned("of the 2.0 GiB quota", "256 keys", "a compaction would free", "leases")
	c.shows("#largest tbody tr", "backup/large 136.8 KiB")
	c.shows("#most-versions tbody tr", consoleFolderShown+"hot")
	c.sortBy("#children", "Keys")
	c.shows("#children", "services/", "locks/", "app/")
	c.bothWidths("space")
	c.click(`#children [data-id="row app/"] a`)
	c.scanned("Outside the prefix")
	c.click("#children a")
	c.scanned("› "+consoleMarkup, "Prefixes and keys", consoleFolderShown+"hot", "Largest keys")

	revision := c.cluster.put(consoleFolder+"later", "")
	c.cluster.awaitApplied(revision)
	c.shows("#fresh", fmt.Sprint("revision ", revision))
	c.awaitPolls()
	c.holds("#space", `!e.innerText.includes("later") && !e.querySelector(".injected")`)
	c.click("#rescan")
	c.scanned("later")
}

// awaitPolls waits for three polls of the revision, each of which lets every active view reload.
func (c *consoleTest) awaitPolls() {
	c.eval("body", "performance.clearResourceTimings()")
	c.holds("body", `performance.getEntriesByType("resource").filter(r => r.name.endsWith("api/revision")).length >= 3`)
}

// leavingCancels holds back the requests of both views, so that each is in progress when the user leaves.
func (c *consoleTest) leavingCancels() {
	c.eval("body", `(window.signals = [], window.realFetch = fetch, window.fetch = (url, options) => !/top|du/.test(url) ? realFetch(url, options) :
		new Promise((_, reject) => { signals.push(options.signal); options.signal.onabort = reject; }))`)
	for _, step := range [][2]string{{"clients", "false"}, {"space", "true,false"}, {"cluster", "true,true"}} {
		c.click("#to-" + step[0])
		c.awaitPolls()
		c.holds("body", fmt.Sprintf("signals.map(s => s.aborted).join() === %q", step[1]))
	}
	c.eval("body", "window.fetch = realFetch")
}

func (c *consoleTest) diagnosisWithoutQuorum() {
	for _, m := range c.cluster.Members[1:] {
		c.cluster.must(m.Kill())
	}
	c.click("#to-clients")
	for _, m := range c.cluster.Members[1:] {
		c.shows("#clients", "The clients of "+m.Name+" are unavailable", "Requests/s")
	}
	c.shows("#slow-requests", "root@", "quorum") // the console's own polls
	c.screenshot("clients-without-quorum")
	c.click("#to-space")
	c.scanned("backup/large")
}
