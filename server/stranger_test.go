package server

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/peerhttp"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
	"github.com/holdfast-db/holdfast/transport/tcp"
	"github.com/holdfast-db/holdfast/wal"
)

// stranger uses the members' own clients, and knows only what a peer port publishes.
type stranger struct {
	tcp.Handler // nil: a refused stranger gets no frame and no snapshot
	id          raft.NodeID
	stored      *peering.StoredKeys // nil: the stranger's Hello has no key
	certs       TLS                 // a certificate that the port accepts
	outcomes    chan error
}

func (s *stranger) OnFrame(raft.NodeID, raft.Incarnation, transport.Frame) error { return nil }
func (s *stranger) OnPeerClosed(raft.NodeID)                                     {}
func (s *stranger) OnConnected(raft.NodeID, transport.Hello)                     { s.OnUnreachable(0, nil) }

func (s *stranger) OnUnreachable(_ raft.NodeID, err error) {
	select {
	case s.outcomes <- err:
	default:
	}
}

func (s *stranger) dialTLS(host string) (*tls.Config, error) {
	pair, certErr := tls.LoadX509KeyPair(s.certs.CertFile, s.certs.KeyFile)
	ca, caErr := os.ReadFile(s.certs.TrustedCAFile)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), ServerName: host}
	config.RootCAs.AppendCertsFromPEM(ca)
	return config, errors.Join(certErr, caErr)
}

// client returns the stranger's HTTP client for the cluster at url, and that cluster's roster.
func (s *stranger) client(t *testing.T, url string) (*peerhttp.Client, recovery.Roster) {
	client := &peerhttp.Client{Settings: &settings.Settings{}, Log: slog.New(slog.DiscardHandler), DialTLS: s.dialTLS}
	client.Settings.ElectionMS = 10_000
	roster, err := client.KnownMembers(within(t, poll.Limit), url)
	if err != nil && !errors.Is(err, recovery.ErrHasData) {
		t.Fatalf("the member list must stay public: %v", err)
	}
	client.Settings.Cluster = roster.Cluster
	stored := *cmp.Or(s.stored, &peering.StoredKeys{})
	stored.Introduction = peering.Introduction{Self: peering.Pin{Cluster: roster.Cluster, Member: s.id}}
	client.Keys = newKeys(stored)
	return client, roster
}

func newKeys(stored peering.StoredKeys, others ...string) *peering.Keyring {
	return peering.NewKeyring(peering.KeyConfig{Random: func(b []byte) { rand.Read(b) }, Mutex: new(sync.Mutex), Others: others}, stored)
}

// connect returns the outcome of a dial of the member to at url. The acceptor's Hello counts as success.
func (s *stranger) connect(t *testing.T, to uint64, url string) error {
	client, roster := s.client(t, url)
	hello := transport.Hello{Cluster: roster.Cluster, From: s.id, Incarnation: 1, Nonce: 1, ReadsConfirmations: true, ElectionMicros: 1e6, History: roster.History.Encode()}
	hello.Format = replica.FormatMax
	for _, bound := range roster.History.Bound {
		if bound.Member == s.id {
			hello.Incarnation = bound.Incarnation
		}
	}
	s.outcomes = make(chan error, 1)
	config := tcp.Config{Self: func() transport.Hello { return hello }, Handler: s, DialTLS: s.dialTLS}
	config.Vet = func(transport.Hello) *transport.Refusal { s.OnUnreachable(0, nil); return &transport.Refusal{} }
	if s.stored != nil {
		config.Keys = client.Keys
	}
	network, err := tcp.New(config)
	noError(t, err)
	defer network.Close()
	noError(t, network.SetPeers([]tcp.Peer{{ID: raft.NodeID(to), URLs: []string{url}}}))
	return <-s.outcomes
}

// reads lists the kinds of data that the process at url serves to the stranger.
func (s *stranger) reads(t *testing.T, id uint64, url string) (served []string) {
	client, _ := s.client(t, url)
	ctx, members := within(t, poll.Limit), []state.Member{{ID: id, PeerURLs: []string{url}}}
	if _, err := client.Entries(ctx, url, wal.Wanted{First: 1, Last: 1000}); err == nil {
		served = append(served, "entries")
	}
	if _, err := client.Snapshot(ctx, url, wal.Wanted{First: 1, Last: 1}, nil, func(raft.EntryID) bool { return false }); !regexp.MustCompile(`status 40[13]`).MatchString(err.Error()) {
		served = append(served, "snapshot")
	}
	if client.Hashes(ctx, members, 1)[0].Err == nil {
		served = append(served, "hash")
	}
	if len(client.States(ctx, members)) > 0 {
		served = append(served, "states")
	}
	return served
}

// gains lists the kinds of access that member i gives to the stranger.
func (c *cluster) gains(t *testing.T, s *stranger, i int) []string {
	id, url := c.members[i].MemberID(), c.configs[i].ListenPeerURLs
	s.certs = c.configs[i].PeerTLS
	gained := s.reads(t, id, url)
	if s.connect(t, id, url) == nil {
		gained = append(gained, "connection")
	}
	return gained
}

// awaitClosed waits until the members give a stranger nothing, with or without a key, and under any ID.
func (c *cluster) awaitClosed(t *testing.T, members ...int) {
	t.Helper()
	for _, i := range members {
		ids := []raft.NodeID{0xbad}
		if peer := (i + 1) % len(c.members); peer != i {
			ids = append(ids, raft.NodeID(c.members[peer].MemberID()))
		}
		for _, id := range ids {
			for _, stored := range []*peering.StoredKeys{nil, {}} {
				poll.Within(t, poll.Limit, func() error {
					if gained := c.gains(t, &stranger{id: id, stored: stored}, i); len(gained) > 0 {
						return fmt.Errorf("member %d gives %v to a stranger with the ID %v", i, gained, id)
					}
					return nil
				})
			}
		}
	}
}

// enableAuth returns a client of the first member that has logged in as root.
func (c *cluster) enableAuth(t *testing.T) *clientv3.Client {
	cli, ctx, ok := c.client(0), within(t, poll.Limit), succeeds(t)
	ok(cli.UserAdd(ctx, "root", "r"))
	ok(cli.UserGrantRole(ctx, "root", "root"))
	ok(cli.AuthEnable(ctx))
	root, err := clientv3.New(clientv3.Config{Endpoints: cli.Endpoints(), Username: "root", Password: "r", Logger: zap.NewNop()})
	ok(root, err)
	t.Cleanup(func() { root.Close() })
	return root
}

func (c *cluster) keyFile(i int) string {
	return filepath.Join(c.configs[i].DataDir, "member/peer-keys.json")
}

func cheapLogins(cfg *Config) { cfg.BcryptCost, cfg.StrictReconfigCheck = 4, false }

// withAndWithoutTLS runs a test in parallel with plain peer ports, and with peer ports that verify certificates.
func withAndWithoutTLS(t *testing.T, test func(t *testing.T, peers func(*Config))) {
	t.Parallel()
	certs := newTestCerts(t).issue("peer", "127.0.0.1")
	for name, peers := range map[string]func(*Config){
		"plain": func(*Config) {},
		"TLS": func(cfg *Config) {
			cfg.PeerTLS, cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = certs, https(cfg.ListenPeerURLs), https(cfg.InitialAdvertisePeerURLs)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, peers)
		})
	}
}

func TestStrangerGetsNothingFromOneMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, cheapLogins)
	if gained := c.gains(t, &stranger{id: 0xbad}, 0); fmt.Sprint(gained) != "[hash states]" {
		t.Errorf("without authentication, a stranger gains %v", gained)
	}
	c.enableAuth(t)
	if gained := c.gains(t, &stranger{id: 0xbad}, 0); len(gained) > 0 {
		t.Errorf("right after auth enable, a stranger gains %v", gained)
	}
	c.restart(t)
	c.awaitClosed(t, 0)
}

func TestStrangerGetsNothingFromThreeMembers(t *testing.T) {
	withAndWithoutTLS(t, testStrangerGetsNothingFromThreeMembers)
}

func testStrangerGetsNothingFromThreeMembers(t *testing.T, peers func(*Config)) {
	c := newCluster(t, 3, cheapLogins, peers)
	if gained := c.gains(t, &stranger{id: 0xbad}, 0); len(gained) != 5 {
		t.Fatalf("without authentication, the stranger gains only %v", gained)
	}
	root, ctx := c.enableAuth(t), within(t, poll.Limit)
	c.awaitClosed(t, 0, 1, 2)

	c.halt(2)
	third := &stranger{id: raft.NodeID(c.members[2].MemberID()), stored: &peering.StoredKeys{}}
	_, err := recovery.LoadNote(disk.OS{}, c.keyFile(2), third.stored)
	noError(t, err)
	if gained := c.gains(t, third, 0); len(gained) != 5 {
		t.Fatalf("a member's key gains only %v", gained)
	}
	succeeds(t)(root.MemberRemove(ctx, uint64(third.id)))
	if gained := c.gains(t, third, 0); len(gained) > 0 {
		t.Errorf("a removed member gains %v", gained)
	}
	var refusal *transport.Refusal
	if err := third.connect(t, c.members[0].MemberID(), c.configs[0].ListenPeerURLs); !errors.As(err, &refusal) || refusal.Code != transport.RefusedRemoved {
		t.Errorf("a removed member learns: %v", err)
	}

	succeeds(t)(root.AuthDisable(ctx))
	if gained := c.gains(t, &stranger{id: 0xbad}, 0); len(gained) != 5 {
		t.Errorf("after auth disable, the port serves only %v", gained)
	}
}

func dialNobody(context.Context, string, string) (net.Conn, error) { return nil, errBlocked }

// The third founder can dial no peer, so it must take its first key from a caller.
func TestClientCertificatesClosePeerPort(t *testing.T) {
	t.Parallel()
	certs := newTestCerts(t).issue("server", "127.0.0.1")
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.ClientTLS, cfg.ListenClientURLs, cfg.AdvertiseClientURLs = certs, https(cfg.ListenClientURLs), https(cfg.AdvertiseClientURLs)
		if cfg.Name == "n3" {
			cfg.Seams.DialPeer = dialNobody
		}
	})
	c.awaitClosed(t, 0, 1, 2)
}

// Kubeadm's clusters have this shape.
func TestCertificatesAloneNeedNoKey(t *testing.T) {
	t.Parallel()
	certs := newTestCerts(t).issue("member", "127.0.0.1")
	c := newCluster(t, 2, overTLS(certs, certs))
	if gained := c.gains(t, &stranger{id: 0xbad}, 0); len(gained) != 5 {
		t.Errorf("a certificate of the peer port gains only %v", gained)
	}
}

func TestRestoredMembersStartClosed(t *testing.T) {
	withAndWithoutTLS(t, testRestoredMembersStartClosed)
}

func testRestoredMembersStartClosed(t *testing.T, peers func(*Config)) {
	c := newCluster(t, 3, cheapLogins, peers)
	backup := fileWith(t, downloadSnapshot(t, c.enableAuth(t)))
	c.stop()
	for i := range c.configs {
		c.configs[i].DataDir = t.TempDir()
		succeeds(t)(offline.Restore(c.configs[i], backup, offline.ImportOptions{}))
	}
	c.start(0)
	c.awaitClosed(t, 0)
	c.start(1)
	c.ready(0)
	c.ready(1)
	c.awaitClosed(t, 0, 1)
	c.startAgain(2)
	c.awaitClosed(t, 2)
}

func TestLostKeysHeal(t *testing.T) { withAndWithoutTLS(t, testLostKeysHeal) }

func testLostKeysHeal(t *testing.T, peers func(*Config)) {
	c := newCluster(t, 3, cheapLogins, peers)
	c.enableAuth(t)
	c.awaitClosed(t, 0, 1, 2)
	for _, harm := range []func() error{
		func() error { return os.Remove(c.keyFile(1)) },
		func() error { return os.WriteFile(c.keyFile(1), []byte(`{"se`), 0o600) },
		func() error { return os.RemoveAll(c.configs[1].DataDir) },
	} {
		c.halt(1)
		noError(t, harm())
		c.startAgain(1)
		c.awaitClosed(t, 1)
	}
}

// No member can start, so each proves its key to a waiting peer. The first member has also lost its keys.
func TestClosedMembersMendEachOther(t *testing.T) {
	withAndWithoutTLS(t, testClosedMembersMendEachOther)
}

func testClosedMembersMendEachOther(t *testing.T, peers func(*Config)) {
	c := newCluster(t, 3, cheapLogins, peers)
	root := c.enableAuth(t)
	for range 60 {
		succeeds(t)(root.Put(within(t, poll.Limit), "k", strings.Repeat("v", 500)))
	}
	c.awaitClosed(t, 0, 1, 2)
	for i := range c.members {
		c.halt(i)
	}
	for i, cfg := range c.configs {
		overwrite(t, filepath.Join(cfg.DataDir, "member/wal/0000000000000001.wal"), int64(20+15*i)*4096, make([]byte, 3*4096))
	}
	noError(t, os.Remove(c.keyFile(0)))
	var all sync.WaitGroup
	waiting, url := c.members[2].MemberID(), c.configs[2].ListenPeerURLs
	all.Go(func() { c.startAgain(2) })
	c.await("a waiting member", func() bool {
		_, err := c.members[0].peerClient().KnownMembers(within(t, poll.Limit), url)
		return errors.Is(err, recovery.ErrHasData)
	})
	if served := (&stranger{id: 0xbad, stored: &peering.StoredKeys{}, certs: c.configs[2].PeerTLS}).reads(t, waiting, url); len(served) > 0 {
		t.Errorf("a waiting member serves %v to a stranger", served)
	}
	all.Go(func() { c.startAgain(0) })
	all.Go(func() { c.startAgain(1) })
	all.Wait()
	c.awaitClosed(t, 0, 1, 2)
}

func TestMemberThatCannotBeDialedLogsAStepThatWorks(t *testing.T) {
	t.Parallel()
	var blocked atomic.Value
	c := newCluster(t, 1, cheapLogins, func(cfg *Config) {
		cfg.Seams.DialPeer = func(ctx context.Context, network, address string) (net.Conn, error) {
			if "http://"+address == blocked.Load() {
				return nil, errBlocked
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	root, added := c.enableAuth(t), c.prepareMember()
	blocked.Store(c.configs[added].ListenPeerURLs)
	var log syncBuffer
	c.configs[added].Logger = NewLogger(&log, slog.LevelInfo)
	succeeds(t)(root.MemberAdd(within(t, poll.Limit), []string{c.configs[added].ListenPeerURLs}))
	c.start(added)
	awaitLog(t, &log, "--peer-admit")
	c.configs[0].PeerAdmit = regexp.MustCompile(`"peer key","public-key":"(\w+)"`).FindStringSubmatch(log.String())[1]
	c.restart(t)
	c.ready(added)
	c.awaitClosed(t, 0, added)
	c.configs[0].PeerAdmit = "" // the key is pinned
	c.restart(t)
}

func TestMemberThatCannotDial(t *testing.T) { withAndWithoutTLS(t, testMemberThatCannotDial) }

func testMemberThatCannotDial(t *testing.T, peers func(*Config)) {
	var log syncBuffer
	c := newCluster(t, 3, cheapLogins, peers, func(cfg *Config) {
		if cfg.Name == "n3" {
			cfg.Logger = NewLogger(&log, slog.LevelInfo)
			cfg.Seams.DialPeer = dialNobody
		}
	})
	c.enableAuth(t)
	c.awaitClosed(t, 0, 1, 2)
	c.halt(2)
	c.startAgain(2)

	// With data but without keys, the member can't tell a peer from a stranger.
	c.stop()
	noError(t, os.Remove(c.keyFile(2)))
	c.start(2)
	c.awaitClosed(t, 2)
	c.start(0)
	c.start(1)
	awaitLog(t, &log, "--peer-admit")
	var peer peering.StoredKeys
	_, err := recovery.LoadNote(disk.OS{}, c.keyFile(0), &peer)
	noError(t, err)
	c.halt(2)
	c.configs[2].PeerAdmit = peer.Self.Key
	c.startAgain(2)
	c.awaitClosed(t, 2)
}

// A caller can advertise any URL, so its response introduces no key, even at a URL of the settings.
func TestStartingMemberLearnsKeysOnlyByDialing(t *testing.T) {
	t.Parallel()
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Holdfast-Keys", `{"self":{"cluster":7,"member":777,"key":"abcd"},"closed":true}`)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer peer.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	defer listener.Close()
	callers := &peerhttp.Callers{Keys: newKeys(peering.StoredKeys{}, peer.URL)}
	go callers.Accept(listener, func(conn net.Conn) { conn.Close() })
	client := &peerhttp.Client{Settings: &settings.Settings{}, Keys: callers.Keys, Indirect: callers.Dial}
	client.Settings.ElectionMS = 10_000
	ctx := within(t, poll.Limit)
	go func() { // the caller redials, and responds as the peer would
		hello := transport.AppendHello(nil, transport.Hello{From: 777, Duplex: true, URLs: peer.URL})
		for {
			conn, err := net.Dial("tcp", listener.Addr().String())
			if err != nil {
				return
			}
			conn.Write(transport.AppendFrame(nil, transport.KindHello, hello))
			if r, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
				response := httptest.NewRecorder()
				peer.Config.Handler.ServeHTTP(response, r)
				response.Result().Write(conn)
			}
			conn.Close()
		}
	}()
	poll.Within(t, poll.Limit, func() error {
		if len(callers.Hellos()) == 0 {
			return errors.New("no caller")
		}
		return nil
	})
	for _, dials := range []bool{false, true} {
		callers.Failed(peer.URL) // switches between the caller's connection and a dial
		if _, err := client.KnownMembers(ctx, peer.URL); !errors.Is(err, recovery.ErrNoQuorum) || client.Keys.Closed() != dials {
			t.Errorf("dials %t: error %v, adopted the introduction: %t", dials, err, client.Keys.Closed())
		}
	}
}

// Only the second member can dial, or be dialed by, the others, which therefore know each other by its endorsements.
func TestClosedPortsWithRelay(t *testing.T) {
	t.Parallel()
	var hub atomic.Value
	c := newCluster(t, 3, cheapLogins, func(cfg *Config) {
		if cfg.Name == "n2" {
			hub.Store(cfg.ListenPeerURLs)
			return
		}
		cfg.Seams.DialPeer = func(ctx context.Context, network, address string) (net.Conn, error) {
			if "http://"+address != hub.Load() {
				return nil, errBlocked
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	c.enableAuth(t)
	c.awaitClosed(t, 0, 1, 2)
	c.halt(2)
	noError(t, os.Remove(c.keyFile(2)))
	c.startAgain(2)
	c.awaitClosed(t, 2)
	c.awaitPath(0, 2, transport.PathRelayed)
	c.await("a hash over the relay", func() bool {
		s := c.members[2]
		return len(s.memberClient().States(within(t, poll.Limit), s.member.Members())) == 2
	})
}
