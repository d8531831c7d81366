package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server/settings"
)

// Members and clusters have the ids that etcd derives from the same URLs and token.
func TestIDsAreEtcds(t *testing.T) {
	set, err := settings.Check(DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	if settings.Hex(set.Member) != "8e9e05c52164694d" || settings.Hex(set.Cluster) != "cdf818194e3a8c32" {
		t.Errorf("a lone default member is %x of cluster %x", set.Member, set.Cluster)
	}
	a := settings.MemberID([]string{"http://b:1", "http://a:1"}, "t")
	if b := settings.MemberID([]string{"http://a:1", "http://b:1"}, "t"); a != b {
		t.Errorf("the order of URLs changes the id: %x, %x", a, b)
	}
	if b := settings.MemberID([]string{"http://a:1", "http://b:1"}, "u"); a == b {
		t.Error("the token does not change the id")
	}
	if settings.ClusterID([]uint64{1, 2}) != settings.ClusterID([]uint64{2, 1}) {
		t.Error("the order of members changes the cluster's id")
	}
}

// All members with the same --initial-cluster derive the same cluster id and
// configuration.
func TestMembersDeriveSameCluster(t *testing.T) {
	var seen []string
	for i, list := range []string{
		"a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380,c=http://10.0.1.3:2380",
		"c=http://10.0.1.3:2380,a=http://10.0.0.1:2380,c=http://10.0.0.3:2380,b=http://10.0.0.2:2380",
	} {
		c := DefaultConfig()
		c.Name, c.InitialAdvertisePeerURLs = "a", "http://10.0.0.1:2380"
		if i == 1 {
			c.Name, c.InitialAdvertisePeerURLs = "c", "http://10.0.1.3:2380,http://10.0.0.3:2380"
		}
		c.InitialCluster = list
		set, err := settings.Check(c)
		if err != nil {
			t.Fatal(err)
		}
		seen = append(seen, fmt.Sprintf("%x %v", set.Cluster, set.Initial))
	}
	if seen[0] != seen[1] {
		t.Errorf("members disagree:\n%s\n%s", seen[0], seen[1])
	}
}

func TestConfigErrors(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(*Config)
		want string // part of the error; "": none
	}{
		{"defaults", func(*Config) {}, ""},
		{"no name", func(c *Config) { c.Name = "" }, "--name must not be empty"},
		{"no heartbeat", func(c *Config) { c.HeartbeatMS = 0 }, "--heartbeat-interval must be >0"},
		{"no election", func(c *Config) { c.ElectionMS = -1 }, "--election-timeout must be >0"},
		{"election too short", func(c *Config) { c.ElectionMS = 499 }, "--election-timeout[499ms] should be at least as 5 times as --heartbeat-interval[100ms]"},
		{"election just long enough", func(c *Config) { c.ElectionMS = 500 }, ""},
		{"priority too low", func(c *Config) { c.LeaderPriority = -1_000_001 }, "--leader-priority=-1000001 is out of range"},
		{"failover ID without a value", func(c *Config) { c.ForceFailoverID = "--name=n1" }, "looks like another flag"},
		{"binary failover ID", func(c *Config) { c.ForceFailoverID = "\xff" }, "--force-failover-id is longer than 256 bytes or isn't UTF-8 text"},
		{"election too long", func(c *Config) { c.ElectionMS = 50_001 }, "--election-timeout[50001ms] is too long, and should be set less than 50000ms"},
		{"no operations", func(c *Config) { c.MaxTxnOps = 0 }, "--max-txn-ops must be >0"},
		{"no bytes", func(c *Config) { c.MaxRequestBytes = 0 }, "--max-request-bytes must be >0"},
		{"scheme", func(c *Config) { c.ListenPeerURLs = "ftp://127.0.0.1:1" }, "--listen-peer-urls: URL scheme must be http, https, unix, or unixs: ftp://127.0.0.1:1"},
		{"no port", func(c *Config) { c.ListenPeerURLs = "http://127.0.0.1" }, `URL address does not have the form "host:port": http://127.0.0.1`},
		{"path", func(c *Config) { c.ListenPeerURLs = "http://127.0.0.1:1/x" }, "URL must not contain a path: http://127.0.0.1:1/x"},
		{"no URL", func(c *Config) { c.ListenPeerURLs = "" }, "--listen-peer-urls: no URL given"},
		{"name to listen on", func(c *Config) { c.ListenPeerURLs = "http://example.com:1" }, "--listen-peer-urls: expected IP in URL for binding (http://example.com:1)"},
		{"TLS", func(c *Config) { c.ListenClientURLs = "https://127.0.0.1:1" }, "must be provided for client url"},
		{"TLS for metrics", func(c *Config) { c.ListenMetricsURLs = "https://127.0.0.1:1" },
			"client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"},
		{"TLS for HTTP", func(c *Config) { c.ListenClientHTTPURLs = "https://127.0.0.1:1" }, "must be provided for client url https://127.0.0.1:1"},
		{"name to serve metrics on", func(c *Config) { c.ListenMetricsURLs = "http://example.com:1" }, "--listen-metrics-urls: expected IP in URL for binding"},
		{"gate", func(c *Config) { c.FeatureGates = "Nonsense=true" }, "--feature-gates: unrecognized feature gate: Nonsense"},
		{"gates", func(c *Config) { c.FeatureGates = "LeaseCheckpointPersist=true" }, "requires enabling feature gate LeaseCheckpoint"},
		{"sockets", func(c *Config) { c.ListenPeerURLs = "unix:///run/p.sock,unix://p:1" }, ""},
		{"IPv6", func(c *Config) { c.ListenPeerURLs = "http://[::1]:2380" }, ""},
		{"nothing to advertise", func(c *Config) { c.ListenClientURLs, c.AdvertiseClientURLs = "http://0.0.0.0:1", "" },
			"--advertise-client-urls is required when --listen-client-urls is set explicitly"},
		{"state", func(c *Config) { c.InitialClusterState = "old" }, `--initial-cluster-state must be new or existing (set to "old")`},
		{"not in the cluster", func(c *Config) { c.InitialCluster = "a=http://a:1" }, `couldn't find local name "default" in the initial cluster configuration`},
		{"other URLs in the cluster", func(c *Config) { c.InitialCluster = "default=http://a:1" },
			"--initial-cluster has default=http://a:1 but --initial-advertise-peer-urls is http://localhost:2380"},
		{"cluster without URL", func(c *Config) { c.InitialCluster = "default" }, `--initial-cluster: "default" is not NAME=URL`},
		{"two members, one URL", func(c *Config) { c.InitialCluster = "default=http://localhost:2380,b=http://localhost:2380" },
			"--initial-cluster: b and default have the same peer URL http://localhost:2380"},
		{"rotation of a log file", func(c *Config) { c.LogRotation, c.LogOutputs = true, "stderr,x.log" }, ""},
		{"rotation without a file", func(c *Config) { c.LogRotation = true }, "--log-outputs requires a single file path when --log-rotation-config-json is defined"},
		{"rotation without JSON", func(c *Config) { c.LogRotation, c.LogOutputs, c.LogRotationConfig = true, "x.log", "{" }, "improperly formatted log rotation config"},
		{"log format", func(c *Config) { c.LogFormat = "konsole" }, "unknown log format: konsole"},
		{"level", func(c *Config) { c.LogLevel = "loud" }, `--log-level must be debug, info, warn, error, panic or fatal (set to "loud")`},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := DefaultConfig()
			c.edit(&cfg)
			err := cfg.Check()
			switch {
			case c.want == "" && err != nil:
				t.Error(err)
			case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// Values that etcd takes never stop a start: the nearest possible one counts.
func TestNearestValueCounts(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxRequestBytes, cfg.MaxConcurrentStreams, cfg.HeartbeatMS, cfg.ElectionMS = 1<<30, 0, 1, 5
	set, err := settings.Check(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if set.MaxRequestBytes != 32<<20 || len(set.Warnings) != 1 || set.MaxConcurrentStreams != 1<<32-1 || set.ElectionMS != 20 {
		t.Errorf("%d bytes, warnings %q, %d streams, election timeout %d ms", set.MaxRequestBytes, set.Warnings, set.MaxConcurrentStreams, set.ElectionMS)
	}
}

// --hardened tightens limits and never loosens those that were set.
func TestHardenedOnlyTightens(t *testing.T) {
	for _, c := range []struct {
		name    string
		edit    func(*Config)
		streams uint32
		version string
		header  int
	}{
		{"off", func(*Config) {}, 1<<32 - 1, "TLS1.2", 64 << 10},
		{"on", func(c *Config) { c.Hardened = true }, 1000, "TLS1.3", 16 << 10},
		{"fewer streams", func(c *Config) { c.Hardened, c.MaxConcurrentStreams = true, 10 }, 10, "TLS1.3", 16 << 10},
		{"no limit", func(c *Config) { c.Hardened, c.MaxConcurrentStreams = true, 0 }, 1000, "TLS1.3", 16 << 10},
		{"an old version", func(c *Config) { c.Hardened, c.TLSMaxVersion = true, "TLS1.2" }, 1000, "TLS1.2", 16 << 10},
	} {
		cfg := DefaultConfig()
		c.edit(&cfg)
		set, err := settings.Check(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if set.MaxConcurrentStreams != c.streams || set.TLSMinVersion != c.version || set.Limits.HeaderBytes != c.header {
			t.Errorf("%s: %d streams, %s, %d bytes of header", c.name, set.MaxConcurrentStreams, set.TLSMinVersion, set.Limits.HeaderBytes)
		}
	}
}

// With the feature gate, members dial from the address that they advertise,
// which their certificates name.
func TestSetMemberLocalAddr(t *testing.T) {
	for _, c := range []struct{ gates, urls, want string }{
		{"", "http://10.0.0.1:1", "<nil>"},
		{"SetMemberLocalAddr=true", "http://127.0.0.1:1,http://10.0.0.1:1,http://10.0.0.2:1", "10.0.0.1"},
		{"SetMemberLocalAddr=true", "http://[fd00::1]:1", "fd00::1"},
		{"SetMemberLocalAddr=true", "http://n1.example:1,http://localhost:1", "<nil>"},
	} {
		cfg := DefaultConfig()
		cfg.FeatureGates, cfg.InitialAdvertisePeerURLs, cfg.InitialCluster = c.gates, c.urls, ""
		set, err := settings.Check(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if ip, _ := set.LocalAddress(); fmt.Sprint(ip) != c.want {
			t.Errorf("%s %s: %v, want %s", c.gates, c.urls, ip, c.want)
		}
	}
}
