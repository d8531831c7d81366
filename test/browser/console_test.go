package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// consoleTest is one session of a restricted user. Its steps build on each other.
type consoleTest struct {
	consoleTab
	cluster *consoleCluster
	first   int64 // the revision of the first value of consoleKey
	killed  *proc.Member
}

const consoleKey = "app/config/web.json"

func consoleValue(replicas int) string {
	return fmt.Sprintf("{\n  \"listen\": \":8443\",\n  \"replicas\": %d,\n  \"database\": \"db-1.internal:5432\"\n}\n", replicas)
}

// TestConsole uses the console as a restricted user, against three members with TLS. The leader is killed during the first
// edit, and stays down.
func TestConsole(t *testing.T) {
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t)}
	for _, key := range []string{"app/config/limits.yaml", "app/flags/dark-mode", "app/flags/new-checkout", "secret/password", "shared/region"} {
		c.cluster.put(key, "enabled: true\nowner: web\n")
	}
	c.first = c.cluster.put(consoleKey, consoleValue(2))
	address, _ := c.cluster.startConsole("--user", "alice:secret")
	foreign := c.watchRequests(address)
	c.resize(1200, 720, "light")
	c.run(emulateFocus(), chromedp.Navigate(address))

	c.recentChanges()
	c.browseByKeyboard()
	c.diagnosisUnavailable()
	c.editDuringFailover()
	c.clusterView()
	c.conflict()
	c.historyAndRollback()
	c.folders()
	c.servicesAndLocks()
	c.ttlAndRevocation()
	c.narrowAndDark()
	c.exactBytes()
	c.editDuringSave()
	c.markupStaysText()
	c.compaction()
	c.pages()
	c.highlighting()
	c.brokenTOML()
	c.wrapping()
	c.diffBeforeSaving()
	c.formattedJSON()
	c.kubernetesValues()
	c.rollbackWithDeletions()
	c.staleness()
	if requests := foreign(); len(requests) > 0 {
		t.Errorf("the page requested %q", requests)
	}
	c.contentPolicy()
	c.readOnly()
}

// watchRequests returns a function that lists the page's requests to anything but the console.
func (c *consoleTest) watchRequests(address string) func() []string {
	var mu sync.Mutex
	var foreign []string
	listen(c.t, c.ctx, func(event any) {
		if e, ok := event.(*network.EventRequestWillBeSent); ok && !strings.HasPrefix(e.Request.URL, address) && !strings.HasPrefix(e.Request.URL, "data:") {
			mu.Lock()
			defer mu.Unlock()
			foreign = append(foreign, e.Request.URL)
		}
	})
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return foreign
	}
}

func (c *consoleTest) wantStored(key, want string) {
	c.t.Helper()
	if got := string(c.cluster.get(key).Value); got != want {
		c.t.Fatalf("%q is %q, want %q; the page:\n%s", key, got, want, c.text("body"))
	}
}

// recentChanges reads the first screen. It leaves the keys as they were.
func (c *consoleTest) recentChanges() {
	c.shows("#recent", "created "+consoleKey, `"replicas": 2`, fmt.Sprint("revision ", c.first), "shared/region", "app/config/limits.yaml")
	c.cluster.put("app/brief", consoleMarkup)
	c.shows("#recent", "created app/brief "+consoleMarkup, consoleKey)
	c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Delete(ctx, "app/brief") })
	c.shows("#recent", "deleted app/brief", consoleKey)
	c.holds("#recent", `!/secret|created\s+app.brief/.test(e.innerText)`)
	c.bothWidths("recent")
	c.click("#recent a")
	c.shows("#history", "deleted", "created")
	c.run(execute(`location.hash = ""`), chromedp.Reload())
	c.resize(1200, 720, "light")
}

func (c *consoleTest) browseByKeyboard() {
	c.shows("#tree", "app/ 4", "shared/ 1")
	c.holds("#tree", `!e.innerText.includes("secret")`)
	c.shows("#limits", "may read only app/*, services/*, shared/*")
	c.shows("#changes", "app/config/web.json", `"replicas": 2`, "shared/region")
	c.screenshot("start")
	c.shortcut("/", 0)
	c.press(kb.ArrowDown + kb.Home + kb.ArrowRight)
	c.shows("#tree", "app/", "config/ 2", "flags/ 2")
	c.press(kb.ArrowDown + kb.ArrowDown + kb.ArrowRight)
	c.shows("#tree", "flags/", "dark-mode", "new-checkout")
	c.press(kb.ArrowDown + kb.Enter)
	c.shows("#title", "app/flags/dark-mode")
	c.shows("#verdict", "Valid YAML")

	c.cluster.put("app/flags/beta", "on")
	c.cluster.put("app/flags/dark-mode", "enabled: false\n")
	c.shows("#tree", "flags/ 3", "beta", "dark-mode")
	c.shows("#value", "enabled: false")
	c.holds("#tree :focus", `e?.innerText === "dark-mode"`) // a live update keeps the focus

	c.shortcut("/", 0)
	c.run(send(input.InsertText, input.InsertTextParams{Text: "WEB."}))
	c.shows("#tree-note", "1 of 6 keys searched matches. The search is complete.")
	c.press(kb.ArrowDown + kb.Enter)
	c.shows("#value", consoleValue(2))
	for tabs := 0; c.eval("#value:focus", "e?.id") == ""; tabs++ {
		c.press(kb.Tab)
		if tabs > 20 {
			c.t.Fatal("Tab doesn't lead to the editor")
		}
	}
	c.fill("#search", "")
	c.shows("#tree", "config/", "web.json")

	c.open("key", "secret/password")
	c.shows("#facts", "Not permitted: this user may not read secret/password")
	c.open("key", "shared/region")
	c.shows("#notes", "may read this key, but not change it")
	c.holds("#value", "e.readOnly")
}

func (c *consoleTest) editDuringFailover() {
	c.open("key", "app/config/limits.yaml")
	c.fill("#value", "a: 1\na: 2\n")
	c.shows("#verdict", "Line 2", "duplicate key")
	c.click("#discard")
	c.open("key", consoleKey)
	c.fill("#value", "{\n  \"replicas\": 3,\n}")
	c.shows("#verdict", "Line 3", "invalid character")
	c.save()
	c.shows("#problem", "Not saved")
	c.wantStored(consoleKey, consoleValue(2))

	c.fill("#value", consoleValue(3))
	c.killed = c.cluster.killLeader()
	c.save()
	c.wantStored(consoleKey, consoleValue(3))
	c.shows("#facts", "Version 2") // however often the save was repeated
	c.cluster.put("app/flags/after-failover", "on")
	c.shows("#tree", "after-failover")
}

func (c *consoleTest) clusterView() {
	c.click("#to-cluster")
	consoleAwait(c.t, func() string {
		if leader, shown := c.cluster.leader(), c.text("#leader b"); leader == nil || leader.Name != shown {
			return "the page shows the leader " + shown
		}
		return ""
	})
	c.shows("#cluster", "1 of 3 members can't serve clients", "2 of 3", "of the 2.0 GiB quota", "Alarms none")
	c.holds("#members", `/(leader|follower)\s+ok\s+\d+\s+\d+\s+0\s+[\d.]+ (Ki)?B of/.test(e.innerText)`)
	consoleAwait(c.t, func() string {
		status, _ := exec.Command(c.cluster.holdfast, append([]string{"status", "--user", "alice:secret"}, c.cluster.flags...)...).Output() // a member is down
		shown := c.eval(".finding", `e && e.children[0].textContent + ": " + e.children[1].textContent + "\n  → " + e.children[2].lastChild.textContent.replaceAll("\n", "\n    ")`)
		if !strings.HasPrefix(shown, c.killed.Name+" is unreachable") || !strings.Contains(string(status), shown) {
			return fmt.Sprintf("the page shows\n%s\nbut holdfast status prints\n%s", shown, status)
		}
		return ""
	})
	if *consoleServer == "" { // etcd reports neither links nor events
		c.holds("#links", `e.querySelectorAll(".good").length === 1 && e.querySelectorAll(".bad").length === 2`)
		c.holds("#links", `/direct\s+round trip [\d.]+ ms, (no|\d+) reset/.test(e.innerText)`)
		c.holds("#members", `[...e.querySelectorAll("[data-label=Release]")].filter(c => /^\d+\.\d+/.test(c.innerText)).length === 2`)
		c.holds("#members", `[...e.querySelectorAll("[data-label='Commit p99']")].some(c => /^[\d.]+\sms\s+median [\d.]+\sms/.test(c.innerText))`)
		c.shows("#members", "leader priority 3")
		c.shows("#members", "leader priority not reported") // the killed member can have any row
		c.shows("#events", "last change of leader", "reason:")
	}
	c.screenshot("cluster")
	c.click("#to-keys")
	c.shows("#condition.bad", "1 of 3 unreachable")
}

func (c *consoleTest) conflict() {
	c.fill("#value", consoleValue(5))
	c.cluster.put(consoleKey, consoleValue(4))
	c.shows("#notes", "while you were editing")
	c.save()
	c.shows("#conflict", "nothing was saved", `- "replicas": 4,`, `+ "replicas": 5,`)
	c.wantStored(consoleKey, consoleValue(4))
	c.screenshot("conflict")
	consoleAwait(c.t, func() string {
		c.click("#overwrite")
		if c.saveOutcome() != "" {
			c.save()
		}
		return c.text("#problem")
	})
	c.wantStored(consoleKey, consoleValue(5))
}

func (c *consoleTest) historyAndRollback() {
	c.click("#delete")
	c.confirm("Delete the key")
	c.shows("#facts", "The key does not exist")
	c.click("#to-history")
	c.shows("#history", "deleted", "changed", `- "replicas": 4,`, `+ "replicas": 5,`, fmt.Sprintf("Revision %d created", c.first))
	c.click(fmt.Sprintf(`#history [data-id="%d"] button`, c.first))
	c.confirm("Roll back 1 key", "create", `+ "replicas": 2,`)
	c.wantStored(consoleKey, consoleValue(2))
	c.cluster.put(consoleKey, consoleValue(6))
	c.shows("#history", "current", `+ "replicas": 6,`, "created", "deleted")
	c.screenshot("history")
}

func (c *consoleTest) folders() {
	c.open("folder", "app/flags/")
	c.fill("#as-of", fmt.Sprint(c.first))
	c.press(kb.Enter)
	c.shows("#detail", fmt.Sprintf("As of revision %d", c.first))
	c.shows("#tree", "app/ 4", "flags/ 2 dark-mode new-checkout")
	c.click("#compare")
	c.shows("#changes", "1 key changed and 2 keys created", "changed app/flags/dark-mode", "+ enabled: false", "created app/flags/after-failover")
	c.screenshot("past")
	c.click("#roll-back")
	c.confirm("Roll back 3 keys, deleting 2", "delete app/flags/beta")
	c.wantStored("app/flags/dark-mode", "enabled: true\nowner: web\n")
	c.wantStored("app/flags/beta", "")

	c.open("folder", "app/")
	c.click("#new-key")
	c.fill("#new-name", "app/tmp/1")
	c.press(kb.Enter)
	c.shows("#facts", "The key does not exist")
	c.fill("#value", "one")
	c.save()
	c.wantStored("app/tmp/1", "one")
	c.cluster.put("app/tmp/2/3", "two")
	c.open("folder", "app/tmp/")
	c.click("#delete-folder")
	c.confirm("Delete 2 keys", "2 keys have this prefix", "app/tmp/2/3")
	c.wantStored("app/tmp/2/3", "")
	c.holds("#tree", `!e.innerText.includes("tmp/")`)
}

func (c *consoleTest) servicesAndLocks() {
	holder, waiter := c.cluster.contend("app/migration", ""), c.cluster.contend("app/migration", "")
	c.cluster.contend("app/scheduler", "node-a")
	c.cluster.contend("app/scheduler", "node-b")
	c.cluster.contend("secret/lock", "")
	c.cluster.put("app/report/1f", `holdfast-lock {"host":"<b>web-1","pid":812,"started":"2026-01-02T03:04:05Z"}`, clientv3.WithLease(c.cluster.grant()))
	c.cluster.put("services/door-lock/10.0.0.2:80", "zone b", clientv3.WithLease(c.cluster.grant()))
	c.cluster.put("services/web/10.0.0.1:80", "zone a", clientv3.WithLease(c.cluster.grant()))
	c.click("#to-services")
	c.shows("#service-notes", "may not list all leases")
	c.shows("#locks", "app/migration unknown – 1", "app/report <b>web-1", "app/scheduler election or service node-a – 1")
	c.holds("#locks", `!/[0-9a-f]{12}/.test(e.innerText)`)
	for range 3 {
		c.click("#locks [aria-expanded=false]")
	}
	c.shows("#locks", fmt.Sprintf("holder app/migration/%x", holder), fmt.Sprintf("waiter 1 app/migration/%x", waiter), "oldest node-a", "node-b")
	c.shows("#locks", "holder process 812 on <b>web-1, started 2026-01-02T03:04:05Z", "app/report/1f")
	c.holds("#registrations", `!e.innerText.includes("app/report")`)
	c.click(`#registrations [data-id="row services/web/"] button`)
	c.shows("#registrations", "services/door-lock/ 1", "services/web/ 1", "zone a", "10.0.0.1:80", "min of 60 min")
	c.shows("#leases", fmt.Sprintf("app/migration/%x", holder), fmt.Sprintf("of 60 min %x", holder))
	c.holds("#services", `!e.innerText.includes("secret")`)
	c.screenshot("services")
	c.cluster.retry(func(ctx context.Context) (any, error) {
		return c.cluster.root.Delete(ctx, fmt.Sprintf("app/migration/%x", holder))
	})
	c.shows("#locks", fmt.Sprintf("holder app/migration/%x", waiter)) // the details stay open
}

func (c *consoleTest) ttlAndRevocation() {
	const key = "app/brief"
	c.cluster.put(key, "kept")
	c.open("key", key)
	c.click("#set-ttl")
	c.shows("#confirm", "Set the TTL")
	c.press(kb.Enter) // confirms nothing, because the user has typed nothing
	c.press("0" + kb.Enter)
	c.shows("#dialog", "The TTL is not valid")
	c.fill("#ttl", "3")
	c.holds("#dialog", `!e.textContent.includes("not valid")`)
	c.cluster.put(key, "kept")
	c.press(kb.Enter)
	c.shows("#dialog", "keeps its value", "The plan above is new")
	c.press(kb.Enter) // must not confirm the new plan
	c.bothWidths("ttl")
	c.confirm("Set the TTL", "keeps its value")
	c.shows("#expiry", "TTL 3 h: expires in ", " h ", " min, unless")
	c.bothWidths("expiry")
	c.click("#set-ttl")
	c.click("#no-ttl")
	c.confirm("Remove the TTL", "leaves the lease")
	c.holds("#expiry", "!e")
	if kv := c.cluster.get(key); kv.Lease != 0 || string(kv.Value) != "kept" {
		c.t.Errorf("without a TTL, the key is %v", kv)
	}

	lease := c.cluster.contend("app/nightly", "")
	c.cluster.put(key, "leased", clientv3.WithLease(lease))
	c.click("#revoke")
	c.shows("#dialog", "deletes 2 keys")
	c.click("#cancel")
	c.click("#to-services")
	c.click(`#locks [data-id="row app/nightly/"] button`)
	c.bothWidths("leases")
	c.click(fmt.Sprintf(`#locks [aria-label="Revoke the lease %x"]`, lease))
	c.shows("#dialog", "deletes 2 keys")
	c.bothWidths("revoke")
	c.confirm("Revoke, deleting 2 keys", key, fmt.Sprintf("app/nightly/%x", lease), "belongs to a lock", "holder may still be running")
	c.wantStored(key, "")

	// The empty editor of a deleted key has no syntax error.
	lease = c.cluster.grant()
	c.cluster.put(key, `{"a":1}`, clientv3.WithLease(lease))
	c.open("key", key)
	c.shows("#verdict", "Valid JSON")
	c.click("#revoke")
	c.confirm("Revoke, deleting 1 key", key)
	c.holds("#verdict", `e.textContent === ""`)
}

func (c *consoleTest) narrowAndDark() {
	c.resize(360, 740, "dark")
	c.holds("body", `getComputedStyle(e).backgroundColor.match(/\d+/g).every(n => n < 64)`)
	c.open("key", consoleKey)
	for _, view := range [][2]string{{"keys", "#value"}, {"services", "#locks .details"}, {"cluster", "#members"}} {
		c.click("#to-" + view[0])
		c.holds(view[1], "e && document.documentElement.scrollWidth <= innerWidth")
		c.screenshot("narrow-" + view[0])
	}
	c.resize(1200, 720, "light")
}

// exactBytes types one character at the start of each value.
func (c *consoleTest) exactBytes() {
	lease := c.cluster.grant()
	for i, value := range []string{"a\r\nb\r\n", "a\r\nb\nc\r", "\x00\xff\\x41\n\xc3", "\ufeff\u00a0é\u2028\n\n", "\ta: 1 \t\n\n\tb"} {
		key := fmt.Sprint("app/bytes/", i)
		c.cluster.put(key, value, clientv3.WithLease(lease))
		c.open("key", key)
		c.holds("#value", "e && (e.focus(), e.setSelectionRange(0, 0), true)")
		c.press("x")
		c.save()
		c.wantStored(key, "x"+value)
		if got := c.cluster.get(key).Lease; got != int64(lease) {
			c.t.Errorf("%s has the lease %x, want %x", key, got, lease)
		}
	}
}

// editDuringSave leaves a key while its save is pending, returns, and edits again. The response must not discard that edit.
func (c *consoleTest) editDuringSave() {
	const key = "app/bytes/pending"
	c.cluster.put(key, "old")
	c.open("key", key)
	c.fill("#value", "first")
	c.eval("body", `(send => void (window.fetch = async (url, options) => {
		if (url !== "api/save") return send(url, options);
		window.fetch = send;
		await new Promise(resolve => window.release = resolve);
		for (;;) {
			const response = await send(url, options);
			if (!(await response.clone().json()).failure) return response;
		}
	}))(window.fetch.bind(window))`)
	c.review()
	c.click("#confirm")
	c.open("key", consoleKey)
	c.open("key", key)
	c.fill("#value", "second")
	c.holds("body", "window.release && (window.release(), true)")
	c.shows("#facts", "Version 2")
	c.holds("#editor", `!e.innerText.includes("while you were editing")`) // the change is the user's own
	c.shows("#value", "second")
	c.click("#discard")
	c.shows("#value", "first")
}

func (c *consoleTest) markupStaysText() {
	const markup = `<img src=x class=injected>&amp;`
	c.cluster.put("app/"+markup+"\x1b\u202e", markup, clientv3.WithLease(c.cluster.grant()))
	shown := markup + `\x1b\xe2\x80\xae`
	c.open("key", "app/"+shown)
	for _, step := range [][3]string{
		{"#to-value", "#tree", shown}, {"#to-value", "#value", markup}, {"#to-history", "#history", markup},
		{"#to-services", "#registrations", "app/ 1"},
		{`#registrations [data-id="row app/"] button`, "#registrations", markup + " app/" + shown},
	} {
		c.click(step[0])
		c.shows(step[1], step[2])
		c.holds("body", `!e.querySelector(".injected")`)
	}
}

func (c *consoleTest) compaction() {
	c.open("key", consoleKey)
	compacted := c.cluster.put("app/flags/before-compaction", "on")
	c.compact(compacted)
	c.cluster.awaitApplied(c.cluster.put(consoleKey, consoleValue(7))) // any member may serve the history
	c.shows("#value", consoleValue(7))
	c.click("#to-history")
	c.shows("#history", `+ "replicas": 7,`, "oldest kept value", fmt.Sprintf("changes before revision %d are no longer stored", compacted))
	c.fill("#as-of", fmt.Sprint(c.first))
	c.press(kb.Enter)
	c.shows("#tree", "has been compacted")
	c.click("#now")
	c.shows("#tree", "before-compaction")
}

// pages uses a folder with more keys than a page holds.
func (c *consoleTest) pages() {
	var puts []clientv3.Op
	for i := range 110 {
		puts = append(puts, clientv3.OpPut(fmt.Sprintf("shared/many/k%03d", i), ""))
	}
	c.cluster.retry(func(ctx context.Context) (any, error) { return c.cluster.root.Txn(ctx).Then(puts...).Commit() })
	c.fill("#search", "many/k")
	c.shows("#tree-note", "Partial: 100 of")
	c.click(`#tree [data-id="next "]`)
	c.shows("#tree", "shared/many/k100", "shared/many/k109")
	c.shows("#tree-note", "10 of", "The search is complete")
	c.fill("#search", "")
	c.click(`#tree [data-id="folder shared/many/"]`)
	c.click(`#tree [data-id="next shared/many/"]`)
	c.shows("#tree", "many/ 110", "Previous page k100", "k109")
}

// staleness takes the quorum away, and restores it.
func (c *consoleTest) staleness() {
	c.cluster.killLeader()
	c.shows("#stale", "Stale since", "endpoints do not respond")
	c.shows("#tree", "before-compaction") // the last data stays
	c.screenshot("stale")
	c.cluster.must(c.cluster.StartAll())
	c.cluster.put("app/flags/recovered", "on")
	c.shows("#tree", "recovered")
	c.shows("#fresh", "Live")
	c.holds("#stale", "!e")
}

// contentPolicy checks that the browser refuses what the page's own code never does.
func (c *consoleTest) contentPolicy() {
	var requests atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer other.Close()
	refused := ask[[]bool](c.t, c.ctx, fmt.Sprintf(`Promise.allSettled([
		(async () => document.createElement("p").innerHTML = "<b>")(),
		fetch(%[1]q, {mode: "no-cors"}),
		Object.assign(new Image(), {src: %[1]q}).decode(),
	]).then(all => all.map(one => one.status === "rejected"))`, other.URL))
	if fmt.Sprint(refused) != "[true true true]" || requests.Load() > 0 {
		c.t.Errorf("HTML, a request and an image were refused: %v; another server got %d requests", refused, requests.Load())
	}
}

// readOnly uses a second console, which logs in with the certificate alone.
func (c *consoleTest) readOnly() {
	address, stop := c.cluster.startConsole("--read-only")
	c.run(chromedp.Navigate(address))
	c.shows("#read-only", "read-only")
	c.shows("#limits", "may read only app/*")
	c.open("key", consoleKey)
	c.holds("#value", `e?.readOnly && !document.querySelector("#save, #delete, #new-key, #set-ttl")`)
	c.open("folder", "app/")
	c.holds("#export", `e && !document.querySelector("#import")`)
	c.click("#to-services")
	c.holds("#leases", `e?.querySelector("tbody tr") && !e.querySelector(".revoke")`)
	stop()
	c.shows("#stale", "The console's process does not respond")
	c.shows("#condition", "Health unknown")
}
