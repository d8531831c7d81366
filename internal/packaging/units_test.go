package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unitGraph returns the dependencies that systemd computes for the enabled units, as in "a.service After b.target".
// "systemd-analyze verify" loads the units, and starts nothing.
func unitGraph(t *testing.T) []string {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("NOT SEEN: needs systemd-analyze")
	}
	dir := t.TempDir()
	wants := filepath.Join(dir, "multi-user.target.wants")
	err := os.Mkdir(wants, 0o755)
	for _, name := range []string{"holdfast.service", "holdfast-archive.service"} {
		text, readErr := os.ReadFile("../../deploy/package/" + name)
		unit := strings.ReplaceAll(string(text), "/usr/bin/holdfast", "/bin/true")
		err = errors.Join(err, readErr, os.WriteFile(filepath.Join(dir, name), []byte(unit), 0o644), os.Symlink("../"+name, filepath.Join(wants, name)))
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("systemd-analyze", "verify", "--man=no", "multi-user.target", "holdfast.service", "holdfast-archive.service")
	cmd.Env = append(os.Environ(), "SYSTEMD_UNIT_PATH="+dir+":", "SYSTEMD_LOG_LEVEL=debug")
	out, _ := cmd.CombinedOutput() // the machine's own units can fail the verification
	for _, fault := range regexp.MustCompile(`(?m)^.*(holdfast\S*service:\d+: |ordering cycle).*`).FindAllString(string(out), -1) {
		if !strings.Contains(fault, "system call") { // systemd's own groups list calls that libseccomp may not know
			t.Error(fault)
		}
	}
	var graph []string
	var unit string
	for _, m := range regexp.MustCompile(`(?m)^\s*(?:-> Unit (\S+):|(\w+): (\S+))`).FindAllStringSubmatch(string(out), -1) {
		if m[1] != "" {
			unit = m[1]
		}
		graph = append(graph, unit+" "+m[2]+" "+m[3])
	}
	return graph
}

func TestUnitsHoldUpNoBoot(t *testing.T) {
	graph := unitGraph(t)
	for _, unit := range []string{"holdfast.service", "holdfast-archive.service"} {
		for _, edge := range []string{
			"WantedBy multi-user.target", "Requires sysinit.target", "After sysinit.target", "After basic.target", "After network-online.target",
			"Conflicts shutdown.target", "Before shutdown.target", "RequiresMountsFor /var/lib/" + strings.TrimSuffix(unit, ".service"),
		} {
			if !slices.Contains(graph, unit+" "+edge) {
				t.Errorf("%s lacks %s", unit, edge)
			}
		}
		for _, edge := range graph {
			if strings.HasPrefix(edge, unit+" Before ") && !strings.HasSuffix(edge, " shutdown.target") {
				t.Errorf("a start waits: %s", edge)
			}
		}
	}
	for _, setting := range []string{"Type notify", "TimeoutStartSec infinity"} {
		if !slices.Contains(graph, "holdfast.service "+setting) {
			t.Errorf("holdfast.service lacks %s", setting)
		}
	}
}

// TestMemberWaitsForStoppingArchive runs the member's ExecStop with a systemctl that lists one job per call.
func TestMemberWaitsForStoppingArchive(t *testing.T) {
	unit, err := os.ReadFile("../../deploy/package/holdfast.service")
	script := regexp.MustCompile(`(?m)^ExecStop=-\+/bin/sh -c '(.*)'$`).FindSubmatch(unit)
	if script == nil {
		t.Fatalf("the unit has no ExecStop: %v", err)
	}
	if dropIn, _ := os.ReadFile("../../deploy/package/stop-order.conf"); !bytes.Contains(dropIn, script[0]) {
		t.Error("the drop-in for copies of the unit lacks the unit's ExecStop")
	}
	const systemctl = `systemctl() { echo >>calls; sed -n "$(wc -l <calls)s/^/7 $3 /p" jobs; }; `
	for jobs, calls := range map[string]int{"": 1, "start waiting\n": 1, "stop waiting\nstop running\n": 3, "restart running\nstart waiting\n": 2} {
		cmd := exec.Command("sh", "-c", `printf %s "$0" >jobs; `+systemctl+string(script[1])+"; cat calls", jobs)
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err != nil || len(out) != calls {
			t.Errorf("with the jobs %q: %q, %v; want %d calls", jobs, out, err, calls)
		}
	}
}
