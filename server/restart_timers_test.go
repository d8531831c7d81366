package server

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/internal/token"
	"github.com/holdfast-db/holdfast/server/internal/upkeep"
)

// These tests check rows of docs/reference/time.md. The other rows of its first table have these tests:
//
//   - leases: member/replica/restart_timers_test.go:TestLeaseTimeAfterRestart
//   - simple tokens: server/internal/token/restart_test.go:TestRestartsMatchUninterruptedKeeper
//   - certificates: server/internal/certwatch/watcher_test.go:TestExpiry
//   - compaction: server/internal/upkeep/compactor_test.go:TestCompactionIsNeverEarly
//   - scrubbing: member/replica/restart_timers_test.go:TestScrubFollowsEachStart
//   - campaigns: member/replica/first_election_test.go:TestFirstWait
//   - a delayed rejoin: server/wrong_state_test.go:TestMemberWithBadMemoryStaysOut

// newTokenCluster returns one member with authentication, and a learner that has been added but never started.
func newTokenCluster(t *testing.T, edit func(*Config)) *cluster {
	c := newCluster(t, 1, edit, func(cfg *Config) { cfg.BcryptCost = 4 })
	ctx, cli, ok := within(t, poll.Limit), c.client(0), succeeds(t)
	learner := c.prepareMember()
	c.members[learner] = c.members[0] // lets the cleanup run before the learner has started
	ok(cli.MemberAddAsLearner(ctx, []string{c.configs[learner].InitialAdvertisePeerURLs}))
	ok(cli.UserAdd(ctx, "root", "secret"))
	ok(cli.UserGrantRole(ctx, "root", "root"))
	ok(cli.AuthEnable(ctx))
	return c
}

func (c *cluster) rootToken() string {
	c.t.Helper()
	login, err := c.client(0).Authenticate(within(c.t, poll.Limit), "root", "secret")
	if err != nil {
		c.t.Fatal(err)
	}
	return login.Token
}

// wantToken checks the result of a read with a token at member i.
func (c *cluster) wantToken(i int, text string, want error) {
	c.t.Helper()
	ctx := metadata.AppendToOutgoingContext(within(c.t, poll.Limit), rpctypes.TokenFieldNameGRPC, text)
	_, err := pb.NewKVClient(c.client(i).ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
	if !errors.Is(err, want) {
		c.t.Errorf("a read at member %d: got %v, want %v", i, err, want)
	}
}

func (c *cluster) tokenRecord(i int) (r token.Record) {
	c.t.Helper()
	if _, err := recovery.LoadNote(disk.OS{}, filepath.Join(c.configs[i].DataDir, "member", "tokens.json"), &r); err != nil {
		c.t.Fatal(err)
	}
	return r
}

func TestExpiredTokenStaysExpired(t *testing.T) {
	t.Parallel()
	c := newTokenCluster(t, func(cfg *Config) { cfg.AuthTokenTTL = 1 })
	text := c.rootToken()
	_, digits, _ := strings.Cut(text, "..")
	index, err := strconv.ParseUint(digits, 10, 64)
	succeeds(t)(index, err)
	c.await("a record of the expiry", func() bool {
		r := c.tokenRecord(0)
		return len(r.Tokens) == 0 && r.Applied >= index
	})
	c.configs[0].AuthTokenTTL = 3600
	c.restart(t)
	c.wantToken(0, text, rpctypes.ErrGRPCInvalidAuthToken)
	c.start(1)
	c.ready(1)
	c.wantToken(1, text, rpctypes.ErrGRPCInvalidAuthToken)
}

func TestLiveTokenSurvivesRestartAndJoin(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	succeeds(t)(nil, os.WriteFile(key, []byte("secret"), 0o600))
	for kind, options := range map[string]string{"simple": "", "jwt": ",sign-method=HS256,ttl=1h,priv-key=" + key} {
		t.Run(kind, func(t *testing.T) {
			c := newTokenCluster(t, func(cfg *Config) { cfg.AuthToken, cfg.AuthTokenTTL = kind+options, 3600 })
			before := c.rootToken()
			c.start(1)
			c.ready(1)
			c.wantToken(1, before, nil)
			c.wantToken(1, c.rootToken(), nil)
			succeeds(t)(nil, c.members[1].Stop())
			if listed := len(c.tokenRecord(1).Tokens); kind == "simple" && listed < 2 {
				t.Errorf("the stop recorded %d tokens, want both", listed)
			}
			during := c.rootToken()
			c.start(1)
			c.ready(1)
			c.wantToken(1, before, nil)
			c.wantToken(1, during, nil)
		})
	}
}

// The users are the same after the forced start, so only the lineage exposes the token.
func TestJWTEndsWithItsHistory(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	succeeds(t)(nil, os.WriteFile(key, []byte("secret"), 0o600))
	c := newTokenCluster(t, func(cfg *Config) { cfg.AuthToken = "jwt,sign-method=HS256,ttl=1h,priv-key=" + key })
	before := c.rootToken()
	c.configs[0].ForceNewCluster = true
	c.restart(t)
	c.wantToken(0, before, rpctypes.ErrGRPCInvalidAuthToken)
	c.wantToken(0, c.rootToken(), nil)
}

func TestTokenFileOfEarlierDay(t *testing.T) {
	t.Parallel()
	c := newTokenCluster(t, func(cfg *Config) { cfg.AuthTokenTTL = 3600 })
	ok := succeeds(t)
	name := filepath.Join(c.configs[0].DataDir, "member", "tokens.json")
	text := c.rootToken()
	ok(nil, c.members[0].Stop())
	var note map[string]json.RawMessage
	ok(recovery.LoadNote(disk.OS{}, name, &note))
	note["time"] = json.RawMessage(`"2001-01-01T00:00:00Z"`)
	ok(nil, recovery.SaveNote(disk.OS{}, name, note))
	c.start(0)
	c.ready(0)
	c.wantToken(0, text, rpctypes.ErrGRPCInvalidAuthToken)
}

func TestRestartsThatPreventCompactionAreLogged(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.AutoCompactionRetention = "72h"
		cfg.Logger = NewLogger(&log, slog.LevelWarn)
	})
	ok := succeeds(t)
	ok(c.client().Put(within(t, poll.Limit), "k", "v"))
	c.restart(t)
	name := filepath.Join(c.configs[0].DataDir, "member", compactionMarkFile)
	warnings := func() int { return strings.Count(log.String(), "auto compaction is overdue") }
	for day, want := range []int{0, 0, 0, 1, 2, 2} {
		ok(nil, c.members[0].Stop())
		var mark upkeep.CompactionMark
		ok(recovery.LoadNote(disk.OS{}, name, &mark))
		mark.Time = mark.Time.Add(-24 * time.Hour)
		ok(nil, recovery.SaveNote(disk.OS{}, name, mark))
		c.restart(t)
		if day == 4 {
			c.await("the second warning", func() bool { return warnings() == want })
			ok(c.client().Compact(within(t, poll.Limit), 2)) // fails if the member has compacted by itself
		}
		ok(nil, c.members[0].Stop()) // waits for the check
		if got := warnings(); got != want {
			t.Fatalf("%d warnings after %d nights, want %d", got, day+1, want)
		}
	}
}
