package main

import (
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

var packages = flag.String("packages", "", "folder with packages to install on a copy of this machine (needs root, systemd and dpkg)")

// machine is a systemd with a copy of this machine's files.
type machine struct{ process *os.Process }

func boot(t *testing.T) *machine {
	t.Helper()
	dir, err := os.MkdirTemp("", "holdfast-install")
	if err != nil {
		t.Fatal(err)
	}
	from, err := filepath.Abs(*packages)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	cmd := exec.Command("bash", "testdata/boot.sh", dir, from)
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // and all that it started
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(log.String())
		}
		if err := errors.Join(removeGroups(filepath.Base(dir)), os.RemoveAll(dir)); err != nil {
			t.Error(err)
		}
	})
	m := &machine{cmd.Process}
	for end := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		if out, err := m.try("systemctl is-system-running"); err == nil || strings.HasPrefix(out, "degraded") {
			return m
		} else if time.Now().After(end) {
			t.Fatalf("systemd doesn't run: %s", out)
		}
	}
}

// removeGroups removes the control groups that a machine leaves behind, the inner ones first.
func removeGroups(name string) error {
	for _, top := range []string{"/sys/fs/cgroup/" + name, "/sys/fs/cgroup/unified/" + name} {
		var dirs []string
		err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				dirs = append(dirs, path)
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, dir := range slices.Backward(dirs) {
			if err := syscall.Rmdir(dir); err != nil {
				return &fs.PathError{Op: "rmdir", Path: dir, Err: err}
			}
		}
	}
	return nil
}

// try runs a script on the machine and returns what it prints.
func (m *machine) try(script string) (string, error) {
	enter := exec.Command("nsenter", "-t", strconv.Itoa(m.process.Pid), "-m", "-p", "-n", "-i", "-u", "-C", "-r", "-w",
		"env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/", "sh", "-ec", script)
	out, err := enter.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// TestInstallation lives through a package's life on a machine with systemd.
func TestInstallation(t *testing.T) {
	if *packages == "" {
		t.Skip("-packages isn't given")
	}
	for _, tool := range []string{"systemctl", "dpkg", "nsenter"} {
		if _, err := exec.LookPath(tool); err != nil || os.Geteuid() != 0 {
			t.Skipf("NOT SEEN: an installation, for which this needs root and %s", tool)
		}
	}
	m := boot(t)
	install := "dpkg -i /packages/holdfast_*_" + runtime.GOARCH + ".deb; "
	restarted := "for i in $(seq 100); do [ $(systemctl show -P NRestarts holdfast) != 0 ] && systemctl is-active holdfast && break; sleep 0.2; done; "
	for _, step := range []struct{ name, script, prints string }{
		{"an installation starts nothing", install + "[ $(systemctl is-active holdfast) = inactive ]", "the service was not started"},
		{"the unit is sound", "systemd-analyze verify holdfast.service holdfast-archive.service", ""},
		{"its user can import data before the first start", "cd /tmp; holdfast --data-dir a & other=$!; until holdfast put a 0; do sleep 0.2; done; holdfast export a.db; kill $other; wait $other || true; " +
			"chmod 644 a.db; setpriv --reuid holdfast --regid holdfast --clear-groups holdfast import a.db --config-file /etc/holdfast/holdfast.yaml", "1 key,"},
		{"the member serves as a user of its own", "systemctl enable --now holdfast; holdfast put a 1; stat -c %U /proc/$(systemctl show -P MainPID holdfast)", "holdfast"},
		{"a member that was killed comes back", "kill -9 $(systemctl show -P MainPID holdfast); " + restarted + "holdfast get a", "active\n1"},
		{"an upgrade keeps settings, data and the process", "echo '# mine' >>/etc/holdfast/holdfast.yaml; before=$(systemctl show -P MainPID holdfast); " + install +
			"[ $before = $(systemctl show -P MainPID holdfast) ]; systemctl restart holdfast; holdfast get a; tail -1 /etc/holdfast/holdfast.yaml", "1\n# mine"},
		{"a wrong setting is no reason to try again", "echo 'nme: x' >>/etc/holdfast/holdfast.yaml; systemctl restart holdfast || true; sleep 6; systemctl show -P ActiveState -P NRestarts holdfast", "0\nfailed"},
		{"a removal keeps settings and data", "dpkg -r holdfast; ls /etc/holdfast /var/lib/holdfast/member/wal", "super"},
		{"a purge says what it removes", "dpkg -P holdfast; ls -d /etc/holdfast /var/lib/holdfast 2>/dev/null || true", "removing the member's data: /var/lib/holdfast"},
	} {
		out, err := m.try(step.script)
		if err != nil || !strings.Contains(out, step.prints) {
			t.Fatalf("%s: %v\n%s", step.name, err, out)
		}
	}
	if out, err := m.try("ls -d /etc/holdfast /var/lib/holdfast"); err == nil {
		t.Errorf("after a purge there are %s", out)
	}
}
