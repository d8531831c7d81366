package ctl

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

const unusedNote = "$HOLDFAST_CONTEXT is unused, because that context doesn't list the endpoint "

func succeed(t *testing.T, args string) {
	t.Helper()
	if out, err := runAsHoldfastd(args); err != nil {
		t.Fatalf("%s: %s", args, out)
	}
}

func setContext(t *testing.T, text string) {
	t.Helper()
	if err := os.WriteFile("context.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOLDFAST_CONTEXT", "context.yaml")
}

// failsWithNotes requires a failure that mentions the unused context count times.
func failsWithNotes(t *testing.T, args string, count int) {
	t.Helper()
	if out, err := runAsHoldfastd(args); err == nil || strings.Count(out, unusedNote) != count {
		t.Errorf("%s: want a failure with %d notes on the context, got:\n%s", args, count, out)
	}
}

func TestTLSErrorNamesTheUnusedContext(t *testing.T) {
	t.Chdir(t.TempDir())
	succeed(t, "cert .")
	address := servertest.Start(t, 1, func(c *server.Config) {
		c.ClientTLS = server.TLS{CertFile: "server.crt", KeyFile: "server.key", TrustedCAFile: "ca.crt", ClientCertAuth: true}
		c.ListenClientURLs = strings.Replace(c.ListenClientURLs, "http:", "https:", 1)
		c.AdvertiseClientURLs = strings.Replace(c.AdvertiseClientURLs, "http:", "https:", 1)
	}).Addr(0)
	setContext(t, "endpoints: https://"+address+"\ncacert: ca.crt\ncert: client.crt\nkey: client.key\n")
	succeed(t, "put k v --endpoints https://"+address+"/")
	failsWithNotes(t, "get k --endpoints "+proc.UnusedAddress(t), 0)

	setContext(t, "endpoints: https://"+proc.UnusedAddress(t)+"\ncacert: ca.crt\ncert: client.crt\nkey: client.key\n")
	for _, command := range []string{"get k", "lease list", "register k v", "health", "status"} {
		failsWithNotes(t, command+" --endpoints https://"+address, 1)
	}
	failsWithNotes(t, "get k --endpoints "+address, 1)
	failsWithNotes(t, "get k --cacert ca.crt --endpoints "+address, 1)
	succeed(t, "get k --context context.yaml --endpoints "+address)
}

func TestLoginErrorNamesTheUnusedContext(t *testing.T) {
	t.Chdir(t.TempDir())
	address := servertest.Start(t, 1, func(c *server.Config) { c.BcryptCost = 4 }).Addr(0)
	for _, command := range []string{"user add root:pw", "user add app:pw", "user grant-role root root", "auth enable"} {
		succeed(t, command+" --endpoints "+address)
	}
	setContext(t, "endpoints: "+proc.UnusedAddress(t)+"\nuser: root:pw\n")
	for _, command := range []string{"get k", "get k --user root:wrong", "get k --user app:pw", "register k v"} {
		failsWithNotes(t, command+" --endpoints "+address, 1)
	}
}
