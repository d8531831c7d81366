package server

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

func TestOpenPeerPortIsLogged(t *testing.T) {
	t.Parallel()
	verifying := newTestCerts(t).issue("peer", "127.0.0.1")
	for name, test := range map[string]struct {
		listen string
		tls    TLS
		open   bool
	}{
		"plaintext":           {"http://0.0.0.0", TLS{}, true},
		"auto TLS":            {"https://0.0.0.0", TLS{Auto: true}, true},
		"no CA":               {"https://0.0.0.0", TLS{CertFile: verifying.CertFile, KeyFile: verifying.KeyFile}, true},
		"CA that isn't used":  {"http://0.0.0.0", verifying, true},
		"CA without the flag": {"https://0.0.0.0", TLS{CertFile: verifying.CertFile, KeyFile: verifying.KeyFile, TrustedCAFile: verifying.TrustedCAFile}, false},
		"loopback":            {"http://127.0.0.1", TLS{}, false},
		"closed by keys":      {"http://0.0.0.0", TLS{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var log syncBuffer
			c := newCluster(t, 1, func(cfg *Config) {
				cfg.Logger, cfg.BcryptCost, cfg.PeerTLS = NewLogger(&log, slog.LevelWarn), 4, test.tls
				cfg.ListenPeerURLs = strings.Replace(cfg.ListenPeerURLs, "http://127.0.0.1", test.listen, 1)
				cfg.InitialAdvertisePeerURLs = strings.Replace(cfg.ListenPeerURLs, "0.0.0.0", "127.0.0.1", 1)
				if name != "closed by keys" {
					cfg.PeerAdmit = "anyone"
				}
			})
			expect := func(when string, want int) {
				t.Helper()
				if got := strings.Count(log.String(), "but the peer port is open"); test.open && got != want || !test.open && got != 0 {
					t.Errorf("%s: %d warnings:\n%s", when, got, &log)
				}
			}
			cli, ctx, ok := c.client(), within(t, poll.Limit), succeeds(t)
			ok(cli.UserAdd(ctx, "root", "r"))
			ok(cli.UserGrantRole(ctx, "root", "root"))
			expect("without authentication", 0)
			ok(cli.AuthEnable(ctx))
			expect("after auth enable", 1)
			c.restart(t)
			expect("after a restart", 2)
			root, err := clientv3.New(clientv3.Config{Endpoints: cli.Endpoints(), Username: "root", Password: "r", Logger: zap.NewNop()})
			ok(root, err)
			defer root.Close()
			ok(root.RoleAdd(ctx, "app"))
			ok(root.AuthDisable(ctx))
			c.restart(t)
			expect("after other changes, auth disable and a restart", 2)
		})
	}
}

func TestRepairReadNamesCertificate(t *testing.T) {
	t.Parallel()
	certs := newTestCerts(t)
	var log syncBuffer
	c := newCluster(t, 2, overTLS(certs.issue("server", "127.0.0.1"), certs.issue("peer", "127.0.0.1")), func(cfg *Config) {
		cfg.Logger = NewLogger(&log, slog.LevelWarn)
	})
	certs.issue("n2", "127.0.0.1")
	config := certs.config("n2")
	request, err := http.NewRequestWithContext(within(t, poll.Limit), http.MethodPost, c.configs[0].ListenPeerURLs+"/members/entries", strings.NewReader(`{"first":1,"last":2}`))
	succeeds(t)(request, err)
	request.Header.Set("X-Etcd-Cluster-ID", settings.Hex(c.members[0].settings.Cluster))
	response, err := (&http.Transport{TLSClientConfig: config}).RoundTrip(request)
	succeeds(t)(response, err)
	response.Body.Close()
	awaitLog(t, &log, "served a repair read", `"remote-addr":"127.0.0.1:`,
		fmt.Sprintf(`"certificate":"n2, serial %x","first-index":1,"entries":2`, config.Certificates[0].Leaf.SerialNumber))
}

func TestSingleMemberServesNoRepairRead(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	entries, err := c.members[0].peerClient().Entries(within(t, poll.Limit), c.configs[0].ListenPeerURLs, wal.Wanted{First: 1, Last: 2})
	if err == nil || !strings.Contains(err.Error(), "no peers") {
		t.Errorf("%d entries, error %v", len(entries), err)
	}
}

func TestDebugPagesHidePasswords(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	os.Args = []string{os.Args[0], "--discovery-password", "hunter2"}
	c := newCluster(t, 1, func(cfg *Config) { cfg.EnablePprof = true })
	for _, path := range []string{"/debug/vars", "/debug/pprof/cmdline"} {
		if page, err := get(nil, c.configs[0].ListenClientURLs+path); !strings.Contains(page, "--discovery-password") || strings.Contains(page, "hunter2") {
			t.Errorf("%s: %.200q, %v", path, page, err)
		}
	}
}

func TestDebugVarsHideArgumentsByDefault(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	os.Args = []string{"application", "--database=postgres://app:hunter2@db"}
	c := newCluster(t, 1)
	if page, err := get(nil, c.configs[0].ListenClientURLs+"/debug/vars"); !strings.Contains(page, "application") || strings.Contains(page, "hunter2") {
		t.Errorf("%.200q, %v", page, err)
	}
}
