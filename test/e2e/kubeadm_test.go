//go:build unix

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// kubeadmCommand is the command that "kubeadm init phase etcd local" 1.34.3 generates for any image tag.
const kubeadmCommand = `etcd --advertise-client-urls=https://10.0.0.1:2379 --cert-file=/etc/kubernetes/pki/etcd/server.crt
	--client-cert-auth=true --data-dir=/var/lib/etcd --initial-advertise-peer-urls=https://10.0.0.1:2380
	--initial-cluster=cp1=https://10.0.0.1:2380 --key-file=/etc/kubernetes/pki/etcd/server.key
	--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379 --listen-metrics-urls=http://127.0.0.1:2381
	--listen-peer-urls=https://10.0.0.1:2380 --name=cp1 --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
	--peer-client-cert-auth=true --peer-key-file=/etc/kubernetes/pki/etcd/peer.key
	--peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt --snapshot-count=10000
	--trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt `

// kubeadmFlags are the additional flags, by image tag.
var kubeadmFlags = map[string]string{
	"3.7.0-holdfast.1": "--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
	"latest":           "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s",
}

// dockerStage returns the arguments of a stage's instructions in deploy/Dockerfile, by instruction.
func dockerStage(t *testing.T, name string) map[string][]string {
	text := strings.ReplaceAll(string(must(os.ReadFile("../../deploy/Dockerfile"))(t)), "\\\n", " ")
	_, stage, found := strings.Cut(text, " AS "+name+"\n")
	if !found {
		t.Fatalf("the Dockerfile has no stage %s", name)
	}
	stage, _, _ = strings.Cut(stage, "\nFROM ")
	instructions := map[string][]string{}
	for _, m := range regexp.MustCompile(`(?m)^([A-Z]+) (.*)`).FindAllStringSubmatch(stage, -1) {
		instructions[m[1]] = append(instructions[m[1]], strings.Fields(m[2])...)
	}
	return instructions
}

// unpackKubeadmImage creates the image's programs in root, and returns the image's variables.
func unpackKubeadmImage(t *testing.T, root string) string {
	image := dockerStage(t, "kubeadm")
	if !slices.Equal(image["USER"], []string{"0:0"}) {
		t.Errorf("the image runs as %q, but only root can read kubeadm's keys", image["USER"])
	}
	steps := strings.Join(dockerStage(t, strings.TrimPrefix(image["COPY"][0], "--from="))["RUN"], " ")
	// Without the image's compiler options, the build shares the tests' cache.
	steps = regexp.MustCompile(`CGO_ENABLED=0 go build .*? (-o \S+ \S+)`).ReplaceAllString(steps, "go build -ldflags=-w $1;")
	build := exec.Command("sh", "-ec", strings.ReplaceAll(steps, "/tree/", `"$0"/`), root)
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.Join(image["ENV"], " ")
}

// TestKubeadmImage runs kubeadm's command with the image's programs and variables. It uses no container engine: the
// member is a process of the test's user, with its paths in a temporary directory.
func TestKubeadmImage(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	image := t.TempDir()
	variables := unpackKubeadmImage(t, image)
	if sim := typeCommand(t, image, filepath.Join(image, "usr/bin/holdfast"), "sim"); sim.exitCode(t) != 64 || !strings.Contains(sim.out.String(), "holdfastd") {
		t.Errorf("the image's holdfast is not holdfastd: %s", sim.out)
	}
	for tag, flags := range kubeadmFlags {
		t.Run(tag, func(t *testing.T) {
			root, ca := t.TempDir(), must(testca.New())(t)
			must(ca.IssueClient(clientName))(t)
			if err := ca.Write(root, "127.0.0.1", true); err != nil {
				t.Fatal(err)
			}
			address := func() string { return fmt.Sprintf("127.0.0.1:%d", must(proc.FreePort())(t)) }
			client, probes := address(), address()
			local := strings.NewReplacer("/etc/kubernetes/pki/etcd", "tls", "/var/lib/", "./", "/usr/", image+"/usr/",
				"127.0.0.1:2379", client, "127.0.0.1:2381", probes, "10.0.0.1:2379", address(), "10.0.0.1:2380", address())
			member := typeCommand(t, root, strings.Fields(local.Replace("env -i "+variables+" "+kubeadmCommand+flags))...)
			member.awaitText(t, "ready to serve client requests")
			for _, path := range []string{"/livez", "/readyz"} {
				poll.Until(t, path, func() bool {
					r, err := http.Get("http://" + probes + path)
					return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
				})
			}
			must(dialSecure(t, ca.Client(clientName), []string{"https://" + client}).Put(patient(t), "/registry/a", "1"))(t)
		})
	}
}
