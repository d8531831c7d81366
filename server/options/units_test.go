package options

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestUnitsInNumbers(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"quota-backend-bytes", "8GB", "of bytes; write 8589934592 (for GiB) or 8000000000 (for GB)"},
		{"quota-backend-bytes", "8Gi", "of bytes; write 8589934592"},
		{"max-request-bytes", "1.5MiB", "of bytes; write 1572864"},
		{"max-request-bytes", "10\u00a0mib", "of bytes; write 10485760"},
		{"quota-backend-bytes", "1,500GB", "of bytes; write digits only"},
		{"quota-backend-bytes", "99999999999TB", "of bytes; write digits only"},
		{"quota-backend-bytes", "5s", "of bytes; write digits only"},
		{"bootstrap-defrag-threshold-megabytes", "1GiB", "of MiB; write 1024"},
		{"election-timeout", "5s", "of milliseconds; write 5000"},
		{"election-timeout", "5sec", "of milliseconds; write 5000"},
		{"election-timeout", "8GB", "of milliseconds; write digits only"},
		{"heartbeat-interval", "0.5ms", "of milliseconds; write digits only"},
		{"auth-token-ttl", "1h30m", "of seconds; write 5400"},
		{"self-signed-cert-validity", "10y", "of years; write 10"},
		{"nospace-auto-disarm-percent", "80%", "of percent; write 80"},
		{"max-concurrent-streams", "1k", "a whole number; write digits only"},
		{"grpc-keepalive-interval", "2hours", "such as 5s"},
	} {
		variable := (&Option{Name: c.name}).Env()
		for origin, err := range map[string]error{
			"flag":     New().Parse([]string{"--" + c.name, c.value}, nil),
			"variable": New().Parse(nil, []string{variable + "=" + c.value}),
			"file":     New().readYAML("conf.yaml", []byte(c.name+": "+c.value)),
		} {
			if err == nil || !strings.HasSuffix(err.Error(), c.want) {
				t.Errorf("%s %s as a %s: %v; want …%s", c.name, c.value, origin, err, c.want)
			}
		}
	}
}

// A numeric option whose help mentions a unit names that unit in its error.
func TestEveryUnitIsNamed(t *testing.T) {
	mentioned := regexp.MustCompile(`(?i)\b(bytes|milliseconds|seconds|years|percent)`)
	for _, r := range New().rows {
		if u := strings.ToLower(mentioned.FindString(r.Help)); u != "" && r.isNumber() {
			if err := r.parse("x"); err == nil || !strings.Contains(err.Error(), "of "+u) {
				t.Errorf("--%s: %v; add the option to units", r.Name, err)
			}
		}
	}
}

func TestTextStaysAsWritten(t *testing.T) {
	for _, text := range []string{"010", "no", "Off", "1.10", "0x1F", "1e3", "1_000", "+5", "12345678901234567890123"} {
		s, err := parse(t, "", "", "name: "+text+" # comment\nclient-transport-security:\n  key-file: "+text+"\npre-vote: no\nmax-txn-ops: 010\n")
		if err != nil {
			t.Fatal(err)
		}
		if c := s.Config; c.Name != text || c.ClientTLS.KeyFile != text || c.PreVote || c.MaxTxnOps != 8 {
			t.Errorf("%s: name %q, key-file %q, pre-vote %v, max-txn-ops %d", text, c.Name, c.ClientTLS.KeyFile, c.PreVote, c.MaxTxnOps)
		}
	}
}

// Earlier releases started with these files.
func TestRetentionStaysANumber(t *testing.T) {
	for text, want := range map[string]string{"10_000": "10000", "1.0": "1", "1e3": "1000", "0x10": "16", "010": "8", "30m": "30m"} {
		s, err := parse(t, "", "", "auto-compaction-retention: "+text)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Config.AutoCompactionRetention; got != want {
			t.Errorf("%s: retention %q; want %q", text, got, want)
		}
	}
}

func TestDirectoriesOfEarlierReleasesStay(t *testing.T) {
	for _, c := range []struct{ file, existing, dataDir, walDir string }{
		{"name: 010", "", "", ""},
		{"name: 010", "8.etcd", "8.etcd", ""},
		{"name: 010", "8.etcd 010.etcd", "", ""},
		{`name: "010"`, "8.etcd", "", ""},
		{"data-dir: 1.10\nwal-dir: no", "1.1 false", "1.1", "false"},
	} {
		t.Chdir(t.TempDir())
		for dir := range strings.FieldsSeq(c.existing) {
			if err := os.Mkdir(dir, 0o700); err != nil {
				t.Fatal(err)
			}
		}
		s, err := parse(t, "", "", c.file)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Config; got.DataDir != c.dataDir || got.WALDir != c.walDir || (len(got.Warnings) > 0) != (c.dataDir != "") {
			t.Errorf("%+v: data-dir %q, wal-dir %q, warnings %q", c, got.DataDir, got.WALDir, got.Warnings)
		}
	}
}

func TestExistingDirectoryMayLookLikeURL(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("file:/data", 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := parse(t, "--data-dir file:///data", "", ""); err != nil {
		t.Error(err)
	}
}
