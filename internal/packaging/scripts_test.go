package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestScriptsMentionArchive runs the package's scripts with their paths moved into a temporary directory, and with
// shell functions in place of the system's commands.
func TestScriptsMentionArchive(t *testing.T) {
	const (
		system = `mkdir -p run/systemd/system var/lib/holdfast etc/holdfast
			getent() { :; }; systemctl() { [ "$2" != is-active ] || [ -e "run/$3" ]; }; `
		archive  = "mkdir var/lib/holdfast-archive; touch etc/holdfast/archive.env"
		kept     = "/var/lib/holdfast-archive,secrets,/etc/holdfast/archive.env"
		follower = "systemctl restart holdfast-archive"
	)
	relative := strings.NewReplacer("/var/", "./var/", "/etc/", "./etc/", "/run/", "./run/")
	for _, c := range []struct{ script, argument, setup, prints string }{
		{"postremove.sh", "remove", archive, kept},
		{"postremove.sh", "purge", archive, kept},
		{"postremove.sh", "0", archive + "; rmdir var/lib/holdfast", kept},
		{"postremove.sh", "upgrade", archive, ""},
		{"postremove.sh", "purge", "", ""},
		{"postinstall.sh", "configure", "touch run/holdfast run/holdfast-archive", follower + ",systemctl restart holdfast\n"},
		{"postinstall.sh", "2", "touch run/holdfast-archive", follower},
		{"postinstall.sh", "configure", "touch run/holdfast", ""},
	} {
		script, err := os.ReadFile("../../deploy/package/" + c.script)
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-ec", system+c.setup+"\n"+relative.Replace(string(script)), c.script, c.argument)
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		if err != nil || c.prints == "" && strings.Contains(string(out), "archive") {
			t.Errorf("%+v: %v\n%s", c, err, out)
		}
		for text := range strings.SplitSeq(c.prints, ",") {
			if !strings.Contains(string(out), text) {
				t.Errorf("%s %s doesn't print %q:\n%s", c.script, c.argument, text, out)
			}
			if _, err := os.Stat(cmd.Dir + text); strings.HasPrefix(text, "/") && err != nil {
				t.Errorf("%s %s: %v", c.script, c.argument, err)
			}
		}
	}
}
