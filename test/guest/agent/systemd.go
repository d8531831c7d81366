//go:build linux

package agent

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	units       = "/etc/systemd/system/"
	memberUnit  = "holdfast.service"
	archiveUnit = "holdfast-archive.service"
	// savedArchive is the archive as it was when the network stopped.
	savedArchive = "/var/tmp/archive"
	savedLoad    = "/var/tmp/load.json"
)

// SystemdArguments are the kernel arguments that start the agent's units. They also mask units that would wait for udev,
// which the guest lacks, or that only cost time.
const SystemdArguments = "systemd.unit=multi-user.target systemd.wants=agent.service systemd.wants=network.service " +
	"systemd.mask=getty.target systemd.mask=ldconfig.service systemd.mask=systemd-journal-catalog-update.service"

// machineFiles are written before systemd starts.
var machineFiles = map[string]string{
	"/etc/hosts":      "127.0.0.1 localhost\n",
	"/etc/machine-id": "0123456789abcdef0123456789abcdef\n",
	units + "agent.service": `[Unit]
FailureAction=reboot-force
[Service]
ExecStart=` + programs + Self + `
StandardOutput=journal+console
`,
	// The stand-in for a network manager.
	units + "network.service": `[Unit]
Wants=network.target
Before=network.target network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=true
ExecStop=-cp -aT /var/lib/holdfast-archive ` + savedArchive + "\n",
	// A user's unit that needs the member.
	units + "application.service": `[Unit]
After=holdfast.service
[Service]
Type=oneshot
ExecStart=holdfast get small/1
`,
}

func (t *trial) writeFile(name, text string) {
	t.must(os.MkdirAll(filepath.Dir(name), 0o755))
	t.must(os.WriteFile(name, []byte(text), 0o644))
}

// dropIn adds settings to a unit until the next boot.
func (t *trial) dropIn(unit, settings string) {
	t.writeFile("/run/systemd/system/"+unit+".d/guest.conf", settings)
	t.run("systemctl daemon-reload")
}

func (t *trial) property(unit, name string) string {
	return t.run("systemctl show --value -p " + name + " " + unit)
}

func (t *trial) requireProperty(unit, name, want string) {
	got := t.property(unit, name)
	t.require(got == want, "%s of %s is %q, not %q", name, unit, got, want)
}

func (t *trial) awaitActive(unit string) {
	t.await(unit, func() error {
		if state := t.property(unit, "ActiveState"); state != "active" {
			return fmt.Errorf("the unit is %s; jobs: %s", state, t.run("systemctl list-jobs --no-legend"))
		}
		return nil
	})
}

// awaitOutput runs a command until its output contains a text.
func (t *trial) awaitOutput(line, text string) {
	t.await(fmt.Sprintf("%q from %s", text, line), func() error {
		if output, _ := execute(root, line); !strings.Contains(output, text) {
			return fmt.Errorf("the output is: %s", tail(output))
		}
		return nil
	})
}

// signal sends a signal to a unit's main process.
func (t *trial) signal(unit string, signal syscall.Signal) {
	pid, _ := strconv.Atoi(t.property(unit, "MainPID"))
	t.require(pid > 0, "%s has no process", unit)
	t.must(syscall.Kill(pid, signal))
}

// keep saves a load for the next parts, which may run after a reboot.
func (t *trial) keep(l *load) {
	text, err := json.Marshal(l.acks)
	t.must(err)
	t.writeFile(savedLoad, string(text))
}

func (t *trial) keptLoad() *load {
	l := new(load)
	text, err := os.ReadFile(savedLoad)
	t.must(err)
	t.must(json.Unmarshal(text, &l.acks))
	l.number.Store(l.acks[len(l.acks)-1].Number)
	return l
}
