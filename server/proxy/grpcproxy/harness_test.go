package grpcproxy

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/goleak"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startProxy starts a proxy for a member.
func startProxy(t *testing.T, member string, change ...func(*Config)) *Proxy {
	t.Helper()
	c := DefaultConfig()
	c.Endpoints, c.ListenAddr, c.AdvertiseURL = []string{member}, "127.0.0.1:0", ""
	for _, f := range change {
		f(&c)
	}
	p, err := Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)
	return p
}

func connect(t *testing.T, address string, change ...func(*clientv3.Config)) *clientv3.Client {
	t.Helper()
	config := clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop(), DialTimeout: poll.Limit}
	for _, f := range change {
		f(&config)
	}
	c, err := clientv3.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// startBehindProxy starts a member and a proxy, and connects a client to each.
func startBehindProxy(t *testing.T, change ...func(*Config)) (p *Proxy, through, direct *clientv3.Client) {
	t.Helper()
	member := servertest.Start(t, 1).Addr(0)
	p = startProxy(t, member, change...)
	return p, connect(t, p.Addr()), connect(t, member)
}

// testContext ends after two minutes, so that a test that hangs fails.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func must[V any](v V, err error) func(testing.TB) V {
	return func(t testing.TB) V {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// value returns a metric of the proxy.
func value(t *testing.T, c prometheus.Metric) float64 {
	t.Helper()
	var m dto.Metric
	if err := c.Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetGauge().GetValue() + m.GetCounter().GetValue()
}

// scrape returns a metric without labels over HTTP.
func scrape(t *testing.T, url, name string) float64 {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	defer http.DefaultClient.CloseIdleConnections()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(body)
	if m == nil {
		t.Fatalf("%s has no %s", url, name)
	}
	v, err := strconv.ParseFloat(string(m[1]), 64)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// memberWatchers returns the number of watches on a member. The member updates that metric after it responds to a watch
// request, and before it responds to the next lease request.
func memberWatchers(t *testing.T, member string) (n int) {
	t.Helper()
	c := connect(t, member)
	defer c.Close()
	must(c.TimeToLive(testContext(t), 1))(t)
	return int(scrape(t, "http://"+member+"/metrics", "etcd_debugging_mvcc_watcher_total"))
}
