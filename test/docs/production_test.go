package docs

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

const (
	startCluster   = "operate.md#start-a-cluster"
	resetMember    = "operate.md#reset-a-member-that-started-alone"
	useJWTs        = "tls.md#use-json-web-tokens"
	installFiles   = "operate.md#install-the-files"
	installPackage = "upgrade.md#install-the-package"
	addTLS         = "tls.md#add-tls-to-a-running-cluster"
)

// securedStages are the procedures of TestSecuredCluster, in order. follow is nil if the test only runs the steps.
var securedStages = []struct {
	section string
	follow  func(*site, [][]step)
}{
	{"operate.md#change-a-setting", nil},
	{"members.md#add-a-member", nil},
	{"members.md#replace-a-failed-member", loseMachine},
	{"members.md#change-a-members-address", nil},
	{"members.md#remove-a-member", nil},
	{"tls.md#renew-the-certificates", renewBeforeExpiry},
	{"tls.md#rotate-the-ca", rotateCA},
	{"tls.md#renew-the-certificates", renewAfterExpiry},
	{"tls.md#revoke-a-certificate", revoke},
	{"tls.md#rotate-the-jwt-key", rotateJWTKey},
}

// TestSecuredCluster takes one cluster with TLS and authentication through the manual's procedures. After each
// procedure, a member restarts and another member loses its disk, while a lock, a watch and a backup follower keep working.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5", "10.0.0.7", "10.0.0.8")
	formAfterFalseStart(s)
	s.run(procedure(t, "tls.md#give-an-application-a-certificate")...)
	addPasswordUser(s, "person", "app")
	addPasswordUser(s, "keeper", "root")
	s.startClients("password", appPassword, rootPassword)
	s.disturb()
	for _, st := range securedStages {
		began := time.Now()
		t.Log("following", st.section)
		steps := procedure(t, st.section)
		if st.follow != nil {
			st.follow(s, steps)
		} else {
			s.run(steps...)
		}
		s.disturb()
		t.Logf("%v, of which the restart and the wipe took %v", time.Since(began), s.disturbs)
	}
	s.paste("holdfast archive verify password-archive; test $(grep -c 'saved a base' password-follower.log) = 1") // so there is no gap
}

// addPasswordUser gives the application's machine a context that logs in with a password.
func addPasswordUser(s *site, name, role string) {
	s.paste(fmt.Sprintf(`holdfast user add %[1]s:secret; holdfast user grant-role %[1]s %[2]s
		{ cat prod/apps/app/context.yaml; echo 'user: %[1]s'; echo 'password: secret'; } >machines/10.0.0.9/etc/app/%[1]s.yaml`, name, role))
}

// formAfterFalseStart starts the cluster, although n3 has already run with the package's settings.
func formAfterFalseStart(s *site) {
	steps := procedure(s.t, startCluster)
	s.paste("ssh root@10.0.0.3 'systemctl enable --now holdfast; systemctl stop holdfast'")
	s.run(steps[:3]...) // up to the installation of the files
	s.paste("ssh root@10.0.0.3 holdfast bootstrap --config-file /etc/holdfast/holdfast.yaml <prod/first-data/n3 2>&1 | grep -e --set-aside")
	reset := procedure(s.t, resetMember)
	s.run(reset[0], steps[3], reset[1])
	s.run(steps[4:]...)
}

// loseMachine kills n3 as a follower: on a busy machine, an election can take so long that a watch gives up.
func loseMachine(s *site, steps [][]step) {
	s.await("holdfast move-leader n1")
	s.paste("ssh root@10.0.0.3 'kill -9 $(<member.pid); while running; do sleep 0.05; done; rm member.pid'")
	s.run(steps...)
}

// shortLived installs certificates that soon expire, with the first two steps of a renewal.
func shortLived(s *site, steps [][]step, valid time.Duration) {
	lifetime := fmt.Sprint("lifetime: ", valid.Round(time.Second))
	s.paste(fmt.Sprintf("edit 'lifetime: 365d' '%s'", lifetime))
	s.run(steps[:2]...)
	s.paste(fmt.Sprintf("edit '%s' 'lifetime: 365d'", lifetime))
}

// renewBeforeExpiry starts further clients with a certificate that is about to expire. These clients log in by
// certificate, and need the renewed files for their next connection. The time that they get to start grows with the
// machine's load.
func renewBeforeExpiry(s *site, steps [][]step) {
	valid := 5*time.Second + s.disturbs
	expiry := time.Now().Add(valid)
	shortLived(s, steps, valid)
	s.keepApp()
	s.startClients("certificate", appFiles, rootPassword)
	s.run(steps...)
	poll.Within(s.t, valid+poll.Limit, func() error {
		if time.Now().Before(expiry) {
			return errors.New("the certificates have not expired")
		}
		return nil
	})
	s.appRefused("expired")
}

// renewAfterExpiry lets all certificates expire first. Only open connections work until the renewal.
func renewAfterExpiry(s *site, steps [][]step) {
	shortLived(s, steps, 2*time.Second)
	s.await("holdfast health 2>&1 | grep expired")
	s.run(steps...)
}

// rotateCA restarts a member, and wipes another, also while the members trust both CAs.
func rotateCA(s *site, steps [][]step) {
	s.keepApp()
	s.run(steps[:4]...)
	s.disturb()
	s.run(steps[4:]...)
	s.appRefused("unknown authority")
}

func revoke(s *site, steps [][]step) {
	s.keepApp()
	s.run(steps...)
	s.appRefused("revoked")
}

// rotateJWTKey first switches to JWTs. The clients must also work while two members have the new key, and the third has the old key.
func rotateJWTKey(s *site, steps [][]step) {
	s.run(procedure(s.t, useJWTs)...)
	s.checkClients()
	s.run(steps[:2]...)
	s.disturb()
	s.run(steps[2:]...)
}

// TestAddTLS starts a cluster without TLS, and adds TLS while clients work.
func TestAddTLS(t *testing.T) {
	t.Parallel()
	s := newSite(t, "10.0.0.1", "10.0.0.2", "10.0.0.3")
	s.paste(`for n in 1 2 3; do host=10.0.0.$n
		printf '%s\n' "name: n$n" "data-dir: /var/lib/holdfast" {listen,advertise}-client-urls:" http://$host:2379" {listen,initial-advertise}-peer-urls:" http://$host:2380" \
			"initial-cluster: n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380" >machines/$host/etc/holdfast/holdfast.yaml
		ssh root@$host systemctl start --no-block holdfast
	done
	export HOLDFAST_ENDPOINTS=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379`)
	s.await("holdfast health")
	s.paste("for file in machines/10.0.0.[123]/etc/holdfast/holdfast.yaml; do echo 'initial-cluster-state: existing' >>$file; done")
	s.startClients("plaintext", "HOLDFAST_ENDPOINTS", "")
	steps := procedure(t, addTLS)
	s.run(steps[:3]...) // the members have certificates
	s.disturb()
	s.run(steps[3]) // the peers use TLS
	s.disturb()
	s.run(steps[4]) // the application has a certificate
	s.startClients("certificate", appFiles+" HOLDFAST_ENDPOINTS=", "")
	s.paste("kill $(<plaintext.pids)")
	s.clients = s.clients[1:]
	s.run(steps[5:]...)
	s.disturb()
	s.paste(`for host in $(hosts); do ssh root@$host holdfast health --endpoints http://$host:2379 && false; done`) // plaintext is refused
}
