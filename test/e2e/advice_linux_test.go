package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// The test runs the last command line of each error in a shell, with values in place of the placeholders.
func TestAdviceForEverydayTasksDoesTheJob(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
	shell := func(script string, code int, text string) string {
		j := startJob(t, dir, `ln -sf "$H" holdfast; PATH=$PWD:$PATH; `+script+"\ncode=$?; echo end; exit $code", false, "HOLDFAST_ENDPOINTS="+url)
		j.prints(t, text)
		j.prints(t, "end\n")
		j.exits(t, code)
		return strings.TrimSuffix(j.out.String(), "\nend\n")
	}
	lastLine := regexp.MustCompile(`\n  (.*)$|use "([^"]*)"$`)
	values := strings.NewReplacer("$ETCD_LOCK_KEY", "$ETCD_LOCK_KEY", "KEY", "app/n", "PREFIX", "app/", "VALUE", "1", "OLD", "1", "NEW", "41", "TEXT", "42")
	for _, c := range []struct{ guess, then, want string }{
		{"create k v", "get app/n", "\n1\n"},
		{"put k v --if-value old", "get app/n", "\n41\n"},
		{"decr k", "get app/n", "\n40\n"},
		{"inc k", "get app/n", "\n41\n"},
		{"incr k", "get app/n", "\n42\n"},
		{"count", "", "1\n"},
		{"wait k", "", "42\n"},
		{"search text", "", "app/n\t42\n"},
	} {
		match := lastLine.FindStringSubmatch(shell("holdfast "+c.guess, 64, "holdfast"))
		if match == nil {
			t.Fatalf("%s names no command line", c.guess)
		}
		script := values.Replace(match[1] + match[2])
		if c.then != "" {
			script += " && holdfast " + c.then
		}
		shell(script, 0, c.want)
		if strings.Contains(c.guess, "--if-value") { // the value has changed
			shell(script, 1, "")
		}
	}
}
