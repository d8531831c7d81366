package settings

import (
	"strings"
	"testing"
	"time"
)

func TestDerivedSettings(t *testing.T) {
	for _, c := range []struct {
		election int
		quota    int64
		ttl      int64
		limit    int64
	}{
		{1000, 0, 2, 2 << 30}, {1000, -1, 2, 0}, {1000, 77, 2, 77}, {2000, 0, 3, 2 << 30}, {500, 0, 1, 2 << 30}, {10_000, 0, 15, 2 << 30},
	} {
		s := &Settings{Config: Config{ElectionMS: c.election, QuotaBytes: c.quota}}
		if s.LeaseTTLMin() != c.ttl || s.Quota() != c.limit {
			t.Errorf("election %d ms, quota %d: TTL %d, limit %d", c.election, c.quota, s.LeaseTTLMin(), s.Quota())
		}
	}
	if Ticks(1) != 1 || Ticks(100) != 10 || Ticks(101) != 11 {
		t.Error("ticks")
	}
}

// A retention without a unit counts revisions, or hours.
func TestSpellingsOfOneAddress(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"http://[::0001]:1", "http://[::1]:1", true},
		{"http://[FE80::A%25eth0]:1", "http://[fe80::a%25eth0]:1", true},
		{"http://[::ffff:10.0.0.1]:1", "http://10.0.0.1:01", true},
		{"http://LOCALHOST:1", "http://localhost:1", true},
		{"http://[::02]:1,http://[::1]:1", "http://[::1]:1,http://[::2]:1", true},
		{"http://[::1]:1", "http://[::10]:1", false},
		{"http://[::1]:1", "https://[::1]:1", false},
		{"unix://A:1", "unix://a:1", false},
	} {
		if got := MayBeSame(items(c.a), items(c.b)); got != c.same {
			t.Errorf("%s and %s: %t", c.a, c.b, got)
		}
	}
	// As in etcd, IDs are derived from the spelling in --initial-cluster.
	byName, err := parseCluster("a=http://[::0001]:1")
	if err != nil || byName["a"][0] != "http://[::0001]:1" {
		t.Errorf("%v, %v", byName, err)
	}
}

func TestCompactionRetention(t *testing.T) {
	for _, tt := range []struct {
		mode, retention string
		want            Compaction
		err             string
	}{
		{"periodic", "0", Compaction{}, ""},
		{"revision", "0", Compaction{}, ""},
		{"periodic", "0s", Compaction{}, ""},
		{"periodic", "1", Compaction{Period: time.Hour}, ""},
		{"periodic", "72h", Compaction{Period: 72 * time.Hour}, ""},
		{"periodic", "10m", Compaction{Period: 10 * time.Minute}, ""},
		{"revision", "1000", Compaction{Revisions: 1000}, ""},
		{"periodic", "soon", Compaction{}, "error parsing CompactionRetention"},
		{"periodic", "1d", Compaction{}, "; write 24h"},
		{"periodic", "-1h", Compaction{}, "must not be negative"},
		{"", "1", Compaction{}, "--auto-compaction-mode"},
	} {
		s := &Settings{Config: Config{AutoCompactionMode: tt.mode, AutoCompactionRetention: tt.retention}}
		err := s.parseCompaction()
		if (err != nil) != (tt.err != "") || err != nil && !strings.Contains(err.Error(), tt.err) || s.Compaction != tt.want {
			t.Errorf("%s %s: %+v, %v, want %+v, %q", tt.mode, tt.retention, s.Compaction, err, tt.want, tt.err)
		}
	}
}

func TestBootstrapExpect(t *testing.T) {
	for _, c := range []struct {
		expect int
		state  string
		valid  bool
	}{{0, "new", true}, {3, "new", true}, {4, "new", true}, {2, "new", false}, {5, "new", false}, {-1, "new", false}, {2, "existing", true}} {
		config := DefaultConfig()
		config.InitialCluster = config.Name + "=" + DefaultPeerURLs + ",b=http://b:2380,c=http://c:2380,d=http://d:2380"
		config.BootstrapExpect, config.InitialClusterState = c.expect, c.state
		if _, err := CheckNew(config); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
		if _, err := Check(config); err != nil {
			t.Errorf("%+v, for a member with data: %v", c, err)
		}
	}
}
