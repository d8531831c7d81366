package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

func (c *cluster) awaitPath(from, to int, want transport.Path) {
	c.t.Helper()
	c.await(fmt.Sprintf("%v path from member %d to member %d", want, from, to), func() bool {
		return slices.ContainsFunc(c.members[from].member.Links(), func(l tcp.PeerStats) bool {
			return l.ID == raft.NodeID(c.members[to].MemberID()) && l.Path == want
		})
	})
}

var errBlocked = errors.New("blocked by the test")

// Each certificate names its member's own IP address, and only member 2 can dial the others. The relay's
// source address matches neither end's certificate.
func TestRelayWithMutualTLS(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs the addresses 127.0.0.2 to 127.0.0.4")
	}
	t.Parallel()
	ca, err := testca.New()
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 3, func(cfg *Config) {
		host, dir := fmt.Sprintf("127.0.0.%d", 1+cfg.Name[1]-'0'), t.TempDir()
		if err := ca.Write(dir, host, true); err != nil {
			t.Fatal(err)
		}
		cfg.ListenPeerURLs = strings.Replace(cfg.ListenPeerURLs, "http://127.0.0.1", "https://"+host, 1)
		cfg.InitialAdvertisePeerURLs = cfg.ListenPeerURLs
		cfg.PeerTLS = TLS{
			CertFile: filepath.Join(dir, testca.PeerCert), KeyFile: filepath.Join(dir, testca.PeerKey), TrustedCAFile: filepath.Join(dir, testca.TrustedCAs),
		}
		cfg.ClientTLS = cfg.PeerTLS // a detour then needs a verified certificate
		cfg.ListenClientURLs += "," + https(freeURL(t))
		cfg.Seams.DialPeer = func(ctx context.Context, network, address string) (net.Conn, error) {
			if host != "127.0.0.3" && !strings.HasPrefix(address, "127.0.0.3:") {
				return nil, errBlocked
			}
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}).DialContext(ctx, network, address)
		}
	})
	c.awaitPath(0, 2, transport.PathRelayed)
	c.awaitPath(2, 0, transport.PathRelayed)
	c.put("through one end", 0)
	c.put("through the other end", 2)
	if _, err := c.members[0].memberClient().Members(t.Context(), c.configs[2].InitialAdvertisePeerURLs); err != nil {
		t.Errorf("HTTP through the relay: %v", err)
	}
	if err := putOver(within(t, poll.Limit), c.openDetour(0, 2)); err != nil {
		t.Errorf("a detour through the relay: %v", err)
	}
}

// A new member's name may resolve only once the member is ready.
func TestJoinWithoutBeingDialed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *Config) { cfg.StrictReconfigCheck = false })
	c.put("before")
	i := c.prepareMember()
	if _, err := c.client(0).MemberAdd(t.Context(), []string{c.configs[i].InitialAdvertisePeerURLs}); err != nil {
		t.Fatal(err)
	}
	c.configs[i].ListenPeerURLs = freeURL(t)
	c.start(i)
	c.ready(i)
	c.awaitPath(0, i, transport.PathInbound)
	c.await("promotion", func() bool { return c.voters(0) == 3 })
}

func TestRepairWithoutDialing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	for i := range 30 {
		c.put(fmt.Sprint(i))
	}
	c.halt(2)
	overwrite(t, filepath.Join(c.configs[2].DataDir, "member/wal/0000000000000001.wal"), 20*4096, make([]byte, 3*4096))
	c.configs[2].Seams.DialPeer = func(context.Context, string, string) (net.Conn, error) { return nil, errBlocked }
	c.start(2)
	c.ready(2)
	if started := c.members[2].started; started.DamagedEntries == 0 || started.Rejoined {
		t.Errorf("%d damaged entries; rejoined: %v", started.DamagedEntries, started.Rejoined)
	}
}

// A member moves while another member is down, and follows the advice that it reports.
func TestVouchForMove(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	c.halt(1)
	c.halt(2)
	url := freeURL(t)
	c.configs[2].ListenPeerURLs, c.configs[2].InitialAdvertisePeerURLs = url, url
	c.start(2)
	c.await("advice", func() bool {
		return slices.ContainsFunc(c.members[2].member.Report().Conditions, func(found reason.Condition) bool {
			return found.Code == reason.Refused && strings.Contains(found.Text, "--vouch-peer-url="+url)
		})
	})
	c.halt(2)
	c.configs[2].VouchPeerURL = freeURL(t)
	if err := c.configs[2].Check(); err == nil || !strings.Contains(err.Error(), "is not in --initial-advertise-peer-urls") {
		t.Errorf("vouching for another URL: %v", err)
	}
	c.configs[2].VouchPeerURL = url
	c.start(2)
	c.ready(2)
	c.update(2, url, 2)
	c.awaitPath(0, 2, transport.PathDirect)
}

// The polling member is in a cluster of its own, so that the test's requests are its only requests.
func TestPollsShareOneHandshake(t *testing.T) {
	t.Parallel()
	certificate := newTestCerts(t).issue("member", "127.0.0.1", "localhost")
	secure := overTLS(certificate, certificate)
	c := newCluster(t, 1, secure, func(cfg *Config) { cfg.Seams.HandshakeTimeout = time.Hour })
	peer := state.Member{ID: c.members[0].MemberID(), PeerURLs: []string{c.configs[0].InitialAdvertisePeerURLs}}
	var handshakes atomic.Int64
	client := newCluster(t, 1, secure).members[0].memberClient()
	dialTLS := client.DialTLS
	client.Settings = c.members[0].settings
	client.DialTLS = func(host string) (*tls.Config, error) { handshakes.Add(1); return dialTLS(host) }
	pollTenTimes := func(when string, want int64) {
		for range 10 {
			if _, err := client.Capacity(t.Context(), peer); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
		}
		if got := handshakes.Load(); got != want {
			t.Errorf("%s: %d handshakes in all, want %d", when, got, want)
		}
	}
	pollTenTimes("at first", 1)
	if _, err := client.Members(t.Context(), peer.PeerURLs[0]); err != nil {
		t.Fatal(err)
	}
	pollTenTimes("after another kind of request", 2)
	c.restart(t)
	pollTenTimes("after the peer's restart", 3)
}

// All members lose power after their URLs were updated, start at the new URLs, and follow the advice that they report.
func TestVouchAfterAllMoved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	urls := []string{freeURL(t), freeURL(t), freeURL(t)}
	for i, url := range urls {
		c.update(i, url)
		c.put("updated")
	}
	for i, url := range urls {
		record := filepath.Join(c.configs[i].DataDir, "member", "home.json")
		running, err := os.ReadFile(record)
		noError(t, err)
		c.halt(i)
		noError(t, os.WriteFile(record, running, 0o600)) // only a clean stop passes the home on
		c.configs[i].ListenPeerURLs, c.configs[i].InitialAdvertisePeerURLs = url, url
	}
	for i := range urls {
		c.start(i)
	}
	for i, url := range urls {
		advice := "vouch for all but one of the unconfirmed members, each with its own URL: restart this member with --vouch-peer-url=" + url
		c.await(advice, func() bool {
			return slices.ContainsFunc(c.members[i].member.Report().Conditions, func(found reason.Condition) bool { return strings.Contains(found.Text, advice) })
		})
	}
	for i, url := range urls[:2] {
		c.halt(i)
		c.configs[i].VouchPeerURL = url
		c.start(i)
	}
	for i := range urls {
		c.ready(i)
	}
	c.put("moved")
}

// A member starts at its updated URL while another member is down. Its record of the last URL predates the clean
// stop, as in a copy of a running member, so the original could be running together with the missing member.
func TestVouchAtUpdatedURL(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	c.halt(1)
	c.put("without one member", 0, 2)
	url, record := freeURL(t), filepath.Join(c.configs[2].DataDir, "member", "home.json")
	c.update(2, url, 2)
	running, err := os.ReadFile(record)
	noError(t, err)
	c.halt(2)
	noError(t, os.WriteFile(record, running, 0o600))
	c.configs[2].ListenPeerURLs = url // the advertised URL is unchanged, as on a cloned machine
	c.start(2)
	c.await("advice", func() bool {
		return slices.ContainsFunc(c.members[2].member.Report().Conditions, func(found reason.Condition) bool {
			return found.Code == reason.Refused && strings.Contains(found.Text, "another peer URL") && strings.Contains(found.Text, "--vouch-peer-url=")
		})
	})
	c.configs[2].InitialAdvertisePeerURLs = url
	for _, vouch := range []string{url, ""} {
		c.halt(2)
		c.configs[2].VouchPeerURL = vouch
		c.start(2)
		c.ready(2)
	}
}

// Every member gains a URL, which its peers dial first, and all members restart together.
func TestRestartWithAddedURLs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	for i := range c.configs {
		// A leading zero in the port gives the same listener a new URL, which sorts first.
		old := c.configs[i].InitialAdvertisePeerURLs
		urls := []string{strings.Replace(old, "127.0.0.1:", "127.0.0.1:0", 1), old}
		_, err := c.client().MemberUpdate(within(t, poll.Limit), c.members[i].MemberID(), urls)
		noError(t, err)
	}
	for i := range c.configs {
		c.put("updated", i)
	}
	for _, step := range []func(int){func(i int) { c.halt(i) }, func(i int) { c.start(i) }, func(i int) { c.ready(i) }} {
		for i := range c.configs {
			step(i)
		}
	}
	c.put("after")
}
