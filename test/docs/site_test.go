package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// site is the workstation and the machines of docs/operate.md. 127.0.0.N stands for 10.0.0.N.
type site struct {
	*session
	clients  []string      // the names of the running sets of clients
	rounds   int           // counts the writes of checkClients
	disturbs time.Duration // how long the last call of disturb took
}

var absolutePath = regexp.MustCompile(`([\s:=<>'"])/((etc|var|tmp)/)`)

// describedMember matches a member in the arguments of init, or in the description.
var describedMember = regexp.MustCompile(`\bn\d(=|: )10\.0\.0\.\d`)

// newSite installs the package on the machines, which are given by their addresses in the manual.
func newSite(t *testing.T, machines ...string) *site {
	s := &site{session: newSession(t)}
	port := proc.UnusedPorts(t, 3)
	s.paste(fmt.Sprintf(". %q", filepath.Join(root, "test/docs/testdata/machines.sh")))
	s.paste(fmt.Sprintf("ln -s %q holdfast_new_amd64.deb", filepath.Join(root, "bin/holdfast")))
	addresses := strings.NewReplacer("10.0.0.", "127.0.0.", "localhost", "127.0.0.3", ":2379", fmt.Sprint(":", port), ":2380", fmt.Sprint(":", port+1))
	s.localize = func(text string) string {
		return addresses.Replace(absolutePath.ReplaceAllString(describedMember.ReplaceAllString(text, "$0:2379"), "$1$2"))
	}
	packaged, err := os.ReadFile(filepath.Join(root, "deploy/package/holdfast.yaml"))
	must(t, err)
	must(t, os.WriteFile(s.path("packaged.yaml"), []byte(s.localize(string(packaged))), 0o600))
	s.paste("mkdir -p var/tmp machines/10.0.0.9/etc/{app,holdfast}; touch machines/10.0.0.9/etc/holdfast/holdfast.yaml")
	for _, m := range machines {
		s.paste(fmt.Sprintf("mkdir -p machines/%s/tmp; scp holdfast_new_amd64.deb root@%[1]s:; ssh root@%[1]s '%s'",
			m, procedure(t, "install.md#linux-packages")[0][0].commands))
	}
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.folder, s.localize(name)) }

// run follows numbered steps. The check of the cluster is repeated until it passes, because a member that has just
// restarted may still lack a link.
func (s *site) run(steps ...[]step) {
	s.t.Helper()
	for _, blocks := range steps {
		for _, block := range blocks {
			if strings.Contains(block.commands, "holdfast doctor") {
				s.await(block.commands)
			} else {
				s.follow(block)
			}
		}
	}
}

// await repeats commands until all succeed.
func (s *site) await(commands string) {
	s.t.Helper()
	poll.Within(s.t, commandTimeout, func() error {
		if output := s.try(commands); strings.Contains(output, failedMark) {
			return fmt.Errorf("%s\nfailed:\n%s", commands, output)
		}
		return nil
	})
}

// Logins of clients on the application's machine. The backup follower needs the role root.
const (
	appFiles     = "HOLDFAST_CONTEXT=/etc/app/context.yaml"
	appPassword  = "HOLDFAST_CONTEXT=/etc/app/person.yaml"
	rootPassword = "HOLDFAST_CONTEXT=/etc/app/keeper.yaml"
)

// startClients starts a lock, a watch and a backup follower on the application's machine, with the given variables, and
// waits until they work. They keep the endpoints of this moment.
func (s *site) startClients(name, env, followerEnv string) {
	s.t.Helper()
	s.paste(strings.NewReplacer("NAME", name, "FOLLOWER", followerEnv, "ENV", env).Replace(`(
		holdfast put /app/round NAME
		cd machines/10.0.0.9; export ENV
		holdfast lock /app/NAME --ttl 60 &>$top/NAME-lock.log & echo $! >$top/NAME.pids
		holdfast watch /app/round --initial &>$top/NAME-watch.log & echo $! >>$top/NAME.pids
		FOLLOWER holdfast backup --follow $top/NAME-archive &>$top/NAME-follower.log & echo $! >>$top/NAME.pids
	)`))
	s.await(fmt.Sprintf("grep -q /app/%s/ %[1]s-lock.log; grep -q %[1]s %[1]s-watch.log; grep -q 'saved a base' %[1]s-follower.log", name))
	s.clients = append(s.clients, name)
}

// checkClients writes a key, and checks that each watch and follower gets the write, and that each lock is still held.
func (s *site) checkClients() {
	s.t.Helper()
	s.rounds++
	s.await(fmt.Sprintf("holdfast put /app/round round-%d.", s.rounds))
	for _, name := range s.clients {
		fill := strings.NewReplacer("NAME", name, "VALUE", fmt.Sprintf("round-%d.", s.rounds)).Replace
		alive := fill(`for pid in $(<NAME.pids); do grep -q '^State:.[^Z]' /proc/$pid/status; done`)
		s.paste(alive)
		s.await(fill("grep -qF VALUE NAME-watch.log"))
		s.await(fill("holdfast kv history /app/round --archive NAME-archive | grep -F VALUE"))
		s.await(fill(`holdfast lock /app/NAME --list | grep "^holder *$(grep -m1 ^/app/NAME/ NAME-lock.log)"`))
		s.paste(alive)
	}
}

// disturb restarts one member, and then wipes another member's disk. The roles rotate. The restarted member must find
// no fault with its initial-cluster.
func (s *site) disturb() {
	s.t.Helper()
	began := time.Now()
	s.paste(fmt.Sprintf(`hosts=($(hosts)) restarted=${hosts[%d %% ${#hosts[@]}]} wiped=${hosts[(%[1]d + 1) %% ${#hosts[@]}]}`, s.rounds))
	s.await("holdfast health")
	s.paste("seen=$(wc -l <$restarted.log); ssh root@$restarted systemctl restart holdfast")
	s.await("holdfast health")
	s.paste("ssh root@$wiped 'systemctl stop holdfast; rm -r /var/lib/holdfast/*; systemctl start holdfast'")
	s.await("holdfast health")
	s.paste(`test -z "$(tail -n +$((seen + 1)) $restarted.log | grep -E -e '--initial-cluster (differs|lists)' | tee /dev/stderr)"`)
	s.checkClients()
	s.disturbs = time.Since(began)
}

// keepApp copies the application's current certificate and key, for appRefused.
func (s *site) keepApp() { s.paste("mkdir -p kept; cp machines/10.0.0.9/etc/app/client.* kept") }

// appRefused waits until every member refuses the kept certificate for the given reason.
func (s *site) appRefused(reason string) {
	s.t.Helper()
	s.paste(`for host in $(hosts); do wc -l <$host.log >$host.seen; done`)
	s.await(`holdfast health --cert kept/client.crt --key kept/client.key && false
		for host in $(hosts); do tail -n +$(<$host.seen) $host.log | grep 'rejected connection on client' | grep '` + reason + `'; done`)
}
