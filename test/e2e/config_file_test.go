package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// plainFile is the configuration file that the cases change. CLIENT and PEER stand for the member's URLs.
const plainFile = `name: m1
data-dir: state
listen-client-urls: CLIENT
advertise-client-urls: CLIENT
listen-peer-urls: PEER
initial-advertise-peer-urls: PEER
initial-cluster: m1=PEER
heartbeat-interval: 20
election-timeout: 200
`

// fileCase is a way to configure a member that etcd starts with.
type fileCase struct {
	name, file string
	env, args  []string
	// refusal is a regular expression for the cause and the remedy. If it is empty, Holdfast must start as etcd does.
	refusal string
}

func edited(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plainFile) }

func startingFiles(t *testing.T) []fileCase {
	asJSON := must(yaml.YAMLToJSON([]byte(plainFile)))(t)
	indented := must(json.MarshalIndent(json.RawMessage(asJSON), "", "\t"))(t)
	sample := string(must(os.ReadFile("../../server/options/testdata/sample-keys.yml"))(t))
	ownKeys := regexp.MustCompile(`(?m)^(name|data-dir|wal-dir|.*-urls|initial-cluster|heartbeat-interval|election-timeout):.*\n`)
	return []fileCase{
		{name: "keys of etcd's samples", file: plainFile + ownKeys.ReplaceAllString(sample, "")},
		{name: "JSON", file: string(asJSON)},
		{name: "JSON with tabs", file: string(indented)},
		{name: "saved on Windows", file: "\ufeff" + edited("\n", "\r\n")},
		{name: "document marks and comments", file: "%YAML 1.1\n---\n" + edited("\n", " # note\n") + "...\n"},
		{name: "capitals in keys", file: edited("name", "Name", "data-dir", "DATA-DIR") + "Client-Transport-Security: {Auto-TLS: false}\n"},
		{name: "empty values", file: plainFile + "wal-dir:\ncors: ''\nlog-level: ~\ncipher-suites: []\nclient-transport-security:\npeer-transport-security: {}\nnonsense:\n"},
		{name: "numbers and booleans of templates", file: plainFile + "quota-backend-bytes: 8.589934592e+09\nmax-txn-ops: 1_000\nsnapshot-count: 0x100\npre-vote: yes\nenable-pprof: Off\nproxy: off\n"},
		{name: "folded list", file: edited("m1=PEER", ">-\n  m1=PEER,")},
		{name: "merged section with an override", file: plainFile + "peer-transport-security: &tls {auto-tls: false, client-cert-auth: true}\nclient-transport-security:\n  <<: *tls\n  client-cert-auth: false\n"},
		{name: "older keys", file: plainFile + "enable-v2: 'true'\ndebug: false\nlog-output: stderr\nexperimental-initial-corrupt-check: 'true'\nexperimental-compaction-batch-limit: '500'\nexperimental-watch-progress-notify-interval: 5s\n"},
		{name: "variables that repeat the file", file: plainFile, env: []string{"ETCD_NAME=m1", "ETCD_DATA_DIR=state", "ETCD_PORT=tcp://etcd:2379"}},
	}
}

func refusedFiles() []fileCase {
	return []fileCase{
		{name: "unknown key", file: plainFile + "owner: ops\n", refusal: `unknown key "owner".*; correct or remove each unknown key`},
		{name: "misspelled key", file: plainFile + "quota_backend_bytes: 1\n", refusal: `did you mean quota-backend-bytes.*; correct or remove each unknown key`},
		{name: "flag's name as a key", file: plainFile + "peer-auto-tls: true\n", refusal: `peer-transport-security.auto-tls; move the value there, or remove the key`},
		{name: "appended key", file: plainFile + "election-timeout: 300\n", refusal: `line 10: key "election-timeout" already set.*; remove the earlier occurrence`},
		{name: "repeated key in a section", file: plainFile + "socket-options: {reuse-port: true, reuse-port: false}\n", refusal: `"reuse-port" already set.*; remove the earlier occurrence`},
		{name: "second document", file: plainFile + "---\npre-vote: false\n", refusal: `line 11: .* would be ignored: merge the YAML documents`},
		{name: "v2 discovery", file: plainFile + "discovery: PEER/token\n", refusal: `discovery: etcd has removed v2 discovery.*; remove the key`},
		{name: "v2 proxy", file: plainFile + "proxy: 'on'\n", refusal: `proxy: there is no v2 proxy; remove the key`},
		{name: "value of an older etcd", file: plainFile + "v2-deprecation: not-yet\n", refusal: `v2-deprecation: invalid value.*; remove the key`},
		{name: "wrong value of an older key", file: plainFile + "experimental-initial-corrupt-check: enabled\n", refusal: `experimental-initial-corrupt-check: invalid value.*; remove the key`},
		{name: "unchecked value", file: plainFile + "metrics: none\n", refusal: `metrics: invalid value.*basic, extensive; correct the value`},
		{name: "zero from a template", file: plainFile + "max-txn-ops: 0\n", refusal: `must be >0; correct max-txn-ops in etcd.yml, or remove`},
		{name: "certificate that no URL needs", file: plainFile + "client-transport-security: {cert-file: no.crt, key-file: no.key}\n", refusal: `no.crt.*; correct client-transport-security.cert-file in etcd.yml, or remove`},
		{name: "Debian's unit", file: plainFile, env: []string{"ETCD_NAME=host", "ETCD_DATA_DIR=default"}, refusal: `ETCD_NAME=host overrides name: m1 in etcd.yml.*; unset the variable.*also overridden by ETCD_DATA_DIR`},
		{name: "variable for an absent key", file: plainFile, env: []string{"ETCD_CERT_FILE=old.crt"}, refusal: `ETCD_CERT_FILE=old.crt applies in addition to etcd.yml.*; unset the variable`},
		{name: "invalid variable", file: plainFile, env: []string{"ETCD_MAX_WALS=all"}, refusal: `"all" for ETCD_MAX_WALS.*; write digits only`},
		{name: "flag beside the file", file: plainFile, args: []string{"--name=host"}, refusal: `--name=host overrides name: m1 in etcd.yml.*; remove the flag`},
	}
}

// TestConfigurationFiles gives both servers files as people and scripts write them. Each file starts etcd. Holdfast must
// start the same member, or name the cause and the remedy in the last line of its output.
func TestConfigurationFiles(t *testing.T) {
	t.Parallel()
	for _, c := range append(startingFiles(t), refusedFiles()...) {
		t.Run(c.name, func(t *testing.T) {
			m := proc.NewForTest(t, proc.Options{Binary: etcdBinary, Members: 1}).Members[0]
			want, err := c.start(t, m)
			if err != nil {
				t.Fatalf("etcd: %v", err)
			}
			m.SetBinary(serverBinary)
			got, err := c.start(t, m)
			if c.refusal == "" && got != want {
				t.Errorf("Holdfast starts %q (%v), and etcd %q", got, err, want)
			}
			if last := m.LogTail(1); c.refusal != "" && (err == nil || !regexp.MustCompile(c.refusal).MatchString(last)) {
				t.Errorf("Holdfast's last line is %s, want a refusal with %s", last, c.refusal)
			}
		})
	}
}

// start returns the member's description of itself, and leaves neither a process nor data.
func (c fileCase) start(t *testing.T, m *proc.Member) (member string, err error) {
	file := strings.NewReplacer("CLIENT", m.ClientURL, "PEER", m.PeerURL).Replace(c.file)
	if err := os.WriteFile(filepath.Join(m.Dir, "etcd.yml"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	err = m.StartCommand(func(cmd *exec.Cmd) {
		cmd.Args = append([]string{cmd.Args[0], "--config-file=etcd.yml"}, c.args...)
		cmd.Env = append(c.env, toolEnv[0])
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := m.WaitReady(patient(t)); err != nil {
		return "", err
	}
	client := connect(t, m.ClientURL)
	self := must(client.MemberList(patient(t)))(t).Members[0]
	client.Close()
	if err := m.Kill(); err != nil {
		t.Fatal(err)
	}
	dataDir := filepath.Join(m.Dir, "state")
	must(os.Stat(dataDir))(t)
	return fmt.Sprint(self.ID, self.Name, self.PeerURLs, self.ClientURLs), os.RemoveAll(dataDir)
}
