package server

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Slow requests are logged without the values in them.
func TestSlowRequestsAreLogged(t *testing.T) {
	var log syncBuffer
	c := newCluster(t, 1, func(cfg *Config) { cfg.Logger, cfg.WarningUnary = NewLogger(&log, slog.LevelInfo), time.Nanosecond })
	cli := c.client()
	if _, err := cli.Put(within(t, poll.Limit), "key1", "secret"); err != nil {
		t.Fatal(err)
	}
	if _, err := pb.NewKVClient(cli.ActiveConnection()).Txn(within(t, poll.Limit), &pb.TxnRequest{
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("key2"), Value: []byte("secret")}}}},
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := cli.Get(within(t, poll.Limit), "key1"); err != nil {
		t.Fatal(err)
	}
	stats := 0
	for _, line := range log.lines() {
		if strings.Contains(line, `"msg":"request stats"`) {
			stats++
			if !strings.Contains(line, `"level":"warn"`) || !strings.Contains(line, "key") || !strings.Contains(line, `"remote":"127.0.0.1:`) {
				t.Errorf("line %s", line)
			}
		}
		if strings.Contains(line, "secret") {
			t.Errorf("a value in the log: %s", line)
		}
	}
	if stats != 3 {
		t.Errorf("%d lines about 3 slow requests", stats)
	}
}

// A member on which all requests are slow doesn't log each of them, and says so.
func TestFewSlowRequestsAreLogged(t *testing.T) {
	var log syncBuffer
	c := newCluster(t, 1, func(cfg *Config) { cfg.Logger, cfg.WarningUnary = NewLogger(&log, slog.LevelInfo), time.Nanosecond })
	cli := c.client()
	const leftOut = `"msg":"some slow requests were not logged because of rate limiting","left out":`
	began, requests := time.Now(), 0
	for ; time.Since(began) < 1500*time.Millisecond || !strings.Contains(log.String(), leftOut); requests++ {
		if time.Since(began) > poll.Limit {
			t.Fatal("nothing says how many were left out")
		}
		if _, err := cli.Get(within(t, poll.Limit), "key"); err != nil {
			t.Fatal(err)
		}
		if _, err := cli.Get(within(t, poll.Limit), "key", clientv3.WithPrefix()); err != nil { // has a handler
			t.Fatal(err)
		}
	}
	seconds := int(time.Since(began)/time.Second) + 1
	all := strings.Join(log.lines(), "\n")
	if n := strings.Count(all, `"msg":"request stats"`); n < 10 || n > 10*seconds {
		t.Errorf("%d lines about %d slow requests in %d seconds", n, 2*requests, seconds)
	}
}

// An apply that takes longer than --warning-apply-duration is logged.
func TestSlowApplyIsLogged(t *testing.T) {
	var log syncBuffer
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.WarningApply, cfg.Logger = time.Nanosecond, slog.New(slog.NewJSONHandler(&log, nil))
	})
	if _, err := c.client().Put(within(t, poll.Limit), "a", "1"); err != nil {
		t.Fatal(err)
	}
	awaitLog(t, &log, `"msg":"apply request took too long","took":`)
}

// Every line of a start and a stop has the fields of etcd's log lines, none is
// an error, and each member logs once that it is ready.
func TestLogLines(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	c := newCluster(t, 3, func(cfg *Config) { cfg.Logger = NewLogger(&log, slog.LevelDebug) })
	if _, err := c.client().Put(within(t, poll.Limit), "a", "b"); err != nil {
		t.Fatal(err)
	}
	c.stop()
	ready := 0
	for _, line := range log.lines() {
		var fields map[string]any
		if err := json.Unmarshal([]byte(line), &fields); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		for _, name := range []string{"level", "ts", "caller", "msg"} {
			if s, _ := fields[name].(string); s == "" {
				t.Errorf("no %s: %s", name, line)
			}
		}
		if _, err := time.Parse("2006-01-02T15:04:05.999999Z0700", fields["ts"].(string)); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		if fields["level"] == "error" {
			t.Errorf("at level error: %s", line)
		}
		if strings.Contains(line, "ready to serve client requests") {
			ready++
		}
	}
	if ready != 3 {
		t.Errorf("%d members logged that they are ready", ready)
	}
}

// A container that replaces another one has a new address. Without --initial-cluster nobody has said what the member's
// id is, so the one in its data is no surprise.
func TestNewAddressIsNoWarning(t *testing.T) {
	var log syncBuffer
	c := newCluster(t, 1)
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	address := freeURL(t)
	cfg := &c.configs[0]
	cfg.InitialCluster, cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = "", address, address
	cfg.Logger = NewLogger(&log, slog.LevelWarn)
	c.start(0)
	c.ready(0)
	for _, line := range log.lines() {
		if strings.Contains(line, "ids") {
			t.Errorf("logged %s", line)
		}
	}
}
