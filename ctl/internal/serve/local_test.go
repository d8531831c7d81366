package serve

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestLocalNamesTakenPort: a cluster doesn't begin where another process has one of its
// ports, be it for clients or for peers.
func TestLocalNamesTakenPort(t *testing.T) {
	o := localOptions{nodes: 1, port: twoFreePorts(t)}
	for _, taken := range []string{o.client(0), o.peerURL(0)} {
		l, err := net.Listen("tcp", strings.TrimPrefix(taken, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		err = o.run(t.Context(), t.Output())
		if !platform.Is(err, syscall.EADDRINUSE) || cli.ExitCode(err) != cli.ExitConfig || !strings.Contains(err.Error(), taken) {
			t.Errorf("%v, exit code %d; %s is taken", err, cli.ExitCode(err), taken)
		}
		l.Close()
	}
}

func TestLocalPrintsConsoleCommand(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	c := localCluster{localOptions: &localOptions{nodes: 1, port: int(netip.MustParseAddrPort(address).Port())}}
	<-c.whenReady(t.Context())
	if want := "\n  holdfast console --endpoints " + address + "\n"; !strings.Contains(c.summary(), want) {
		t.Errorf("the summary lacks %q:\n%s", want, c.summary())
	}
}

func TestLocalExplainsReusedData(t *testing.T) {
	o := localOptions{nodes: 1, dataDir: t.TempDir()}
	if advice := o.reuseAdvice(); advice != "" {
		t.Errorf("an empty directory gets the advice %q", advice)
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		if err := os.Mkdir(filepath.Join(o.dataDir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if advice := o.reuseAdvice(); !strings.Contains(advice, "--nodes 3") || !strings.Contains(advice, "--port") {
		t.Errorf("the data of three members gets the advice %q", advice)
	}
}

// twoFreePorts returns a port that is free together with the next one.
func twoFreePorts(t *testing.T) int {
	t.Helper()
	for before := 0; ; {
		port, err := proc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if port == before+1 {
			return before
		}
		before = port
	}
}
