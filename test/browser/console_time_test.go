package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	importedKeys = 50
	importer     = "<i class=injected>bob"
)

// browserZone is Asia/Kathmandu, which has no daylight saving time.
var browserZone = time.FixedZone("", (5*60+45)*60)

// TestConsoleUndoByTime follows a developer who may use only app/. The developer finds a colleague's wrong import by its time
// and author, and undoes the import.
func TestConsoleUndoByTime(t *testing.T) {
	c := &consoleTest{consoleTab: consoleTab{t, page(t)}, cluster: consoleStartCluster(t)}
	c.cluster.addDevelopers("dev", importer)
	c.cluster.importAs("dev", "right")
	good := c.cluster.put("secret/password", "1")
	before := time.Now().Truncate(time.Second).Add(time.Second).In(browserZone)
	consoleAwait(t, func() string { // the developer enters whole seconds
		if time.Since(before) <= time.Millisecond {
			return "the next second has not begun"
		}
		return ""
	})
	c.cluster.importAs(importer, "wrong")
	after := time.Now()

	address, _ := c.cluster.startConsole("--user", "dev:secret")
	c.resize(1200, 720, "light")
	c.run(emulateFocus(), send(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"}), chromedp.Navigate(address))
	c.shows("#recent li", "changed app/k", "wrong", "by "+importer, "with 49 other keys")
	shown, err := time.ParseInLocation(time.DateTime, c.text("#recent time"), browserZone)
	if err != nil || shown.Before(before) || shown.After(after) {
		t.Fatalf("the page shows %v (%v), but the import ran from %v to %v", shown, err, before, after)
	}
	c.shows("#changes", "Last change", "app/k00 wrong "+shown.Format(time.DateTime)+" by "+importer)
	c.bothWidths("time-recent")
	c.click("#recent a")
	c.shows("#facts", "Last change: "+shown.Format(time.DateTime), "+05:45 by "+importer)
	c.shows("#history", "changed", "by "+importer, "created", "by dev")
	c.bothWidths("time-history")

	c.open("folder", "app/")
	c.uncertainTimes()
	c.enter("#as-of", before.Format(time.DateTime))
	c.shows("#time-note", fmt.Sprintf("Revision %d is the state of these keys at %s.000+05:45", good, before.Format(time.DateTime)))
	c.shows("#changes", "k00 right", "by dev")
	c.bothWidths("time-past")
	c.click("#now")
	c.shows("#changes", "k00 wrong")
	c.holds("#time-note", "!e")

	c.enter("#since", before.Format(time.DateTime))
	c.shows("#changes", fmt.Sprintf("Revision %d is the state of these keys at", good), "50 keys changed")
	c.bothWidths("time-compare")
	c.click("#roll-back")
	c.confirm("Roll back 50 keys", fmt.Sprint("to revision ", good))
	for i := range importedKeys {
		c.wantStored(fmt.Sprintf("app/k%02d", i), "right")
	}
}

// uncertainTimes checks that neither field chooses a revision for a time that is too old or ambiguous.
func (c *consoleTest) uncertainTimes() {
	c.shows("#detail form", "Changes since Compare")
	c.enter("#as-of", "yesterday")
	c.shows("#time-note", "neither a revision nor a time")
	c.enter("#as-of", "1d ago")
	c.shows("#time-note", "before the recorded history", "revision 1")
	c.enter("#since", "1d ago")
	c.shows("#changes", "before the recorded history", "revision 1")
	c.holds("#roll-back, .past", "!e")

	// A test can't set a leader's clock back, so it replaces one response.
	c.eval("body", `(send => void (window.fetch = async (url, options) => {
		if (url !== "api/point") return send(url, options);
		window.fetch = send;
		return Response.json({earliest: 1, latest: 3, too_old: false, time: "2026-03-01T14:30:00.000Z"});
	}))(window.fetch.bind(window))`)
	c.enter("#since", "2026-03-01T14:30:00Z")
	c.shows("#changes", "2026-03-01 20:15:00.000+05:45 is ambiguous", "revision 1 or revision 3")
	c.holds("#roll-back", "!e")
	c.bothWidths("time-uncertain")
	c.click("#changes button")
	c.shows("#changes", "50 keys created between revisions 1 and")
}

func (c *consoleTest) enter(field, text string) {
	c.t.Helper()
	c.fill(field, text)
	c.press(kb.Enter)
}

// addDevelopers adds users who may read and change only app/.
func (c *consoleCluster) addDevelopers(names ...string) {
	c.retry(func(ctx context.Context) (any, error) { return c.root.RoleAdd(ctx, "app") })
	c.retry(func(ctx context.Context) (any, error) {
		return c.root.RoleGrantPermission(ctx, "app", "app/", "app0", clientv3.PermissionType(clientv3.PermReadWrite))
	})
	for _, name := range names {
		c.retry(func(ctx context.Context) (any, error) { return c.root.UserAdd(ctx, name, "secret") })
		c.retry(func(ctx context.Context) (any, error) { return c.root.UserGrantRole(ctx, name, "app") })
	}
}

// importAs gives importedKeys keys the same value, with holdfast kv import.
func (c *consoleCluster) importAs(user, value string) {
	var content strings.Builder
	for i := range importedKeys {
		fmt.Fprintf(&content, "k%02d: %s\n", i, value)
	}
	file := filepath.Join(c.t.TempDir(), "app.yaml")
	c.must(os.WriteFile(file, []byte(content.String()), 0o600))
	c.retry(func(context.Context) (any, error) {
		args := slices.Concat([]string{"kv", "import", file, "--prefix", "app/", "--yes", "--user", user + ":secret"}, c.flags)
		if out, err := exec.Command(c.holdfast, args...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%w: %s", err, out)
		}
		return nil, nil
	})
}
