package examples

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// appPassword has characters that JSON and the shell treat specially.
const appPassword = `s"e\c $ret`

// unknownCA has each language's error for a member's certificate that isn't signed by the CA that the client trusts.
var unknownCA = map[string]string{
	"go":     "context deadline exceeded", // only the library's log has the reason
	"java":   "does not chain with any of the trust anchors",
	"python": "CERTIFICATE_VERIFY_FAILED",
	"node":   "UNAVAILABLE",
	"curl":   "SSL certificate problem",
}

// TestTLSAndLogin connects each language to the cluster that docs/operate.md and docs/tls.md build.
func TestTLSAndLogin(t *testing.T) {
	for language := range unknownCA {
		t.Run(language, func(t *testing.T) {
			need(t, language)
			t.Parallel()
			c, dir := startSecure(t)
			withFiles := func(name string) *cluster { return c.with("TLS_DIR=" + filepath.Join(dir, name)) }
			// This certificate's user has no permission, so only the password can admit a request.
			loggedIn := withFiles("guest").with("LOGIN_USER=app", "LOGIN_PASSWORD="+appPassword)
			for _, test := range []struct {
				name    string
				cluster *cluster
				key     string
				failure string // "" if the put succeeds
			}{
				{"password", loggedIn, "/app/password", ""},
				{"no permission", loggedIn, "/other", "permission denied"},
				{"certificate", withFiles("app"), "/app/certificate", map[string]string{"curl": "user name is empty"}[language]},
				{"wrong password", withFiles("app").with("LOGIN_USER=app", "LOGIN_PASSWORD=wrong"), "/app/wrong", "authentication failed"},
				{"unknown CA", loggedIn.with("TLS_DIR=" + filepath.Join(dir, "mistrusting")), "/app/unknown", unknownCA[language]},
			} {
				t.Run(test.name, func(t *testing.T) {
					put := test.cluster.startPut(t, language, test.key)
					if test.failure == "" {
						put.succeed()
						c.only(t, test.key)
						return
					}
					put.expectFailure(test.failure)
					if c.get(t, test.key).Count != 0 {
						t.Error("the key was written")
					}
				})
			}
			if language != "node" { // streams carry the token in another way than single requests
				t.Run("register", func(t *testing.T) { checkRegister(t, c, loggedIn.basics(language)) })
				t.Run("watch", func(t *testing.T) {
					watch := loggedIn.basics(language)(t, "watch", "/app/")
					watch.awaitOutput("PUT /app/password written\n")
					c.putOnce(t, "/app/later", "1")
					watch.awaitOutput("PUT /app/later 1\n")
				})
			}
		})
	}
}

// startPut starts a program that writes a key. Node has no program for single requests, so it uses the recipes' client.
func (c *cluster) startPut(t *testing.T, language, key string) *program {
	t.Helper()
	if language != "node" {
		return c.basics(language)(t, "put", key, "written")
	}
	check(t, modules())
	const put = `import { open } from './connect.mjs';
		const client = open();
		await client.put(process.argv[1]).value('written');
		client.close();`
	cmd := exec.Command("node", "--input-type=module", "--eval", put, key)
	cmd.Dir = filepath.Join(root, "examples", "node")
	return c.launch(t, cmd)
}

// startSecure starts a cluster with mutual TLS and authentication. The certificates name only an IP address. The returned
// directory has three sets of client files: app, guest, and mistrusting, which is guest with another CA's ca.crt.
func startSecure(t *testing.T) (*cluster, string) {
	t.Helper()
	dir := t.TempDir()
	var connection []string
	holdfast := func(command string) {
		t.Helper()
		cmd := exec.Command(serverBinary, append(strings.Fields(command), connection...)...)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(appPassword+"\n")
		launch(t, cmd).succeed()
	}
	file := func(name string) string { return filepath.Join(dir, "tls", name) }
	holdfast("cert tls --hosts 127.0.0.1")
	holdfast("cert app --ca tls --user app")
	holdfast("cert guest --ca tls --user guest")
	holdfast("cert mistrusting --ca tls --user guest")
	holdfast("cert other")
	otherCA, err := os.ReadFile(filepath.Join(dir, "other", "ca.crt"))
	check(t, err)
	check(t, os.WriteFile(filepath.Join(dir, "mistrusting", "ca.crt"), otherCA, 0o644))

	members := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 3, Scheme: "https", Args: []string{
		"--cert-file=" + file("server.crt"), "--key-file=" + file("server.key"),
		"--trusted-ca-file=" + file("ca.crt"), "--client-cert-auth", "--client-crl-file=" + file("revoked.crl"),
		"--peer-cert-file=" + file("peer.crt"), "--peer-key-file=" + file("peer.key"),
		"--peer-trusted-ca-file=" + file("ca.crt"), "--peer-client-cert-auth", "--peer-crl-file=" + file("revoked.crl"),
		"--bcrypt-cost=4", // so that a login meets the programs' deadlines on a busy machine
	}})
	connection = []string{"--endpoints=" + strings.Join(members.Endpoints(), ","), "--dial-timeout=1m", "--command-timeout=1m",
		"--cacert=tls/ca.crt", "--cert=tls/client.crt", "--key=tls/client.key"}
	holdfast("user add root --no-password")
	holdfast("user add app")
	holdfast("role add app-writer")
	holdfast("role grant-permission app-writer readwrite /app/ --prefix")
	holdfast("role grant-permission app-writer readwrite worker") // the key of checkRegister
	holdfast("user grant-role app app-writer")
	holdfast("auth enable")

	tls, err := transport.TLSInfo{TrustedCAFile: file("ca.crt"), CertFile: file("client.crt"), KeyFile: file("client.key")}.ClientConfig()
	check(t, err)
	client, err := clientv3.New(clientv3.Config{Endpoints: members.Endpoints(), TLS: tls, Logger: zap.NewNop()})
	check(t, err)
	t.Cleanup(func() { client.Close() })
	return &cluster{Cluster: members, Client: client}, dir
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
