package examples

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// pastedCalls has a call of each shell function of docs/clients.md that sends a request.
var pastedCalls = map[string]struct {
	line   string
	writes bool
	prints string // if the call succeeds and ends; the key app/a has the value 1, at revision 2
	fails  bool   // the call can end only with a failure
}{
	"connect":        {line: "connect"},
	"log_in":         {line: "LOGIN_USER=nobody LOGIN_PASSWORD=wrong log_in", fails: true},
	"post":           {line: `post kv/range '{"key": "YXBwL2E="}' .count`, prints: "1\n"},
	"get":            {line: "get app/a", prints: "2 1\n"},
	"list":           {line: "list app/", prints: "app/a 1\n"},
	"put":            {line: "put b 1 >/dev/null", writes: true},
	"create":         {line: "create c 1", writes: true, prints: "true\n"},
	"increment":      {line: "increment d", writes: true},
	"register":       {line: "register worker alive", writes: true, fails: true},
	"read_and_watch": {line: "seen=1; read_and_watch app/", fails: true},
}

// withoutFailure are the other shell functions of docs/clients.md.
var withoutFailure = map[string]string{
	"b64":         "sends no request",
	"credentials": "sends no request",
	"follow":      "never returns",
}

var (
	bashBlock     = regexp.MustCompile("(?ms)^```bash\n(.*?)^```")
	shellFunction = regexp.MustCompile(`(?m)^\s*(\w+)\(\) *\{`)
)

// TestEveryShellFunctionIsPasted keeps pastedCalls complete. The tutorial's functions send no request of their own, and
// package docs runs them as printed.
func TestEveryShellFunctionIsPasted(t *testing.T) {
	manual := os.DirFS(filepath.Join(root, "docs"))
	found := 0
	check(t, fs.WalkDir(manual, ".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(page, ".md") || page == "tutorial.md" {
			return err
		}
		text, err := fs.ReadFile(manual, page)
		for _, m := range shellFunction.FindAllStringSubmatch(string(text), -1) {
			found++
			if page != "clients.md" || pastedCalls[m[1]].line == "" && withoutFailure[m[1]] == "" {
				t.Errorf("no test pastes the function %s of docs/%s; add a call that fails", m[1], page)
			}
		}
		return err
	}))
	if want := len(pastedCalls) + len(withoutFailure); found != want {
		t.Errorf("the manual prints %d shell functions, want %d", found, want)
	}
}

// pasted runs a line in a new shell, into which the bash blocks of docs/clients.md were pasted. Unlike basics.sh, that
// shell has no options such as pipefail. $url is the first member's.
func (c *cluster) pasted(t *testing.T, line string) *program {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root, "docs", "clients.md"))
	check(t, err)
	var text strings.Builder
	for _, block := range bashBlock.FindAllSubmatch(page, -1) {
		text.Write(block[1])
	}
	return c.with("url="+c.Members[0].ClientURL).launch(t, exec.Command("bash", "-c", text.String()+line))
}

// TestPastedFunctionsReportFailures calls the functions while the cluster serves, refuses writes, and is down.
func TestPastedFunctionsReportFailures(t *testing.T) {
	need(t, "curl")
	t.Parallel()
	c := start(t)
	c.putOnce(t, "app/a", "1")
	for name, call := range pastedCalls {
		if !call.fails {
			t.Run("serving/"+name, func(t *testing.T) { c.pasted(t, call.line).expect(call.prints) })
		}
	}
	c.only(t, "b")
	c.only(t, "d")
	registered, watching := c.pasted(t, pastedCalls["register"].line), c.pasted(t, pastedCalls["read_and_watch"].line)
	poll.Until(t, "the key of register", func() bool { return c.get(t, "worker").Count == 1 })
	watching.awaitOutput("PUT app/a 1\n")

	// The read of increment succeeds, and only its write is refused.
	c.remove(t, "c")
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
	_, err := pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(patient(t), alarm)
	check(t, err)
	for name, call := range pastedCalls {
		if call.writes {
			t.Run("no space/"+name, func(t *testing.T) { c.pasted(t, call.line).expectFailure("database space exceeded") })
		}
	}

	check(t, c.KillAll())
	for name, call := range pastedCalls {
		t.Run("down/"+name, func(t *testing.T) { c.pasted(t, call.line).expectFailure("curl:") })
	}
	watching.expectFailure("curl:")
	registered.expectFailure("curl:")
}

// TestPastedFunctionsReportRefusals calls the functions without the login that the cluster requires. A member refuses a
// watch in a response of a stream that stays open.
func TestPastedFunctionsReportRefusals(t *testing.T) {
	need(t, "curl")
	t.Parallel()
	c, dir := startSecure(t)
	c = c.with("TLS_DIR=" + filepath.Join(dir, "app"))
	for name, call := range pastedCalls {
		t.Run(name, func(t *testing.T) { c.pasted(t, call.line).expectFailure("etcdserver: ") })
	}
}
