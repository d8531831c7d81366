package cert

import (
	"crypto/tls"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/pki"
)

func runCert(args ...string) error {
	cmd := NewCommand()
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	cmd.SetArgs(args)
	return cmd.Execute()
}

// certFiles are in the order in which a first command renames them.
var certFiles = []string{"ca.key", "ca.crt", "server.key", "server.crt", "peer.key", "peer.crt", "client.key", "client.crt", revokedList}

// A command that was interrupted after any rename can be repeated, and keeps the CA's key.
func TestInterruptedCertIsRepeated(t *testing.T) {
	for _, flag := range []string{"--hosts=127.0.0.1", "--renew"} {
		for renamed := range certFiles {
			dir := t.TempDir()
			path := func(name string) string { return filepath.Join(dir, name) }
			err := runCert(dir, "--hosts=127.0.0.1")
			key, _ := os.ReadFile(path("ca.key"))
			old := map[string][]byte{}
			if flag == "--renew" {
				for _, name := range certFiles {
					old[name], _ = os.ReadFile(path(name))
				}
				err = errors.Join(err, runCert(dir, flag))
			}
			for _, name := range certFiles[renamed:] {
				err = errors.Join(err, os.Rename(path(name), path("."+name+"-123")))
				if old[name] != nil {
					err = errors.Join(err, os.WriteFile(path(name), old[name], 0o600))
				}
			}
			err = errors.Join(err, runCert(dir, flag))
			if err != nil {
				t.Fatalf("%s after %d renames: %v", flag, renamed, err)
			}
			if now, _ := os.ReadFile(path("ca.key")); renamed > 0 && string(now) != string(key) {
				t.Errorf("%s after %d renames replaces the CA's key", flag, renamed)
			}
			wantValidPairs(t, dir)
		}
	}
}

func wantValidPairs(t *testing.T, dir string) {
	t.Helper()
	ca, err := pki.LoadCertificate(filepath.Join(dir, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ca", "server", "peer", "client"} {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"))
		if err == nil {
			err = pair.Leaf.CheckSignatureFrom(ca)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
