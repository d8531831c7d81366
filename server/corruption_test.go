package server

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
)

// A member answers hash requests of peers like etcd, including refusals.
func TestHashKVOverHTTP(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for range 3 {
		if _, err := c.client().Put(within(t, poll.Limit), "k", "v"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.client().Compact(within(t, poll.Limit), 3); err != nil {
		t.Fatal(err)
	}
	s := c.members[0]
	for _, tt := range []struct {
		name, cluster, body string
		status              int
		want                string
	}{
		{"present", settings.Hex(s.settings.Cluster), `{"revision":4}`, 200, `"hash_revision":4`},
		{"no revision", "", `{"revision":0}`, 400, "the request names no revision"},
		{"no cluster given", "", `{"revision":4}`, 200, `"compact_revision":3`},
		{"future", "", `{"revision":5}`, 400, "etcdserver: mvcc: required revision is a future revision"},
		{"compacted", "", `{"revision":2}`, 400, "etcdserver: mvcc: required revision has been compacted"},
		{"another cluster", "1", `{}`, 412, "cluster ID mismatch"},
		{"no JSON", "", `revision`, 400, "error unmarshalling request"},
		{"endless", "", strings.Repeat(" ", 1<<20), 400, "error unmarshalling request"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.configs[0].ListenPeerURLs+"/members/hashkv", strings.NewReader(tt.body))
		if err != nil {
			t.Fatal(err)
		}
		if tt.cluster != "" {
			r.Header.Set("X-Etcd-Cluster-ID", tt.cluster)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != tt.status || !strings.Contains(string(body), tt.want) {
			t.Errorf("%s: %d %s, %v", tt.name, resp.StatusCode, body, err)
		}
	}
}

// In a healthy cluster the corruption checks compare all members and raise no alarm.
func TestCorruptionChecksOfHealthyCluster(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.CorruptCheckTime, cfg.CompactHashCheckTime = 100*time.Millisecond, 100*time.Millisecond
		cfg.FeatureGates = "CompactHashCheck=true"
		cfg.Logger = slog.New(slog.NewJSONHandler(&log, nil))
	})
	cli := c.client()
	for i := range 20 {
		got, err := cli.Put(within(t, poll.Limit), "k", fmt.Sprint(i))
		if err != nil {
			t.Fatal(err)
		}
		if i%5 == 0 {
			if _, err := cli.Compact(within(t, poll.Limit), got.Header.Revision); err != nil {
				t.Fatal(err)
			}
		}
	}
	awaitLog(t, &log, `"finished peer corruption check","number-of-peers-checked":2`, "successfully checked hash on whole cluster")
	if alarms, err := cli.AlarmList(within(t, poll.Limit)); err != nil || len(alarms.Alarms) > 0 {
		t.Errorf("%v, %v", alarms, err)
	}
}

func containsAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(text, p) })
}
