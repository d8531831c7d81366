package e2e

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// described is a cluster from "holdfast init", whose machines are folders with their own ports.
type described struct {
	*testing.T
	dir       string
	ports     map[string]int
	processes map[string]*proc.Process
}

func (d *described) in(names ...string) string {
	return filepath.Join(append([]string{d.dir}, names...)...)
}

// newAddress returns the address of a new machine for a member.
func (d *described) newAddress(name string) string {
	d.ports[name] = proc.UnusedPorts(d.T, 3)
	return fmt.Sprint("127.0.0.1:", d.ports[name])
}

func (d *described) run(args ...string) string {
	d.Helper()
	out, err := holdfast(d.T, args...)
	if err != nil {
		d.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

// install copies a member's folder to its machine, and returns the file with its settings.
func (d *described) install(name string) string {
	machine := d.in("machines", name)
	check(d.T, os.MkdirAll(machine, 0o700))
	local := strings.NewReplacer("/etc/holdfast", machine, "/var/lib/holdfast", filepath.Join(machine, "data"))
	for _, entry := range must(os.ReadDir(d.in("prod/members", name)))(d) {
		content := must(os.ReadFile(d.in("prod/members", name, entry.Name())))(d)
		check(d.T, os.WriteFile(filepath.Join(machine, entry.Name()), []byte(local.Replace(string(content))), 0o600))
	}
	return filepath.Join(machine, "holdfast.yaml")
}

func (d *described) bootstrap(name string) {
	cmd := exec.CommandContext(patient(d), serverBinary, "bootstrap", "--config-file", d.install(name))
	cmd.Stdin = bytes.NewReader(must(os.ReadFile(d.in("prod/first-data", name)))(d))
	if out, err := cmd.CombinedOutput(); err != nil {
		d.Fatalf("%v\n%s", err, out)
	}
	check(d.T, os.Remove(d.in("prod/first-data", name)))
}

func (d *described) start(name string) *proc.Output {
	log := new(proc.Output)
	cmd := exec.Command(serverBinary, "serve", "--config-file", d.install(name))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, platform.ChildAttributes(0)
	check(d.T, cmd.Start())
	p := proc.Watch(cmd)
	d.processes[name] = p
	d.Cleanup(func() {
		p.WaitOrKill(time.Now())
		if d.Failed() {
			d.Logf("%s:\n%s", name, log)
		}
	})
	return log
}

func (d *described) wipe(name string) {
	d.processes[name].WaitOrKill(time.Now())
	check(d.T, os.RemoveAll(d.in("machines", name)))
}

// as runs a client command at one member, with the certificate at a path in the cluster's folder.
func (d *described) as(certificate, member string, args ...string) (string, error) {
	return holdfast(d.T, append(args, "--endpoints", fmt.Sprint("https://127.0.0.1:", d.ports[member]), "--timeout=10s",
		"--cacert", d.in("prod/ca/ca.crt"), "--cert", d.in(certificate+".crt"), "--key", d.in(certificate+".key"))...)
}

// await repeats a client command until it prints a text.
func (d *described) await(text, certificate, member string, args ...string) {
	d.Helper()
	poll.Within(d.T, 2*poll.Limit, func() error {
		if out, err := d.as(certificate, member, args...); !strings.Contains(out, text) {
			return fmt.Errorf("%v at %s: %v\n%s", args, member, err, out)
		}
		return nil
	})
}

// get requests a URL with a certificate.
func (d *described) get(url, certificate string) (string, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(d.in("prod/ca/ca.crt")))(d))
	if certificate != "" {
		config.Certificates = append(config.Certificates, must(tls.LoadX509KeyPair(d.in(certificate+".crt"), d.in(certificate+".key")))(d))
	}
	web := http.Client{Timeout: poll.Limit, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}}
	response, err := web.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func (d *described) url(scheme, member string, offset int, path string) string {
	return fmt.Sprintf("%s://127.0.0.1:%d%s", scheme, d.ports[member]+offset, path)
}

const adminFiles, appFiles = "prod/admin/client", "prod/apps/app/client"

// TestInit takes a cluster from its description to the loss of all disks, and back.
func TestInit(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	d := &described{t, t.TempDir(), map[string]int{}, map[string]*proc.Process{}}
	all := []string{"n1", "n2", "n3"}
	d.run("init", d.in("prod"), "n1="+d.newAddress("n1"), "n2="+d.newAddress("n2"), "n3="+d.newAddress("n3"))

	// A majority serves, and the third founder starts later.
	for _, name := range []string{"n3", "n1"} {
		d.bootstrap(name)
		d.start(name)
	}
	d.await("OK", adminFiles, "n1", "put", "/other", "secret")
	d.bootstrap("n2")
	d.start("n2")
	d.run("admit", d.in("prod"), "app", "/app/", "--timeout=1m")
	d.await("OK", appFiles, "n2", "put", "/app/a", "kept")
	d.checkRefusals()
	d.checkReusedName()

	// A replaced machine rejoins, and its old keys are refused.
	check(t, os.CopyFS(d.in("lost"), os.DirFS(d.in("prod/members/n3"))))
	d.wipe("n3")
	d.run("init", d.in("prod"), "--revoke", "n3")
	d.install("n1")
	d.install("n2")
	d.start("n3")
	d.await("kept", appFiles, "n3", "get", "/app/a")
	poll.Within(t, poll.Limit, func() error {
		if _, err := d.get(d.url("https", "n1", 1, "/version"), "lost/peer"); err == nil {
			return errors.New("n1 accepts the lost machine's certificate")
		}
		return nil
	})

	// Without disks, nothing serves until a backup is restored.
	must(d.as(adminFiles, "n1", "export", d.in("backup.db")))(t)
	for _, name := range all {
		d.wipe(name)
	}
	d.run("init", d.in("prod"))
	for _, name := range all {
		d.start(name)
	}
	d.requireNoFounding(all)
	for _, name := range all {
		d.wipe(name)
		d.run("restore", d.in("backup.db"), "--config-file", d.install(name))
		d.start(name)
	}
	d.await("kept", appFiles, "n3", "get", "/app/a")
}

func TestInitWithIPv6(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	d := &described{T: t, dir: t.TempDir()}
	d.run("init", d.in("prod"), "n1=fd00::1", "n2=[fd00::2]:3379", "n3=db3.example.com")
	context := string(must(os.ReadFile(d.in("prod/admin/context.yaml")))(t))
	if !strings.Contains(context, "https://[fd00::1]:2379") || !strings.Contains(context, "https://[fd00::2]:3379") {
		t.Errorf("the context is:\n%s", context)
	}
}

// checkRefusals checks the protections that a new cluster has without any further step.
func (d *described) checkRefusals() {
	d.await("permission denied", appFiles, "n1", "get", "/other")
	d.await("permission denied", "prod/members/n2/peer", "n1", "get", "/other")
	for _, c := range []struct {
		offset      int
		certificate string
		accepted    bool
	}{
		{0, "", false}, {0, "prod/members/n2/server", false}, {0, appFiles, true},
		{1, "", false}, {1, adminFiles, false}, {1, "prod/members/n2/peer", true},
	} {
		if _, err := d.get(d.url("https", "n1", c.offset, "/version"), c.certificate); (err == nil) != c.accepted {
			d.Errorf("%+v: %v", c, err)
		}
	}
	if page, err := d.get(d.url("http", "n1", 2, "/metrics"), ""); !strings.Contains(page, "etcd_server_has_leader") {
		d.Errorf("no metrics: %v", err)
	}
}

// checkReusedName checks that a new application shares neither keys nor a login with a retired one of the same name.
func (d *described) checkReusedName() {
	admit := func(prefix string) []string { return []string{"admit", d.in("prod"), "old", prefix, "--timeout=1m"} }
	refused := func(action string) {
		d.Helper()
		if out, err := holdfast(d.T, admit("/new/")...); err == nil || !strings.Contains(fmt.Sprint(out, err), action) {
			d.Fatalf("want a refusal with %q, got %v\n%s", action, err, out)
		}
	}
	d.run(admit("/other")...)
	must(d.as(adminFiles, "n1", "user", "delete", "old"))(d)
	check(d.T, os.RemoveAll(d.in("prod/apps/old")))
	refused("role delete old")
	must(d.as(adminFiles, "n1", "role", "delete", "old"))(d)
	refused("--revoke old")
	d.run("init", d.in("prod"), "--revoke", "old")
	d.run(admit("/new/")...)
	d.await("OK", "prod/apps/old/client", "n1", "put", "/new/a", "b")
	d.await("permission denied", "prod/apps/old/client", "n1", "get", "/other")
}

// requireNoFounding waits until each member has exited because it has no cluster to join.
func (d *described) requireNoFounding(names []string) {
	for _, name := range names {
		p := d.processes[name]
		if p.WaitOrKill(time.Now().Add(poll.Limit)) || p.Cmd.ProcessState.ExitCode() != 78 {
			d.Errorf("%s has not refused to start: %v", name, p.Cmd.ProcessState)
		}
	}
}
