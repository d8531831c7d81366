package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestDoctorAndSupport: the doctor finds nothing in a cluster that is well, and names the member that is down. What
// support packs has logs and metrics, and neither keys nor values nor passwords.
func TestDoctorAndSupport(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--log-level=debug")
	m, initial := c.Members[0], []string{}
	for _, m := range c.Members {
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	must(connect(t, c.Endpoints()...).Put(patient(t), "topsecretkey", "topsecretvalue"))(t)
	settings := []string{"--", "--name=" + m.Name, "--data-dir=" + m.DataDir, "--initial-advertise-peer-urls=" + m.PeerURL, "--listen-peer-urls=" + m.PeerURL,
		"--advertise-client-urls=" + m.ClientURL, "--listen-client-urls=" + m.ClientURL, "--initial-cluster=" + strings.Join(initial, ","), "--discovery-password=topsecretpassword"}
	out, err := holdfast(t, append([]string{"doctor"}, settings...)...)
	for _, line := range []string{"ok       settings", "ok       peer ports    all 3", "ok       member " + m.Name, "ok       versions"} {
		if !strings.Contains(out, line) {
			t.Errorf("no %q (%v):\n%s", line, err, out)
		}
	}
	if err := c.Members[2].Kill(); err != nil {
		t.Fatal(err)
	}
	out, err = holdfast(t, append([]string{"doctor"}, settings...)...)
	if exitCodeOf(err) != 1 || !strings.Contains(out, "problem  peer port     "+c.Members[2].PeerURL) || !strings.Contains(out, "problem  member "+c.Members[2].Name) {
		t.Errorf("with a member down: %v\n%s", err, out)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "support.tar.gz")
	if out, err := holdfast(t, append([]string{"support", "--file", file, "--log", m.LogPath}, settings...)...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	text := string(must(exec.CommandContext(patient(t), "tar", "xzOf", file).Output())(t))
	for _, want := range []string{"problem  member", "request content left out", "holdfast_build_info", "initial-cluster:", "0000000000000001.wal"} {
		if !strings.Contains(text, want) {
			t.Errorf("the file lacks %q", want)
		}
	}
	if i := strings.Index(text, "topsecret"); i >= 0 {
		t.Errorf("the file tells a secret: %s", text[max(0, i-200):i+40])
	}
}
