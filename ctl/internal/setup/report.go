package setup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// report is the output of init and admit.
type report struct {
	Changes  []string `json:"changes"`
	Warnings []string `json:"warnings,omitempty"`
	Next     []step   `json:"next"`
}

type step struct {
	Purpose  string   `json:"purpose"`
	Commands []string `json:"commands,omitempty"` // for a POSIX shell on the workstation
}

func (r *report) change(format string, args ...any) {
	r.Changes = append(r.Changes, fmt.Sprintf(format, args...))
}

func (r *report) then(purpose string, commands ...string) {
	r.Next = append(r.Next, step{purpose, commands})
}

func (r *report) text() string {
	var text strings.Builder
	for _, line := range r.Changes {
		fmt.Fprintln(&text, line)
	}
	if len(r.Changes) == 0 {
		text.WriteString("nothing changed\n")
	}
	for _, line := range r.Warnings {
		fmt.Fprintln(&text, "warning:", line)
	}
	for i, s := range r.Next {
		fmt.Fprintf(&text, "\n# %d. %s\n", i+1, s.Purpose)
		for _, command := range s.Commands {
			fmt.Fprintln(&text, command)
		}
	}
	return text.String()
}

// word returns a path in the folder as a word of a shell command.
func (p *plan) word(name string) string { return cli.Quoted(p.path(name)) }

// asAdmin returns a client command with the administrator's context.
func (p *plan) asAdmin(format string, args ...any) string {
	return "holdfast " + fmt.Sprintf(format, args...) + " --context " + p.word("admin/context.yaml")
}

func (p *plan) forEachMember(body string) string {
	return "while read name host; do\n  " + strings.ReplaceAll(body, "\n", "\n  ") + "\ndone <" + p.word("hosts")
}

func (p *plan) install(name, host string) string {
	return fmt.Sprintf("ssh root@%s tar -xC %s <%s/%s.tar", host, configDir, p.word("members"), name)
}

func (p *plan) awaitHealth() string { return "until " + p.asAdmin("health") + "; do sleep 1; done" }

// report compares the plan with the last complete run.
func (p *plan) report() *report {
	r := &report{Changes: []string{}, Next: []step{}}
	switch {
	case p.last.Members != nil:
		p.reportChanges(r)
	case len(p.savedPermits()) > 0:
		r.change("created %s: %s, described in %s", p.dir, cli.Plural(len(p.members), "member"), p.path(descriptionFile))
	default:
		r.change("wrote the files of %s with the existing CA, and so without first data", cli.Plural(len(p.members), "member"))
		r.then("Install the files.", p.forEachMember(p.install("$name", "$host")))
		p.addRestart(r)
	}
	switch unused := len(p.savedPermits()) > 0; {
	case unused && len(r.Next) == 0:
		p.addFounding(r)
	case unused: // the steps of a change never include the first data
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s still has first data: if the cluster runs, delete that folder; "+
			"otherwise skip these steps, and repeat the command without flags for the steps that start the cluster", p.path(permitDir)))
	}
	if len(r.Next) > 0 {
		r.then("Check the cluster.", p.awaitHealth(), p.asAdmin("status"))
	}
	if n := len(p.members); n%2 == 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%d members tolerate no more failures than %d: aim for an odd number", n, n-1))
	}
	if expiry := p.ca.Cert.NotAfter; expiry.Sub(p.now) < min(p.lifetime, oneYear) {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the CA expires on %s, and new certificates expire with it: rotate the CA (docs/tls.md)", expiry.Format(time.DateOnly)))
	}
	return r
}

func (p *plan) addFounding(r *report) {
	r.then("Install Holdfast's package on each machine, and then the files. Keep "+p.dir+" secret.", p.forEachMember(p.install("$name", "$host")))
	r.then("Within a day, give each member its first data, and start it. No later procedure has this step.", p.forEachMember(fmt.Sprintf(
		"ssh root@$host holdfast bootstrap --config-file %s/holdfast.yaml <%s/$name &&\n  rm %[2]s/$name && ssh -n root@$host systemctl enable --now --no-block holdfast",
		configDir, p.word(permitDir))))
	r.then("Back up " + p.dir + ", without any first data that is left.")
}

func (p *plan) addRestart(r *report) {
	r.then("Restart the members, one at a time.", p.forEachMember(p.awaitHealth()+"\nssh -n root@$host systemctl restart holdfast || break"))
}

// reportChanges orders the steps so that no running member is refused before it has left the cluster or its machine.
func (p *plan) reportChanges(r *report) {
	files := p.result().Files
	changed := func(start string) bool {
		differs := func(name string) bool { return strings.HasPrefix(name, start) && files[name] != p.last.Files[name] }
		return slices.ContainsFunc(slices.Collect(maps.Keys(files)), differs)
	}
	var afterwards report // the steps that need the new files
	p.reportMembers(r, &afterwards)
	restart := p.reportSettings(r)
	p.reportCertificates(r, files)
	if changed("members/") {
		r.then("Install the files. Members load certificates without a restart.", p.forEachMember(p.install("$name", "$host")))
	}
	r.Next = append(r.Next, afterwards.Next...)
	if restart {
		p.addRestart(r)
	}
	for _, app := range p.apps {
		if changed("apps/" + app + "/") {
			r.then(fmt.Sprintf("Copy %s to the application, and restart it if it reads the files only at its start.", p.path("apps", app)))
		}
	}
	if changed("backup/") && p.backup.Host == "" {
		r.then(fmt.Sprintf("If the continuous backup runs, unpack %s into %s on its machine, and restart holdfast-archive.", p.path("backup.tar"), configDir))
	} else if changed("backup/") {
		r.then("Update the continuous backup.", fmt.Sprintf("ssh root@%s 'tar -xC %s && systemctl try-restart holdfast-archive' <%s", p.backup.Host, configDir, p.word("backup.tar")))
	}
	if changed("prometheus/") {
		r.then(fmt.Sprintf("Copy %s to Prometheus, which reloads the file.", p.path("prometheus/targets.json")))
	}
	if len(r.Changes) == 0 && len(r.Next) > 0 {
		r.change("updated the generated files")
	}
}

// reportMembers adds the steps for changed members to r, or to afterwards if the steps need the new files.
func (p *plan) reportMembers(r, afterwards *report) {
	for _, old := range p.last.Members {
		if _, stays := memberNamed(p.members, old.Name); !stays {
			r.change("removed %s at %s", old.Name, old.Host)
			p.addRemoval(r, old)
		}
	}
	for _, m := range p.members {
		if old, known := memberNamed(p.last.Members, m.Name); known && old.address != m.address {
			r.change("moved %s from %s to %s", m.Name, old.at(0), m.at(0))
			p.addMove(r, afterwards, old, m)
		}
	}
	var hosts, additions, starts []string
	for _, m := range p.members {
		old, known := memberNamed(p.last.Members, m.Name)
		if old.Host != m.Host {
			hosts = append(hosts, m.Host)
		}
		if !known {
			r.change("added %s at %s", m.Name, m.Host)
			additions = append(additions, p.asAdmin("member add %s --peer-urls %s", m.Name, cli.Quoted(m.peerURL()))+withoutAdvice)
			starts = append(starts, "ssh root@"+m.Host+" systemctl enable --now holdfast")
		}
	}
	if hosts != nil {
		r.then("Install Holdfast's package on " + strings.Join(hosts, " and ") + ", and don't start the service.")
	}
	if additions != nil { // a member joins only a cluster that has all members of its settings
		afterwards.then("Add the new members, and then start them. Each copies the data, and only then votes.", append(additions, starts...)...)
	}
}

// onSuccess joins two commands, so that a pasted step doesn't stop a member after the cluster has refused the change.
func onSuccess(first, second string) string { return first + " &&\n  " + second }

func (p *plan) addRemoval(r *report, old member) {
	retire := "systemctl disable --now holdfast && holdfast recover --set-aside " + cli.Quoted(p.dataDir(old))
	r.then("Remove "+old.Name+"; ssh fails if its machine is gone. If the cluster refuses the removal, don't continue, because the new files shut "+old.Name+" out.",
		onSuccess(p.asAdmin("member remove %s", old.Name), "ssh root@"+old.Host+" "+cli.Quoted(retire)))
}

// withoutAdvice hides the flags and certificates that "holdfast member" proposes, because the installed files have both.
const withoutAdvice = " >/dev/null"

// addMove lets a member rejoin at its new address. With fewer than three members, the others are no quorum, so the
// member announces its address first and keeps its data. The description's members count, because removals precede the move.
func (p *plan) addMove(r, afterwards *report, old, m member) {
	stop, start := "ssh root@"+old.Host+" systemctl disable --now holdfast", "ssh root@"+m.Host+" systemctl enable --now holdfast"
	url := cli.Quoted(m.peerURL())
	if len(p.members) >= 3 {
		r.then("Once the other members have a quorum without the old "+m.Name+", stop it. If its machine is lost, make sure that it stays off.", stop)
		afterwards.then("Announce the new address of "+m.Name+", and start the member.", p.asAdmin("member replace %s --peer-urls %s --wait=false", m.Name, url)+withoutAdvice, start)
		return
	}
	r.then("Announce the new address of "+m.Name+", and stop the member. The cluster is unavailable until the member is back.",
		onSuccess(p.asAdmin("member update %s --peer-urls %s", m.Name, url)+" --endpoints "+cli.Quoted(old.clientURL()), stop))
	if old.Host != m.Host {
		afterwards.then("Copy the data of "+m.Name+", unless both addresses belong to one machine. After an interrupted copy, first empty the new directory.", p.copyData(old, m))
	}
	afterwards.then("Start "+m.Name+".", start)
}

// copyData begins with mkdir, which fails if the new machine has data. A repeated copy would otherwise overwrite the
// writes since the move.
func (p *plan) copyData(old, m member) string {
	dir := cli.Quoted(p.dataDir(m))
	return fmt.Sprintf("ssh root@%s %s | ssh root@%s %s", old.Host, cli.Quoted("tar -cC "+dir+" ."), m.Host, cli.Quoted("mkdir "+dir+"/member && tar -xC "+dir))
}

// reportSettings reports whether a member that keeps running needs a restart.
func (p *plan) reportSettings(r *report) (restart bool) {
	var names []string
	for _, m := range p.members {
		old, known := memberNamed(p.last.Members, m.Name)
		if known && old.address == m.address && p.last.Restart[m.Name] != p.restartDigest(m) {
			names = append(names, m.Name)
		}
	}
	if names != nil {
		r.change("changed the settings of %s", strings.Join(names, ", "))
	}
	return names != nil
}

// reportCertificates compares digests, so that a repeated run also reports the work of an interrupted run.
func (p *plan) reportCertificates(r *report, files map[string]string) {
	changed := func(name string) bool { return p.last.Files[name] != "" && p.last.Files[name] != files[name] }
	if changed("admin/ca.crt") {
		r.change("changed the trusted CAs")
	}
	if p.revoked != nil {
		r.change("revoked the earlier certificates of %s", strings.Join(p.revoked, ", "))
	} else if changed("ca/revoked.crl") {
		r.change("changed the revocation list")
	}
	var renewed []string
	for _, f := range p.files {
		if f.holder != "" && changed(f.name) {
			renewed = append(renewed, f.holder)
		}
	}
	if renewed != nil {
		r.change("issued new certificates to %s", strings.Join(sortedSet(renewed), ", "))
	}
}
