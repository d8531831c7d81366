package kubernetes

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// token is that of the only user, who may do everything.
const token = "the-test"

// plane is a control plane: an API server and its controllers, on the store of a test.
type plane struct {
	t         *testing.T
	dir       string // keys, settings and logs
	url       string // of the API server
	client    *http.Client
	apiServer *exec.Cmd
	arguments []string // of the API server
}

// needKubernetes skips the test where Kubernetes' programs aren't installed.
func needKubernetes(t *testing.T) {
	t.Helper()
	for _, program := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%v; conda-forge has it in the package kubernetes-server or kubernetes-client", err)
		}
	}
}

// startPlane starts the API server on the members at these URLs, then the controllers. Both end with the test.
func startPlane(t *testing.T, members []string) *plane {
	t.Helper()
	port := freePort(t)
	p := &plane{t: t, dir: t.TempDir(), url: fmt.Sprintf("https://127.0.0.1:%d", port), client: &http.Client{
		// The API server makes its certificate itself, at its first start.
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 16},
	}}
	key := p.write("accounts.key", accountsKey(t))
	p.arguments = []string{
		"--etcd-servers=" + strings.Join(members, ","),
		"--etcd-compaction-interval=5s",
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", fmt.Sprintf("--secure-port=%d", port),
		"--endpoint-reconciler-type=none", // the service "kubernetes" can't have a loopback address
		"--cert-dir=" + p.dir,
		"--authorization-mode=RBAC",
		"--token-auth-file=" + p.write("tokens.csv", []byte(token+",test,1,system:masters\n")),
		"--service-cluster-ip-range=10.96.0.0/16",
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=" + key, "--service-account-signing-key-file=" + key,
	}
	p.startAPIServer()
	p.start("kube-controller-manager", "--kubeconfig="+p.kubeconfig(), "--service-account-private-key-file="+key,
		"--use-service-account-credentials", "--bind-address=127.0.0.1", fmt.Sprintf("--secure-port=%d", freePort(t)), "--cert-dir="+p.dir,
		"--node-monitor-grace-period=1h",  // no kubelet reports for the nodes
		"--flex-volume-plugin-dir="+p.dir) // else it makes one in /usr
	return p
}

// startAPIServer returns when the API server says that it is ready: it has read everything that is stored by then.
func (p *plane) startAPIServer() {
	p.t.Helper()
	p.apiServer = p.start("kube-apiserver", p.arguments...)
	p.eventually(time.Minute, "the API server is ready", func() error {
		_, err := p.call("GET", "/readyz", nil)
		return err
	})
}

// restartAPIServer kills it first: what it knows is in the store.
func (p *plane) restartAPIServer() {
	p.t.Helper()
	if err := p.apiServer.Process.Kill(); err != nil {
		p.t.Fatal(err)
	}
	p.apiServer.Wait()
	p.startAPIServer()
}

// start starts a program that ends with the test, even if the test is killed.
func (p *plane) start(program string, arguments ...string) *exec.Cmd {
	p.t.Helper()
	log, err := os.OpenFile(filepath.Join(p.dir, program+".log"), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := exec.Command(program, arguments...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = p.dir, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		cmd.Process.Kill() // fails when it has ended before
		cmd.Wait()
		if p.t.Failed() {
			text, _ := os.ReadFile(log.Name())
			p.t.Logf("the end of %s's log:\n%s", program, text[max(0, len(text)-4000):])
		}
		log.Close()
	})
	return cmd
}

// kubeconfig writes the settings by which kubectl and the controllers reach the API server. JSON is YAML, too.
func (p *plane) kubeconfig() string {
	return p.write("kubeconfig", fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "test",
	"clusters": [{"name": "test", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}],
	"users": [{"name": "test", "user": {"token": %q}}],
	"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`, p.url, token))
}

func (p *plane) write(name string, content []byte) (path string) {
	p.t.Helper()
	path = filepath.Join(p.dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

// kubectl returns the command's output, and fails the test if the command fails.
func (p *plane) kubectl(arguments ...string) string {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), "kubectl", append([]string{"--kubeconfig=" + filepath.Join(p.dir, "kubeconfig")}, arguments...)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("kubectl %s: %v\n%s", strings.Join(arguments, " "), err, out)
	}
	return string(out)
}

// status is an answer of the API server that isn't the object asked for.
type status struct {
	code int
	text string
}

func (s status) Error() string { return fmt.Sprintf("%d: %s", s.code, s.text) }

// call sends an object, if there is one, and returns the answer. A status other than 2xx is an error.
func (p *plane) call(method, path string, object any) ([]byte, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 20*time.Second)
	defer cancel()
	answer, err := p.open(ctx, method, path, object)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	return io.ReadAll(answer)
}

// open is call for an answer that is read while it comes.
func (p *plane) open(ctx context.Context, method, path string, object any) (io.ReadCloser, error) {
	var body bytes.Buffer
	if object != nil {
		if err := json.NewEncoder(&body).Encode(object); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, p.url+path, &body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	answer, err := p.client.Do(request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode/100 != 2 {
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return nil, status{answer.StatusCode, string(text)}
	}
	return answer.Body, nil
}

// eventually calls check until it returns nil.
func (p *plane) eventually(limit time.Duration, what string, check func() error) {
	p.t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(200 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("not within %v: %s: %v", limit, what, err)
		}
	}
}

// accountsKey makes the key with which the control plane signs the tokens of its own accounts.
func accountsKey(t *testing.T) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
}

func freePort(t *testing.T) int {
	t.Helper()
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}
