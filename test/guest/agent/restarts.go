//go:build linux

package agent

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

// restartParts test after which exits systemd starts the member again. Each part installs the package anew, so it needs
// no other part.
func restartParts() []Part {
	needs := []string{Holdfast, Package}
	return []Part{
		{Name: "restarts/default", Boot: 3, Needs: needs, run: restartsByDefault},
		{Name: "restarts/always", Boot: 3, Needs: needs, run: restartsAlways},
	}
}

func restartsByDefault(t *trial) {
	peer := t.installBesidePeers()
	t.requireRestart(syscall.SIGKILL)
	t.signal(memberUnit, syscall.SIGTERM)
	t.awaitInactive()
	t.run("systemctl start " + memberUnit)
	t.requireRemovalLasts(peer)
}

func restartsAlways(t *trial) {
	t.dropIn(memberUnit, "[Service]\nRestart=always\n")
	peer := t.installBesidePeers()
	t.requireProperty(memberUnit, "Restart", "always")
	t.requireRestart(syscall.SIGTERM)
	t.requireRemovalLasts(peer)
}

// installBesidePeers replaces any installation with the first member of a new cluster, and returns a peer of that member.
func (t *trial) installBesidePeers() *member {
	t.run("dpkg --purge holdfast")
	t.run("dpkg --install " + programs + Package)
	members := t.packaged()
	t.writeFile(settingsFile, members[0].settings())
	for _, peer := range members[1:] {
		t.must(os.RemoveAll(peer.dir))
	}
	t.run("systemctl start --no-block " + memberUnit)
	t.start(members[1:]...)
	t.awaitActive(memberUnit)
	return members[1]
}

// requireRestart sends a signal to the member, and waits until systemd has started a new process.
func (t *trial) requireRestart(signal syscall.Signal) {
	old := t.property(memberUnit, "MainPID")
	t.signal(memberUnit, signal)
	t.await("the member's new process", func() error {
		state := t.property(memberUnit, "ActiveState")
		t.require(state != "inactive" && state != "failed", "the unit stays %s after the signal %d", state, signal)
		if pid := t.property(memberUnit, "MainPID"); pid == old || pid == "0" {
			return fmt.Errorf("the process is %s", pid)
		}
		return nil
	})
	t.awaitActive(memberUnit)
	t.requireReady()
}

// awaitInactive waits until the member has ended without a failure. A unit that waits for its restart is "activating".
func (t *trial) awaitInactive() {
	t.awaitOutput("systemctl show --property=ActiveState "+memberUnit, "=inactive")
}

// requireRemovalLasts removes the running member, and then starts it. That start must fail, and systemd must restart the
// member after neither exit.
func (t *trial) requireRemovalLasts(peer *member) {
	t.await("the removal", func() error {
		output, err := execute(root, holdfast+"member remove n1 --endpoints "+url(peer.port))
		if strings.Contains(output, "there is no member") { // an earlier attempt has succeeded after its timeout
			return nil
		}
		return err
	})
	t.awaitInactive()
	_, err := execute(root, "systemctl start "+memberUnit)
	t.require(err != nil, "systemctl reports that the removed member is ready")
	t.requireProperty(memberUnit, "ActiveState", "failed")
}
