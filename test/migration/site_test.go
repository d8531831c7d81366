package migration

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// site is a set of machines with TLS and auth, whose addresses stay while the server changes.
type site struct {
	*cluster
	secure *tls.Config
	// serving is the installation that runs, or ran last.
	serving installation
	// onEtcd tells other goroutines whether that installation is etcd's.
	onEtcd atomic.Bool
}

// installation is a server with its data directories.
type installation struct {
	server string
	name   string // of the data directory in each member's folder, and the cluster's token
}

// startSite starts etcd with the user root, and the user app, who may use the keys under app/.
func startSite(t *testing.T, version string, size int) *site {
	t.Helper()
	ca := must(testca.New())(t)
	must(ca.IssueClient("client"))(t)
	etcd := installation{program(t, version, "etcd"), "etcd"}
	machines := proc.NewForTest(t, proc.Options{Binary: etcd.server, Members: size, Scheme: "https", Args: append(testca.Args(), "--bcrypt-cost=4")})
	for _, m := range machines.Members {
		check(t, ca.Write(m.Dir, m.Host(), true))
	}
	s := &site{cluster: &cluster{Cluster: machines, t: t, version: version}, secure: ca.Client("client")}
	s.switchTo(etcd)
	check(t, s.WaitReady(patient(t)))
	ctx, client := patient(t), s.client("root")
	for _, name := range []string{"root", "app"} {
		must(client.UserAdd(ctx, name, password(name)))(t)
		must(client.RoleAdd(ctx, name))(t)
		must(client.UserGrantRole(ctx, name, name))(t)
	}
	must(client.RoleGrantPermission(ctx, "app", "app/", "app0", clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	must(client.AuthEnable(ctx))(t)
	check(t, client.Close())
	return s
}

// client returns a client of all members, which is closed when the test ends.
func (s *site) client(user string) *clientv3.Client {
	s.t.Helper()
	client := must(clientv3.New(clientv3.Config{
		Endpoints: s.Endpoints(), TLS: s.secure, Username: user, Password: password(user), DialTimeout: poll.Limit, Logger: zap.NewNop(),
	}))(s.t)
	s.t.Cleanup(func() { _ = client.Close() }) // fails if the test has closed the client
	return client
}

// switchTo kills all members, and starts an installation. It doesn't wait for the members.
func (s *site) switchTo(next installation) {
	s.t.Helper()
	check(s.t, s.KillAll())
	for _, m := range s.Members {
		m.SetBinary(next.server)
		m.SetExtra("--data-dir="+filepath.Join(m.Dir, next.name), "--initial-cluster-token="+next.name)
	}
	s.serving = next
	s.onEtcd.Store(next.server != holdfast)
	check(s.t, s.StartAll())
}

// onEveryMachine runs a command with each member's flags, on all machines at once.
func (s *site) onEveryMachine(name string, command ...string) {
	s.t.Helper()
	var initial []string
	for _, m := range s.Members {
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	var work sync.WaitGroup
	for _, m := range s.Members {
		cmd := exec.CommandContext(patient(s.t), command[0], slices.Concat(command[1:], []string{"--name=" + m.Name, "--data-dir=" + filepath.Join(m.Dir, name),
			"--initial-cluster=" + strings.Join(initial, ","), "--initial-advertise-peer-urls=" + m.PeerURL, "--initial-cluster-token=" + name})...)
		cmd.Env = []string{}
		cmd.Dir = m.Dir
		work.Go(func() {
			if out, err := cmd.CombinedOutput(); err != nil {
				s.t.Errorf("%v: %v\n%s", cmd, err, out)
			}
		})
	}
	work.Wait()
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// imported creates Holdfast's data directories from a file.
func (s *site) imported(name, file string, flags ...string) installation {
	s.t.Helper()
	s.onEveryMachine(name, append([]string{holdfast, "import", file}, flags...)...)
	return installation{holdfast, name}
}

// restoredByEtcd creates etcd's data directories from a file.
func (s *site) restoredByEtcd(name, file string) installation {
	s.t.Helper()
	s.onEveryMachine(name, program(s.t, s.version, "etcdutl"), "snapshot", "restore", file)
	return installation{program(s.t, s.version, "etcd"), name}
}

// command returns a client command of holdfast. The user is root, unless args name another.
func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), holdfast, args...)
	cmd.Dir = s.Members[0].Dir
	cmd.Env = []string{
		"PATH=/usr/bin:/bin", "HOLDFAST_ENDPOINTS=" + strings.Join(s.Endpoints(), ","), "HOLDFAST_USER=root:" + password("root"),
		"HOLDFAST_CACERT=" + testca.TrustedCAs, "HOLDFAST_CERT=" + testca.PeerCert, "HOLDFAST_KEY=" + testca.PeerKey,
		fmt.Sprint("HOLDFAST_COMMAND_TIMEOUT=", poll.Limit),
	}
	return cmd
}

// exits runs a client command of holdfast, and expects an exit code and a part of the output.
func (s *site) exits(code int, text string, args ...string) string {
	s.t.Helper()
	cmd := s.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		s.t.Fatalf("holdfast %s: %v, want exit code %d and %q\n%s", strings.Join(args, " "), cmp.Or[any](err, "success"), code, text, out)
	}
	return string(out)
}

func (s *site) expectFenced() {
	s.t.Helper()
	s.exits(1, "corrupt cluster", "put", "app/probe", "refused")
}

func (s *site) expectWritable() {
	s.t.Helper()
	s.exits(0, "OK", "put", "app/probe", "accepted")
}

func snapshotIn(dir string) string { return filepath.Join(dir, "snapshot.db") }
