//go:build linux

package agent

import (
	"encoding/json"
	"os"
	"strings"
)

const (
	clusterDir = "/var/tmp/prod"
	// sshScript stands for ssh. n1 at 127.0.0.1 has the package's own unit and paths. Each other member has a copy of
	// that unit, in whose name and paths holdfast becomes holdfast2 or holdfast3.
	sshScript = `set -e
ssh() (
	if [ "$1" = -n ]; then shift; exec </dev/null; fi
	n=${1##*.}; n=${n#1}; shift
	rename="s,/etc/holdfast/,/etc/holdfast$n/,g; s,/holdfast\$,/holdfast$n,; s, holdfast\$, holdfast$n,"
	eval "$(echo "$*" | sed "$rename")"
	if [ "$1" = tar ] && [ -n "$n" ]; then sed -i "$rename" /etc/holdfast$n/holdfast.yaml; fi
)
`
)

// initPart installs the package anew, so it needs no other part.
func initPart() Part {
	return Part{Name: "package/init", Boot: 3, Needs: []string{Holdfast, Package}, run: initCluster}
}

// initCluster runs the commands that init prints, admits an application, and starts the continuous backup.
func initCluster(t *trial) {
	memberUnits := t.installThreeMachines()
	var printed struct{ Next []struct{ Commands []string } }
	t.must(json.Unmarshal([]byte(t.run("holdfast init "+clusterDir+" n1=127.0.0.1 n2=127.0.0.2 n3=127.0.0.3 -o json")), &printed))
	for _, step := range printed.Next[:2] { // the files, and the first data with the start
		t.shell(strings.Join(step.Commands, "\n"))
	}
	for _, unit := range memberUnits {
		t.awaitActive(unit)
	}
	owners := t.run("stat -c %U:%a /etc/holdfast /etc/holdfast/holdfast.yaml /etc/holdfast/peer.key " + stateDir + "/member")
	t.require(owners == "root:755\nroot:644\nholdfast:600\nholdfast:700", "the owners and modes are %q", owners)

	t.run("holdfast admit " + clusterDir + " app /app/")
	t.awaitOutput("holdfast put /app/a 1"+clientFlags("apps/app"), "OK")
	t.shell("tar -xC /etc/holdfast <" + clusterDir + "/backup.tar && systemctl enable --now holdfast-archive")
	t.awaitArchived(&load{acks: []ack{{Revision: 2}}})

	// After the loss of all disks, the files alone start no member.
	t.run("systemctl stop " + archiveUnit + " " + strings.Join(memberUnits, " "))
	t.shell("rm -r /var/lib/holdfast/* /var/lib/holdfast[23]/*\n" + printed.Next[0].Commands[0])
	t.run("systemctl start --no-block " + strings.Join(memberUnits, " "))
	for _, unit := range memberUnits {
		t.awaitOutput("systemctl show -p ExecMainStatus "+unit, "=78")
	}
}

// installThreeMachines replaces any installation, and returns the units of three members.
func (t *trial) installThreeMachines() []string {
	t.run("dpkg --purge holdfast")
	t.run("rm -rf /var/lib/holdfast-archive /run/systemd/system/" + memberUnit + ".d")
	t.run("dpkg --install " + programs + Package)
	packaged, err := os.ReadFile(t.property(memberUnit, "FragmentPath"))
	t.must(err)
	all := []string{memberUnit}
	for _, name := range []string{"holdfast2", "holdfast3"} {
		rename := strings.NewReplacer("/etc/holdfast", "/etc/"+name, "StateDirectory=holdfast", "StateDirectory="+name, "%S/holdfast", "%S/"+name)
		t.writeFile(units+name+".service", rename.Replace(string(packaged)))
		t.run("install -d /etc/" + name)
		t.run("install -d -m 0700 -o holdfast -g holdfast /var/lib/" + name)
		all = append(all, name+".service")
	}
	t.run("systemctl daemon-reload")
	return all
}

func (t *trial) shell(commands string) {
	t.writeFile("/var/tmp/commands.sh", sshScript+commands+"\n")
	t.run("sh /var/tmp/commands.sh")
}

func clientFlags(folder string) string {
	dir := clusterDir + "/" + folder
	return " --endpoints https://127.0.0.1:2379 --cacert " + dir + "/ca.crt --cert " + dir + "/client.crt --key " + dir + "/client.key"
}
