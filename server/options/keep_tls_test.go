package options

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// imageVariables returns the variables that the container image sets.
func imageVariables(t *testing.T) string {
	text, err := os.ReadFile("../../deploy/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(regexp.MustCompile(`\w*ETCD_\w+=\S+`).FindAllString(string(text), -1), " ")
}

func TestImageDefaults(t *testing.T) {
	const dir, plaintext, secure = "/var/lib/holdfast", "http://0.0.0.0:2379", "https://0.0.0.0:1"
	for _, c := range []struct {
		args, environ, file string
		dir, listen         string
		others              []string
	}{
		{dir: dir, listen: plaintext},
		{file: "name: a", dir: dir, listen: plaintext},
		{file: "data-dir: /file\nlisten-client-urls: " + secure, dir: "/file", listen: secure, others: []string{dir}},
		{environ: "ETCD_DATA_DIR=/env ETCD_LISTEN_CLIENT_URLS=" + secure, dir: "/env", listen: secure},
		{args: "--data-dir=/flag --listen-client-urls=" + secure, file: "data-dir: /file", dir: "/flag", listen: secure},
	} {
		s, err := parse(t, c.args, imageVariables(t)+" "+c.environ, c.file)
		got := s.Config
		if err != nil || got.DataDir != c.dir || got.ListenClientURLs != c.listen || !slices.Equal(got.OtherDataDirs, c.others) ||
			got.AdvertiseClientURLs == "" || len(got.Warnings) > 0 {
			t.Errorf("%+v: directories %s and %q, listens on %s, advertises %q, warnings %q, error %v",
				c, got.DataDir, got.OtherDataDirs, got.ListenClientURLs, got.AdvertiseClientURLs, got.Warnings, err)
		}
	}
}

func TestImageDefaultsCannotRemoveTLS(t *testing.T) {
	for _, c := range []struct{ args, environ, file, refused string }{
		{args: "--cert-file=c --key-file=k --trusted-ca-file=ca", refused: "listen-client-urls"},
		{environ: "ETCD_CLIENT_CERT_AUTH=true", refused: "listen-client-urls"},
		{args: "--auto-tls --listen-client-http-urls=https://0.0.0.0:1", file: "name: a", refused: "listen-client-urls"},
		{environ: "ETCD_PEER_TRUSTED_CA_FILE=ca", refused: "listen-peer-urls"},

		{args: "--cert-file=c", environ: "ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:1"},
		{args: "--cert-file=c", environ: "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379"},
		{args: "--cert-file=c", file: "listen-client-urls: http://0.0.0.0:2379"},
		{args: "--client-cert-auth=false --cert-file="},
	} {
		environ := imageVariables(t) + " " + c.environ
		check := func(args string) error {
			set, err := parse(t, strings.TrimSpace(args), environ, c.file)
			if err != nil { // restore and doctor must work in the container
				t.Fatalf("%+v: %v", c, err)
			}
			return set.CheckListeners()
		}
		err := check(c.args)
		switch {
		case c.refused == "" && err == nil:
		case c.refused == "" || err == nil || !strings.Contains(err.Error(), "give --"+c.refused):
			t.Errorf("%+v: error %v", c, err)
		default:
			advised := regexp.MustCompile(`pass (--\S+)`).FindStringSubmatch(err.Error())[1]
			if err := check(c.args + " " + advised); err != nil {
				t.Errorf("%+v with %s: %v", c, advised, err)
			}
		}
	}
}

func TestVariablesCannotRemoveTLS(t *testing.T) {
	const (
		https      = "listen-client-urls: https://0.0.0.0:1"
		mixed      = https + ",http://127.0.0.1:2"
		clientAuth = "client-transport-security: {client-cert-auth: true}"
		peerAuth   = "peer-transport-security: {client-cert-auth: true}"
	)
	for _, c := range []struct{ variable, file, refusedBy string }{
		{"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:1", https, "listen-client-urls"},
		{"ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:1,HTTP://0.0.0.0:2", https, "listen-client-urls"},
		{"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:1", mixed, "listen-client-urls"},
		{"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:1", "election-timeout: overridden\n" + https, "listen-client-urls"},
		{"ETCD_LISTEN_CLIENT_HTTP_URLS=http://0.0.0.0:2", https, "listen-client-urls"},
		{"ETCD_LISTEN_PEER_URLS=unix://p:1", "listen-peer-urls: unixs://p:1", "listen-peer-urls"},
		{"ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:3", "listen-metrics-urls: https://0.0.0.0:3", "listen-metrics-urls"},
		{"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:1", clientAuth, "client-transport-security.client-cert-auth"},
		{"HOLDFAST_DEFAULT_ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:1", clientAuth, "client-transport-security.client-cert-auth"},
		{"HOLDFAST_DEFAULT_ETCD_LISTEN_PEER_URLS=http://0.0.0.0:1", peerAuth, "peer-transport-security.client-cert-auth"},
		{"ETCD_CLIENT_CERT_AUTH=false", clientAuth, "client-transport-security.client-cert-auth"},
		{"ETCD_PEER_CLIENT_CERT_AUTH=0", peerAuth, "peer-transport-security.client-cert-auth"},

		{"ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:5", https, ""},
		{"ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:5,http://127.0.0.1:2", mixed, ""},
		{"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:5", "listen-client-urls: http://0.0.0.0:1", ""},
		{"ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:3", https + "\n" + clientAuth, ""},
		{"ETCD_CLIENT_CERT_AUTH=1", clientAuth, ""},
		{"ETCD_CLIENT_CERT_AUTH=false", https, ""},
	} {
		environ := c.variable + " ETCD_ELECTION_TIMEOUT=2000"
		s, err := parse(t, "", environ, c.file)
		switch {
		case c.refusedBy == "" && err == nil:
		case c.refusedBy == "" || err == nil || !strings.Contains(err.Error(), c.variable) || !strings.Contains(err.Error(), s.File+" has "+c.refusedBy):
			t.Errorf("%+v: error %v", c, err)
		default:
			advised := regexp.MustCompile(`pass (--\S+)`).FindStringSubmatch(err.Error())[1]
			if _, err := parse(t, advised, environ, c.file); err != nil {
				t.Errorf("%+v with %s: %v", c, advised, err)
			}
		}
	}
}
