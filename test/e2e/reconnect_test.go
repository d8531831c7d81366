package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// installPair writes NAME.crt and NAME.key, without a common name, into dir.
func installPair(t *testing.T, ca *pki.Authority, dir, name string, hosts ...string) {
	t.Helper()
	pair := must(ca.Issue(pki.Request{Hosts: hosts, Server: true, Client: true, Valid: time.Hour}, time.Now()))(t)
	must(0, pair.Write(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")))(t)
}

func installCA(t *testing.T, ca *pki.Authority, dir string) {
	t.Helper()
	must(0, pki.Replace(filepath.Join(dir, "ca.crt"), must(ca.Pair())(t).Cert, 0o600))(t)
}

// lasting is a running command.
type lasting struct {
	name string
	out  proc.Output
	seen int // bytes of out
}

// startLasting runs a command in dir, with the client's files in that directory.
func startLasting(t *testing.T, dir, endpoint, args string) *lasting {
	l := &lasting{name: args}
	flags, command, _ := strings.Cut(args, " -- ")
	flags += " --cacert ca.crt --cert app.crt --key app.key --endpoints " + endpoint
	if command != "" {
		flags += " -- " + command
	}
	cmd := exec.CommandContext(t.Context(), serverBinary, strings.Fields(flags)...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, toolEnv, &l.out, &l.out
	must(0, cmd.Start())(t)
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills the command
	return l
}

// prints waits for a text that follows the text of the previous call.
func (l *lasting) prints(t *testing.T, text string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		i := strings.Index(l.out.String()[l.seen:], text)
		if i < 0 {
			return fmt.Errorf("%s doesn't print %q:\n%s", l.name, text, &l.out)
		}
		l.seen += i + len(text)
		return nil
	})
}

// TestCommandsFollowTheirTLSFiles: a member restarts with another CA. The running commands say why they can't
// reconnect, and continue once their files are replaced.
func TestCommandsFollowTheirTLSFiles(t *testing.T) {
	t.Parallel()
	if os.Getenv(proc.BinaryVariable) != "" {
		t.Skip("etcd has none of these commands")
	}
	first, second := must(pki.NewAuthority("first", time.Now(), time.Hour))(t), must(pki.NewAuthority("second", time.Now(), time.Hour))(t)
	member, dir, forgotten := t.TempDir(), t.TempDir(), t.TempDir()
	for _, d := range []string{member, dir, forgotten} {
		installCA(t, first, d)
		installPair(t, first, d, "app")
	}
	m := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 1, Scheme: "https",
		Args:    []string{"--peer-auto-tls", "--cert-file=" + member + "/server.crt", "--key-file=" + member + "/server.key", "--trusted-ca-file=" + member + "/ca.crt"},
		Prepare: func(members []*proc.Member) { installPair(t, first, member, "server", members[0].Host()) }}).Members[0]
	start := func(dir, args, ready string) *lasting {
		l := startLasting(t, dir, m.ClientURL, args)
		l.prints(t, ready)
		return l
	}
	start(dir, "put k before", "revision")
	watch, trigger := start(dir, "watch k --initial", "before"), start(dir, "watch k -- cat", "before")
	commands := []*lasting{watch, trigger, start(dir, "lock job --ttl 1h", "job/"), start(dir, "elect boss me --ttl 1h", "boss/"),
		start(dir, "elect boss --listen", "boss/"), start(dir, "console --listen 127.0.0.1:0", "http://")}
	address := proc.UnusedAddress(t)
	proxy := start(dir, "grpc-proxy start --listen-addr "+address, "started gRPC proxy")
	status := start(dir, "status --watch=200ms -o json", `"leader"`)
	loser := start(forgotten, "lock other --ttl 20 --timeout 15s", "other/")

	installCA(t, second, member)
	installPair(t, second, member, "server", m.Host())
	must(0, m.Kill())(t)
	must(0, m.Restart(patient(t)))(t)
	for _, l := range append(commands, status) {
		l.prints(t, "isn't signed by a trusted CA")
	}
	proxy.prints(t, "certificate signed by unknown authority")

	installCA(t, second, dir)
	must(0, os.WriteFile(filepath.Join(dir, "app.key"), nil, 0o600))(t)
	watch.prints(t, "cannot load key app.key")
	proxy.prints(t, "cannot reload the changed TLS files")

	installPair(t, second, dir, "app")
	for _, l := range commands {
		l.prints(t, "connected again")
	}
	proxy.prints(t, "connected to a member again")
	must(connect(t, address).Put(patient(t), "k", "after"))(t)
	watch.prints(t, "after")
	trigger.prints(t, "after")
	status.prints(t, `"leader"`)

	loser.prints(t, "lost other: the lease could not be renewed: the certificate of")
}

// TestIdleMemberChecksItsFiles: no handshake is needed to find a bad file.
func TestIdleMemberChecksItsFiles(t *testing.T) {
	t.Parallel()
	if os.Getenv(proc.BinaryVariable) != "" {
		t.Skip("etcd reads its files only in a handshake")
	}
	_, options := secureOptions(t, serverBinary, 1)
	m := proc.StartForTest(t, options).Members[0]
	must(0, os.WriteFile(filepath.Join(m.Dir, "tls", "peer.key"), nil, 0o600))(t)
	poll.Until(t, "the warning", func() bool { return strings.Contains(string(must(m.Log())(t)), "cannot reload the changed TLS files") })
}
