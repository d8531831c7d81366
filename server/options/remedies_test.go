package options

import (
	"errors"
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

var remedy = regexp.MustCompile(`[;:] (correct|remove|write|move|indent|align) `)

// needsAnother matches etcd's own refusals of a setting that depends on another setting.
var needsAnother = regexp.MustCompile(`^--log-outputs requires|LeaseCheckpointPersist requires`)

// inFile writes a key and its value as a file does, with a section for each dot.
func inFile(key, value string) string {
	parts := strings.Split(key, ".")
	return strings.Join(parts, ": {") + ": " + value + strings.Repeat("}", len(parts)-1) + "\n"
}

// etcd ignores many keys of a file, and checks few values of the others. So every refusal of any key with any value
// must name the key and a remedy. TestConfigurationFiles in test/e2e starts both servers.
func TestEveryRefusedKeyHasARemedy(t *testing.T) {
	keys, table := []string{"peer-transport-security"}, New()
	for _, r := range table.rows {
		keys = append(keys, r.key())
	}
	for _, v := range table.formers {
		if v.place() != "" {
			keys = append(keys, v.place())
		}
	}
	refused := 0
	for _, key := range keys {
		for _, value := range []string{`""`, "null", "0", "-1", "1.5", `"1"`, "true", `"true"`, "off", "nonsense", "[]", "[a, 1]", "{a: b}"} {
			s := New()
			s.File, s.fileAlone = "conf.yaml", s
			err := s.readYAML(s.File, []byte(inFile(key, value)))
			if err == nil {
				err = errors.Join(s.addGates(), s.refuse(), s.Explain(s.Config.Check()))
			}
			if err == nil || needsAnother.MatchString(err.Error()) {
				continue
			}
			refused++
			named := strings.Contains(err.Error(), key) || strings.Contains(strings.Join(s.warnings, ""), key+" is an obsolete")
			if !named || !remedy.MatchString(err.Error()) {
				t.Errorf("%s: %s: %v", key, value, err)
			}
		}
	}
	if refused < len(keys) {
		t.Errorf("only %d refusals for %d keys", refused, len(keys))
	}
}

func TestExplainNamesOnlyTheSettingsAtFault(t *testing.T) {
	const file = "name: n1\ndata-dir: /data\ndiscovery-config: {client: {auth: {password: old}}}\n"
	for _, c := range []struct{ environ, message, want string }{
		{"ETCD_DATA_DIR=/other ETCD_NAME=host", "open /other/wal: denied", "; ETCD_DATA_DIR=/other overrides data-dir: /data in "},
		{"ETCD_DATA_DIR=/other", "run:\n  mv /other /old", "/old\nETCD_DATA_DIR=/other overrides"},
		{"ETCD_DISCOVERY_PASSWORD=new", "--discovery-password is wrong", "; ETCD_DISCOVERY_PASSWORD overrides discovery-config.client.auth.password in "},
		{"ETCD_NAME=host", "open /data/wal: denied", ""},
		{"ETCD_DATA_DIR=/data", "open /data/wal: denied", ""},
		{"ETCD_WAL_DIR=/wal", "open /wal: denied", ""}, // without the variable, the member would lose its WAL
	} {
		s, err := parse(t, "", c.environ, file)
		if err != nil {
			t.Fatal(err)
		}
		cause := &fs.PathError{Err: errors.New(c.message)}
		got := s.Explain(cause)
		added := strings.Count(got.Error(), "unset the variable")
		if !errors.Is(got, cause) || !strings.Contains(got.Error(), c.want) || c.want == "" && got.Error() != cause.Error() || added > 1 {
			t.Errorf("%s, %q: %v, want %q", c.environ, c.message, got, c.want)
		}
	}
}

// Without its revocation list, a member would start, and admit the revoked certificates.
func TestExplainKeepsARevocationList(t *testing.T) {
	s, err := parse(t, "", "", "client-crl-file: /revoked.crl\n")
	if err != nil {
		t.Fatal(err)
	}
	got := s.Explain(errors.New("/revoked.crl is damaged")).Error()
	if !strings.Contains(got, "correct client-crl-file") || strings.Contains(got, "remove") {
		t.Errorf("got %q, want the correction as the only remedy", got)
	}
}
