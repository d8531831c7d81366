//go:build linux

package agent

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	settingsFile = "/etc/holdfast/holdfast.yaml"
	stateDir     = "/var/lib/holdfast"
	stateMount   = "var-lib-holdfast.mount"
)

func packageParts() []Part {
	needs := []string{Holdfast, Package, OldPackage}
	return []Part{
		{Name: "package/install", Boot: 1, Needs: needs, run: install},
		{Name: "package/memory-limit", Boot: 1, Needs: needs, run: memoryLimit},
		{Name: "package/unwritable-log", Boot: 1, Needs: needs, run: unwritableLog},
		{Name: "package/last-writes", Boot: 1, Needs: needs, run: lastWrites},
		{Name: "package/reboot", Boot: 2, Needs: needs, run: reboot},
		{Name: "package/shutdown", Boot: 2, Needs: needs, run: shutdown},
		{Name: "package/removal", Boot: 2, Needs: needs, run: removal},
		{Name: "package/upgrade", Boot: 2, Needs: needs, run: upgrade},
		{Name: "package/boot-without-quorum", Boot: 3, Needs: needs, run: bootWithoutQuorum},
		{Name: "package/wait-for-quorum", Boot: 3, Needs: needs, run: waitForQuorum},
	}
}

// packaged returns the member that systemd runs, followed by peers that the agent can start.
func (t *trial) packaged() []*member {
	members := t.newMembers(stateDir, "/var/tmp/n2", "/var/tmp/n3")
	t.connect(members[0])
	return members
}

// settings returns the member's configuration file.
func (m *member) settings() string {
	return fmt.Sprintf("name: %s\ndata-dir: %s\ninitial-cluster: %s\nlisten-client-urls: %s\nadvertise-client-urls: %[4]s\n"+
		"listen-peer-urls: %s\ninitial-advertise-peer-urls: %[5]s\n", m.name, m.dir, m.cluster, url(m.port), url(m.port+1))
}

// requireReady requires a response to the first request after systemctl has reported that the member is ready.
func (t *trial) requireReady() *member {
	m := t.packaged()[0]
	_, err := m.get(&pb.RangeRequest{Key: []byte("absent")})
	t.require(err == nil, "systemctl has returned, but the member doesn't serve: %v", err)
	return m
}

// install installs the package on a new machine, and starts a sole member with the packaged settings.
func install(t *trial) {
	t.run("dpkg --install " + programs + Package)
	t.requireProperty(memberUnit, "ActiveState", "inactive")
	owner := t.run("stat -c %U:%G:%a " + stateDir)
	t.require(owner == "holdfast:holdfast:700", "%s has the owner and mode %s", stateDir, owner)

	// With nofail, only the member's own dependencies order the member and this mount.
	t.must(os.Mkdir("/srv/holdfast", 0o700))
	t.writeFile("/etc/fstab", "/srv/holdfast "+stateDir+" none bind,nofail\n")
	t.run("systemctl enable --now " + memberUnit + " " + archiveUnit)
	m := t.requireReady()
	t.requireProperty(stateMount, "ActiveState", "active")
	l := new(load)
	t.must(l.add(m, 10))
	t.keep(l)
	t.awaitArchived(l)
	t.result.Note = t.run("dpkg-query --show --showformat=${Version} holdfast")
}

// memoryLimit runs doctor outside the member's control group.
func memoryLimit(t *trial) {
	t.dropIn(memberUnit, "[Service]\nMemoryMax=600M\n")
	t.run("systemctl restart " + memberUnit)
	t.requireReady()
	user, err := strconv.ParseUint(t.run("id -u holdfast"), 10, 32)
	t.must(err)
	report, _ := execute(uint32(user), "holdfast doctor --config-file "+settingsFile) // the exit code for a warning is 1
	for line := range strings.Lines(report) {
		if strings.Contains(line, "memory") && strings.Contains(line, "600") {
			return
		}
	}
	t.require(false, "doctor doesn't report the limit of 600 MiB: %s", report)
}

// unwritableLog names a log file that the unit's hardening makes read-only.
func unwritableLog(t *trial) {
	settings, err := os.ReadFile(settingsFile)
	t.must(err)
	t.cleanup(func() {
		t.writeFile(settingsFile, string(settings))
		t.run("systemctl restart " + memberUnit)
	})
	t.writeFile(settingsFile, string(settings)+"enable-log-rotation: true\nlog-outputs: [/var/log/holdfast.log]\n")
	t.run("systemctl restart " + memberUnit)
	t.requireReady()
	t.awaitOutput("journalctl -o cat -u "+memberUnit, "/var/log/holdfast.log")
}

// lastWrites leaves writes that the archive can get only during the shutdown: the follower is paused until systemd sends
// its stop signal. That signal comes late, so that a member that doesn't wait for the follower has stopped by then.
func lastWrites(t *trial) {
	m := t.packaged()[0]
	l := t.keptLoad()
	t.must(l.add(m, 1))
	t.awaitArchived(l)
	t.dropIn(archiveUnit, "[Service]\nExecStop=sleep 5\n")
	t.signal(archiveUnit, syscall.SIGSTOP)
	t.must(l.add(m, 10))
	t.keep(l)
}

// reboot requires that a member with a quorum returns by itself.
func reboot(t *trial) {
	t.awaitActive(memberUnit)
	m := t.requireReady()
	t.awaitActive(archiveUnit)
	t.awaitActive("multi-user.target")
	t.must(m.compareWith(t.keptLoad().acks))
}

// shutdown examines the previous shutdown.
func shutdown(t *trial) {
	journal := t.run("journalctl -b -1 -o cat _PID=1 UNIT=" + memberUnit + " UNIT=network.service UNIT=" + stateMount)
	stopped := strings.LastIndex(journal, "Stopped "+memberUnit)
	for _, later := range []string{"Stopping network.service", "Unmounting " + stateMount} {
		t.require(stopped > strings.LastIndex(journal, "Started "+memberUnit) && stopped < strings.Index(journal, later),
			"the member didn't stop before %q: %s", later, tail(journal))
	}
	t.require(!strings.Contains(journal, "Failed with result"), "a unit has failed: %s", tail(journal))
	t.requireArchived(savedArchive, t.keptLoad())
}

// requireArchived starts a new member from the end of an archive, and requires that this member has the load's writes.
func (t *trial) requireArchived(archive string, l *load) {
	t.must(t.attempt(func() {
		dir, err := os.MkdirTemp("", "archived")
		t.must(err)
		m := t.newMembers(dir + "/data")[0]
		m.port = 2479
		m.cluster = m.name + "=" + url(m.port+1)
		t.run(holdfast + "archive export " + archive + " " + dir + "/end.db")
		t.run(holdfast + "import " + dir + "/end.db " + m.identity())
		t.run(fmt.Sprintf("chown -R %d %s", memberUser, dir))
		t.start(m)
		err = m.compareWith(l.acks)
		t.require(err == nil, "the archive: %v", err)
	}))
}

// removal removes the package while both units run, and then purges it.
func removal(t *trial) {
	l := t.keptLoad()
	t.must(l.add(t.packaged()[0], 5))
	t.run("dpkg --remove holdfast")
	for _, unit := range []string{memberUnit, archiveUnit} {
		t.requireProperty(unit, "ActiveState", "inactive")
		t.requireAbsent(units + "multi-user.target.wants/" + unit)
	}
	t.run("ls " + stateDir + "/member/wal/super " + settingsFile)

	t.run("systemctl stop " + stateMount)
	t.writeFile("/etc/fstab", "")
	t.run("dpkg --purge holdfast")
	t.requireAbsent(stateDir)
	t.requireAbsent(settingsFile)
	t.requireArchived("/var/lib/holdfast-archive", l)
}

func (t *trial) requireAbsent(name string) {
	_, err := os.Lstat(name)
	t.require(errors.Is(err, os.ErrNotExist), "%s still exists", name)
}

// upgrade installs the last release as one of three members, and then the package under test. It rolls the member back
// as the manual says, and upgrades the member again. The next boot thus has units that the old package enabled.
func upgrade(t *trial) {
	members := t.packaged()
	m := members[0]
	t.must(os.RemoveAll("/var/lib/holdfast-archive"))
	t.run("dpkg --install " + programs + OldPackage)
	settings := m.settings()
	t.writeFile(settingsFile, settings)
	t.writeFile("/etc/holdfast/archive.env", fmt.Sprintf("HOLDFAST_ENDPOINTS=%s,%s,%s\n", url(m.port), url(members[1].port), url(members[2].port)))
	t.launch(members[1])
	t.launch(members[2])
	t.run("systemctl enable --now " + memberUnit + " " + archiveUnit)
	l := new(load)
	t.must(l.add(m, 10))
	t.awaitArchived(l)

	process := t.property(memberUnit, "MainPID")
	t.run("dpkg --force-confold --install " + programs + Package)
	t.requireProperty(memberUnit, "MainPID", process)
	t.require(t.run("cat "+settingsFile)+"\n" == settings, "the upgrade has changed %s", settingsFile)
	t.must(l.add(m, 10))
	t.restartPackaged(l)

	t.run("dpkg --force-confold --install " + programs + OldPackage)
	t.restartPackaged(l)

	t.run("dpkg --force-confold --install " + programs + Package)
	t.restartPackaged(l)
	t.keep(l)
}

// restartPackaged restarts both units with the installed package, and requires that the member continues with its own data.
func (t *trial) restartPackaged(l *load) {
	t.run("systemctl restart " + memberUnit + " " + archiveUnit)
	m := t.requireReady()
	t.require(t.run("readlink /proc/"+t.property(memberUnit, "MainPID")+"/exe") == "/usr/bin/holdfast", "the replaced program still runs")
	t.require(t.run("ls -A "+stateDir) == "member", "%s has files outside the folder", stateDir)
	t.requireAbsent(stateDir + "/member/set-aside")
	t.must(l.add(m, 10))
	t.must(m.compareWith(l.acks))
	t.awaitArchived(l)
}
