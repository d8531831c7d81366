//go:build linux

package agent

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"syscall"
)

// bootWithoutQuorum examines a boot in which the member's peers are down.
func bootWithoutQuorum(t *trial) {
	t.judge("the boot", func() {
		t.awaitActive("multi-user.target")
		t.awaitActive(archiveUnit)
	})
	t.judge("the status", func() { t.result.Note = t.awaitReason() })
	t.requireProperty(memberUnit, "ActiveState", "activating")
	t.requireProperty(memberUnit, "TimeoutStartUSec", "infinity")
}

var reason = regexp.MustCompile(`Status: "(.*(?:quorum|leader|peer).*)"`)

// awaitReason returns the text in which systemctl status says what the member waits for.
func (t *trial) awaitReason() (text string) {
	t.await("a reason in systemctl status", func() error {
		status, _ := execute(root, "systemctl status --lines=0 --full "+memberUnit) // exits with 3 until the unit is active
		match := reason.FindStringSubmatch(status)
		if match == nil {
			return fmt.Errorf("the status is: %s", status)
		}
		text = match[1]
		return nil
	})
	return text
}

// waitForQuorum starts the peers while the member is paused, and so still not ready. The archive must follow the peers,
// and everything else must wait until the member continues.
func waitForQuorum(t *trial) {
	members := t.packaged()
	l := t.keptLoad()
	old := t.property(memberUnit, "MainPID")
	waiting := []*process{t.background(root, "systemctl restart "+memberUnit)}
	t.await("the member's new process", func() error {
		if pid := t.property(memberUnit, "MainPID"); pid == old || pid == "0" {
			return fmt.Errorf("the process is %s", pid)
		}
		return nil
	})
	waiting = append(waiting, t.background(root, "systemctl start "+memberUnit), t.background(root, "systemctl start application.service"))
	t.awaitOutput("systemctl list-jobs", "application.service")
	t.signal(memberUnit, syscall.SIGSTOP)

	t.start(members[1:]...)
	t.must(l.add(members[1], 10))
	t.judge("while the member waits", func() { t.awaitArchived(l) })
	for _, p := range waiting {
		t.require(!p.exited(), "%s has returned before the member was ready: %s", p.cmd, p.said())
	}

	t.signal(memberUnit, syscall.SIGCONT)
	for _, p := range waiting {
		t.require(t.wait(p) == 0, "%s has failed: %s", p.cmd, p.said())
	}
	t.verify(l.acks, t.requireReady())
}

var archivedRevision = regexp.MustCompile(`(?m)^holdfast_archive_revision (\d+)$`)

// awaitArchived waits until the archive's unit reports that it has the load's last write.
func (t *trial) awaitArchived(l *load) {
	want := l.acks[len(l.acks)-1].Revision
	client := http.Client{Timeout: requestLimit}
	t.await("the archive", func() error {
		response, err := client.Get("http://127.0.0.1:2383/metrics")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		page, _ := io.ReadAll(response.Body) // an incomplete page is requested again
		var got int64
		if match := archivedRevision.FindSubmatch(page); match != nil {
			got, _ = strconv.ParseInt(string(match[1]), 10, 64)
		}
		if got < want {
			return fmt.Errorf("the archive has revision %d of %d", got, want)
		}
		return nil
	})
}
