package options

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/internal/tracing"
	"github.com/holdfast-db/holdfast/wal"
)

// parse reads a command line and variables, both separated by spaces, and a
// file's text ("" for none).
func parse(t testing.TB, args, environ, file string) (*Set, error) {
	t.Helper()
	list := strings.Split(args, " ")
	if args == "" {
		list = nil
	}
	if file != "" {
		path := filepath.Join(t.TempDir(), "conf.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		list = append(list, "--config-file", path)
	}
	s := New()
	s.address = func() (string, error) { return "192.0.2.7", nil }
	return s, s.Parse(list, strings.Split(environ, " "))
}

func same(t *testing.T, got, want server.Config) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(server.Config{}), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("want -, got +:\n%s", diff)
	}
}

func TestParse(t *testing.T) {
	for _, c := range []struct {
		name, args, environ, file string
		want                      func(*server.Config)
	}{
		{"nothing", "", "", "", func(*server.Config) {}},
		{"value after =", "--name=a", "", "", func(c *server.Config) { c.Name = "a" }},
		{"value after space", "--name a", "", "", func(c *server.Config) { c.Name = "a" }},
		{"one dash", "-name a -heartbeat-interval=50", "", "", func(c *server.Config) { c.Name, c.HeartbeatMS = "a", 50 }},
		{"value with a dash", "--quota-backend-bytes -1 --name -b", "", "", func(c *server.Config) { c.QuotaBytes, c.Name = -1, "-b" }},
		{"the last of two", "--snapshot-catchup-entries 5 --snapshot-catchup-entries=7", "", "", func(c *server.Config) { c.CatchUpEntries = 7 }},
		{"the last of two lists", "--log-outputs a,b --log-outputs stderr", "", "", func(c *server.Config) {
			c.LogOutputs = "stderr"
		}},
		{"number with a base", "--max-concurrent-streams 0x10", "", "", func(c *server.Config) { c.MaxConcurrentStreams = 16 }},
		{"Unicode's µ", "--watch-progress-notify-interval 200000µs", "", "", func(c *server.Config) { c.WatchProgressInterval = 200 * time.Millisecond }},
		{"variable", "", "ETCD_NAME=a ETCD_MAX_TXN_OPS=5", "", func(c *server.Config) { c.Name, c.MaxTxnOps = "a", 5 }},
		{"empty variable", "", "ETCD_NAME=", "", func(*server.Config) {}},
		{"file", "", "", "name: a\nmax-txn-ops: 5\n", func(c *server.Config) { c.Name, c.MaxTxnOps = "a", 5 }},
		{"JSON file", "", "", `{"name": "a", "unsafe-no-fsync": true}`, func(c *server.Config) { c.Name, c.UnsafeNoFsync = "a", true }},
		{"flag over variable over file", "--name flag", "ETCD_NAME=env ETCD_DATA_DIR=env", "name: file\ndata-dir: file\ninitial-cluster-token: file",
			func(c *server.Config) {
				c.Name, c.DataDir, c.InitialClusterToken, c.OtherDataDirs = "flag", "env", "file", []string{"file"}
				c.Warnings = []string{"ETCD_DATA_DIR=env overrides data-dir: file in FILE; unset the variable to use the file"}
			}},
		{"variable and file agree", "", "ETCD_DATA_DIR=x ETCD_DISCOVERY_DIAL_TIMEOUT=5s", "data-dir: x\ndiscovery-config: {client: {dial-timeout: 5000000000}}", func(c *server.Config) {
			c.DataDir, c.Discovery.DialTimeout = "x", 5*time.Second
		}},
		{"name in a variable, and with it the directory", "", "ETCD_NAME=host", "name: m", func(c *server.Config) {
			c.Name, c.OtherDataDirs = "host", []string{"m.etcd"}
			c.Warnings = []string{"ETCD_NAME=host overrides name: m in FILE; unset the variable to use the file"}
		}},
		{"password in a variable", "", "ETCD_DISCOVERY_PASSWORD=p", "discovery-config: {client: {auth: {password: q}}}", func(c *server.Config) {
			c.Discovery.Password = "p"
			c.Warnings = []string{"ETCD_DISCOVERY_PASSWORD overrides discovery-config.client.auth.password in FILE"}
		}},
		{"bool", "--unsafe-no-fsync", "", "", func(c *server.Config) { c.UnsafeNoFsync = true }},
		{"sync policy", "--wal-sync always", "ETCD_WAL_SYNC=group", "", func(c *server.Config) { c.Sync = wal.Policy{Mode: wal.SyncAlways} }},
		{"sync policy that waits", "", "", "wal-sync: interval=2ms", func(c *server.Config) {
			c.Sync = wal.Policy{Mode: wal.SyncInterval, Interval: 2 * time.Millisecond}
		}},
		{"false over true", "--unsafe-no-fsync=false", "ETCD_UNSAFE_NO_FSYNC=true", "unsafe-no-fsync: true", func(*server.Config) {}},
		{"listen without advertise", "--listen-client-urls http://0.0.0.0:0", "", "", func(c *server.Config) {
			c.ListenClientURLs, c.AdvertiseClientURLs = "http://0.0.0.0:0", ""
		}},
		{"listen without advertise in a file, as etcd", "", "", "listen-client-urls: http://0.0.0.0:0", func(c *server.Config) {
			c.ListenClientURLs, c.AdvertiseClientURLs = "http://0.0.0.0:0", "http://192.0.2.7:0"
		}},
		{"all interfaces, and nothing advertised", "--name a --listen-peer-urls http://0.0.0.0:1", "", "", func(c *server.Config) {
			c.Name, c.ListenPeerURLs, c.InitialAdvertisePeerURLs = "a", "http://0.0.0.0:1", "http://192.0.2.7:1"
		}},
		{"all interfaces, and a URL to advertise", "--listen-peer-urls http://0.0.0.0:1 --initial-advertise-peer-urls http://127.0.0.1:1", "", "", func(c *server.Config) {
			c.ListenPeerURLs, c.InitialAdvertisePeerURLs = "http://0.0.0.0:1", "http://127.0.0.1:1"
		}},
		{"advertise in a variable", "--listen-client-urls http://0.0.0.0:1", "ETCD_ADVERTISE_CLIENT_URLS=http://a:1", "", func(c *server.Config) {
			c.ListenClientURLs, c.AdvertiseClientURLs = "http://0.0.0.0:1", "http://a:1"
		}},
		{"origins of other schemes", "--cors ws://a.test:1,chrome-extension://abc", "", "", func(c *server.Config) { c.CORS = "ws://a.test:1,chrome-extension://abc" }},
		{"origins without a port", "--cors https://app.test,http://[::1]", "", "", func(c *server.Config) { c.CORS = "https://app.test,http://[::1]" }},
		{"forgotten unit", "", "", "grpc-keepalive-interval: 30\ngrpc-keepalive-timeout: 20ns\ngrpc-keepalive-min-time: 0", func(c *server.Config) {
			c.KeepAliveInterval, c.KeepAliveTimeout, c.KeepAliveMinTime = 30, 20, 0
			c.Warnings = []string{"FILE: grpc-keepalive-interval: 30 has no unit and means 30 nanoseconds; write the unit, such as 30s or 30ms"}
		}},
		{"nanoseconds", "", "", "watch-progress-notify-interval: 600000000", func(c *server.Config) { c.WatchProgressInterval = 600 * time.Millisecond }},
		{"duration as a text", "", "", "watch-progress-notify-interval: 5m", func(c *server.Config) { c.WatchProgressInterval = 5 * time.Minute }},
		{"null", "", "", "initial-cluster:\ndiscovery:\nclient-transport-security:\n", func(*server.Config) {}},
		{"discovery", "--discovery-token t --discovery-endpoints a:1,b:1 --discovery-user u --discovery-insecure-transport=false", "ETCD_DISCOVERY_PASSWORD=p",
			"discovery-config: {client: {request-timeout: 7000000000, secure: {cacert: ca}}}\n", func(c *server.Config) {
				d := &c.Discovery
				d.Token, d.Endpoints, d.User, d.Password, d.InsecureTransport, d.RequestTimeout, d.CACert = "t", "a:1,b:1", "u", "p", false, 7*time.Second, "ca"
			}},
		{"tracing", "--enable-distributed-tracing --distributed-tracing-sampling-rate 100", "ETCD_DISTRIBUTED_TRACING_INSTANCE_ID=i ETCD_DISTRIBUTED_TRACING_ADDRESS=c:1",
			"distributed-tracing-service-name: s\ndistributed-tracing-address: d:1\n", func(c *server.Config) {
				c.Tracing = tracing.Config{Enabled: true, Address: "c:1", ServiceName: "s", InstanceID: "i", SamplingRate: 100}
				c.Warnings = []string{"ETCD_DISTRIBUTED_TRACING_ADDRESS=c:1 overrides distributed-tracing-address: d:1 in FILE; unset the variable to use the file"}
			}},
		{"empty texts of a template", "--name= --heartbeat-interval= --metrics= --pre-vote= --listen-peer-urls=", "ETCD_LOG_LEVEL=",
			"metrics: ''\nquota-backend-bytes: ''\ncors: ''\nclient-transport-security: ''\nwal-dir: ' '", func(*server.Config) {}},
		{"the last of two is empty", "--name a --name=", "", "name: b", func(c *server.Config) { c.Name = "b" }},
		{"empty texts that mean something", "--cors= --initial-cluster-token=", "", "host-whitelist: []", func(c *server.Config) {
			c.CORS, c.InitialClusterToken, c.HostWhitelist = "", "", ""
		}},
		{"a comma at the end", "--log-outputs a,b,", "", "initial-cluster: a=http://a:1,\ncipher-suites: [A, '']", func(c *server.Config) {
			c.LogOutputs, c.InitialCluster, c.CipherSuites = "a,b", "a=http://a:1", "A"
		}},
		{"carriage returns of Windows", "--name a\r", "ETCD_DATA_DIR=b\r", "wal-dir: c\r\nauto-compaction-mode: revision\r\n", func(c *server.Config) {
			c.Name, c.DataDir, c.WALDir, c.AutoCompactionMode = "a", "b", "c", "revision"
		}},
		{"list", "", "", "cipher-suites: [A, B]", func(c *server.Config) { c.CipherSuites = "A,B" }},
		{"TLS in a file", "", "", "client-transport-security: {cert-file: c, allowed-hostname: [a, b]}\npeer-transport-security: {auto-tls: true}\n", func(c *server.Config) {
			c.ClientTLS.CertFile, c.ClientTLS.AllowedHostname, c.PeerTLS.Auto = "c", "a,b", true
		}},
		{"unknown variable", "", "ETCD_VERIFY=all ETCD_UNSUPPORTED_ARCH=amd64 PATH=/bin", "", func(c *server.Config) {
			c.Warnings = []string{"unrecognized environment variable ETCD_VERIFY"}
		}},
		{"variables of a Kubernetes service, and a misspelt one", "", "ETCD_PORT=tcp://192.0.2.1:2379 ETCD_SERVICE_HOST=192.0.2.1 ETCD_DATADIR=x ETCD_PROXY=off", "", func(c *server.Config) {
			c.Warnings = []string{
				"unrecognized environment variable ETCD_DATADIR (did you mean ETCD_DATA_DIR?)",
				"unrecognized environment variable ETCD_PORT", "unrecognized environment variable ETCD_SERVICE_HOST",
			}
		}},
		{"etcd's own business", "--logger zap --max-wals=0", "", "", func(c *server.Config) {
			c.Warnings = []string{"--max-wals has no effect: the WAL keeps the entries that recovery from a snapshot and slow followers need (--snapshot-catchup-entries)"}
		}},
		{"elections", "--pre-vote=false --initial-election-tick-advance=false", "", "", func(c *server.Config) {
			c.PreVote, c.ElectionTickAdvance = false, false
		}},
		{"links between members", "--raft-read-timeout 7s", "", "raft-write-timeout: 9000000000", func(c *server.Config) {
			c.RaftReadTimeout, c.RaftWriteTimeout = 7*time.Second, 9*time.Second
		}},
		{"snapshot count", "--snapshot-count 10 --snapshot-count 20", "", "", func(c *server.Config) {
			c.SnapshotCount = 20
			c.Warnings = []string{"--snapshot-count has no effect: snapshots are triggered by the size of the WAL"}
		}},
		{"deprecated", "--max-snapshots 5 --v2-deprecation gone", "", "", func(c *server.Config) {
			c.Warnings = []string{
				"--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
				"--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.",
			}
		}},
		{"refused, but asks for the default", "--discovery= --discovery-proxy=", "", "proxy: 'off'", func(*server.Config) {}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := parse(t, c.args, c.environ, c.file)
			if err != nil {
				t.Fatal(err)
			}
			want := server.DefaultConfig()
			c.want(&want)
			for i := range want.Warnings {
				want.Warnings[i] = strings.ReplaceAll(want.Warnings[i], "FILE", s.File)
			}
			same(t, s.Config, want)
		})
	}
}

func TestParseErrors(t *testing.T) {
	for _, c := range []struct{ args, environ, file, want string }{
		{"--nonsense", "", "", "flag provided but not defined: -nonsense"},
		{"--nmae x --pre-vote --data_dir=y --name -z -q", "", "", "flag provided but not defined: -nmae (did you mean --name?), -data_dir (did you mean --data-dir?), -q"},
		{"--config /etc/etcd.yml", "", "", "-config (did you mean --config-file?)"},
		{"–name a", "", "", `"–name" is not a valid flag: it begins with a typographic dash, write --name`},
		{"--name", "", "", "flag needs an argument: -name"},
		{"--name a b", "", "", `"b" is not a valid flag`},
		{"--heartbeat-interval x", "", "", `invalid value "x" for flag -heartbeat-interval: parse error`},
		{"--wal-sync none", "", "", `invalid value "none" for flag -wal-sync: a power failure would lose acknowledged writes; if that is acceptable, set --unsafe-no-fsync instead`},
		{"--wal-sync sometimes", "", "", `want always, group or interval=DURATION`},
		{"--cors app.test", "", "", `"app.test" is not an origin`},
		{"--cors null", "", "", `"null" is not an origin`},
		{"--cors https://*.app.test", "", "", `is not an origin`},
		{"--cors https://app.test/page", "", "", `must not contain a path`},
		{"--wal-sync interval=2s", "", "", `invalid value "interval=2s" for flag -wal-sync: wal: sync interval "2s": want a duration above 0, at most 1s`},
		{"--pre-vote=x", "", "", `invalid boolean value "x" for -pre-vote: parse error`},
		{"--v2-deprecation not-yet", "", "", `invalid value "not-yet" for flag -v2-deprecation: invalid value "not-yet"`},
		{"--initial-cluster-state old", "", "", `invalid value "old" for flag -initial-cluster-state: invalid value`},
		{"--listen-client-urls ftp://a:1", "", "", `invalid value "ftp://a:1" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: ftp://a:1`},
		{"--feature-gates Nonsense=true", "", "", `invalid value "Nonsense=true" for flag -feature-gates: unrecognized feature gate: Nonsense`},
		{"--feature-gates AllAlpha", "", "", "missing bool value for AllAlpha"},
		{"--feature-gates AllAlpha=x", "", "", `invalid value of AllAlpha=x, err: strconv.ParseBool: parsing "x": invalid syntax`},
		{"--discovery=/x", "", "", "--discovery: etcd has removed v2 discovery too; use --discovery-token and --discovery-endpoints"},
		{"--distributed-tracing-sampling-rate x", "", "", `invalid value "x" for flag -distributed-tracing-sampling-rate: parse error`},
		{"--discovery-fallback proxy", "", "", `v2 proxy is deprecated, and --discovery-fallback can't be configured as "proxy"`},
		{"", "ETCD_HEARTBEAT_INTERVAL=x", "", `invalid value "x" for ETCD_HEARTBEAT_INTERVAL: parse error`},
		{"", "ETCD_MAX_CONCURRENT_STREAMS=4294967296", "", `invalid value "4294967296" for ETCD_MAX_CONCURRENT_STREAMS: value out of range`},
		{"", "ETCD_DISCOVERY=/x", "", "ETCD_DISCOVERY: etcd has removed v2 discovery"},
		{"", "", "nonsense: 1", `conf.yaml: unknown key "nonsense"`},
		{"", "", "nmae: a\ndata-dir: b\nlistenClientURLs: c\nfoo: d", `unknown key "foo"; unknown key "listenClientURLs" (did you mean listen-client-urls?); unknown key "nmae" (did you mean name?)`},
		{"", "", "client-transport-security: x", "client-transport-security: expected a section with keys, found a single value"},
		{"", "", "client-transport-security:\n  nonsense: 1", `conf.yaml: unknown key "client-transport-security.nonsense"`},
		{"", "", "cert-file: a", `conf.yaml: unknown key "cert-file": in a file the key is client-transport-security.cert-file`},
		{"", "", "log-level: info\nLog-Level: warn", `conf.yaml: key "Log-Level" repeats log-level`},
		{"", "", "client-transport-security:\n  log-level: warn", "log-level doesn't belong to the section client-transport-security; unindent the key"},
		{"", "", "metrics: detailed", "conf.yaml: metrics: invalid value, not one of basic, extensive; correct the value"},
		{"", "", "name: a\nname: b", `key "name" already set in map`},
		{"", "", "heartbeat-interval: fast", "conf.yaml: heartbeat-interval: invalid value: parse error"},
		{"", "", "name: [a]", "conf.yaml: name: invalid value: expected a single value, found a list"},
		{"", "", "name: {a: b}", "conf.yaml: name: invalid value: expected a single value, found a section with keys"},
		{"", "", "log-outputs: [1]", "conf.yaml: log-outputs: invalid value: list item 1 must be a string without commas: 1"},
		{"", "", "grpc-keepalive-timeout: 1.5", "conf.yaml: grpc-keepalive-timeout: invalid value: 1.5: a duration must be an integer"},
		{"", "", "- a", "conf.yaml: line 1: not a mapping of keys to values"},
		{"", "", "discovery: /x", "conf.yaml: discovery: etcd has removed v2 discovery"},
		{"--config-file /does/not/exist", "", "", "--config-file: open /does/not/exist: no such file"},
		{"", "ETCD_CONFIG_FILE=/does/not/exist", "", "--config-file: open /does/not/exist: no such file"},
		{"", "", strings.Repeat("#", 1<<20+1), "exceeds the limit of 1 MiB"},
		{"--config-file /dev/zero", "", "", "exceeds the limit of 1 MiB"},
		{"", "", "name: &a " + strings.Repeat("x", 100_000) + "\nb: &b [*a, *a, *a, *a, *a]\nc: [*b, *b, *b, *b]", "use fewer aliases"},
		{"--data-dir s3://bucket/data", "", "", `--data-dir: "s3:" begins a URL`},
	} {
		_, err := parse(t, c.args, c.environ, c.file)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s %.50s: %v, want %q", c.args, c.environ, c.file, err, c.want)
		}
	}
	if _, err := parse(t, "--help", "", ""); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("--help: %v", err)
	}
	if s, err := parse(t, "--name a --version", "", ""); err != nil || !s.Version {
		t.Errorf("--version: %v", err)
	}
}

// TestAllEtcdFlagsExist: every flag that etcd 3.7.5's help lists is in the table, with
// its default, and no other is.
func TestAllEtcdFlagsExist(t *testing.T) {
	content, err := os.ReadFile("testdata/etcd-3.7.5.flags")
	if err != nil {
		t.Fatal(err)
	}
	other := map[string]string{ // etcd's help prints the same default differently
		"initial-cluster": "default=http://localhost:2380", "backend-batch-interval": "", "grpc-keepalive-interval": "2h",
		"compact-hash-check-time": "1m", "watch-progress-notify-interval": "10m", "auto-compaction-mode": "periodic",
		"cors": "*", // a deliberate difference: by default, Holdfast lists no origin
	}
	s := New()
	var want, got []string
	for line := range strings.Lines(string(content)) {
		name, preset, printed := strings.Cut(strings.TrimSpace(line), " ")
		want = append(want, name)
		r := s.byName[name]
		if r == nil || r.FileOnly {
			t.Errorf("--%s is missing", name)
			continue
		}
		if preset = strings.Trim(preset, "'"); printed && preset != r.shownDefault() && preset != other[name] {
			t.Errorf("--%s: default %q, want %q", name, r.shownDefault(), preset)
		}
	}
	for _, r := range s.rows {
		if !r.FileOnly && r.group != Ours {
			got = append(got, r.Name)
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("flags: etcd -, ours +\n%s", diff)
	}
}

// TestTable: options that aren't honoured have a reason, and keys and names are
// unique.
func TestTable(t *testing.T) {
	keys, names := map[string]bool{}, map[string]bool{}
	for _, g := range Table() {
		for _, o := range g.Options {
			if keys[o.key()] || names[o.Name] {
				t.Errorf("%s is there twice", o.Name)
			}
			keys[o.key()], names[o.Name] = true, true
			if o.Class != Honoured && o.Why == "" {
				t.Errorf("%s does not say why it is not honoured", o.Name)
			}
			if o.Help == "" && !o.FileOnly {
				t.Errorf("--%s has no help", o.Name)
			}
		}
	}
}

// TestShow: what Show prints reads back as the same configuration.
func TestShow(t *testing.T) {
	s, err := parse(t, "--name 1.50 --quota-backend-bytes -1 --log-outputs stdout,f", "ETCD_DATA_DIR=#/x:", "initial-cluster-token: \"a\\\"b\"\nmetrics: extensive\n")
	if err != nil {
		t.Fatal(err)
	}
	var plain, origins strings.Builder
	s.Show(&plain, false)
	s.Show(&origins, true)
	for _, text := range []string{plain.String(), origins.String()} {
		again, err := parse(t, "", "", text)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		again.Config.Warnings = s.Config.Warnings
		same(t, again.Config, s.Config)
	}
	for line, origin := range map[string]string{
		`name: "1.50"`: "flag", `data-dir: "#/x:"`: "env ETCD_DATA_DIR", "election-timeout: 1000": "default", `metrics: "extensive"`: "file " + s.File,
	} {
		if want := fmt.Sprintf("%-60s # %s\n", line, origin); !strings.Contains(origins.String(), want) {
			t.Errorf("no line %q in\n%s", want, origins.String())
		}
	}
}

// TestTestDiskNeedsVariable: a flag alone never selects a disk that loses data.
func TestTestDiskNeedsVariable(t *testing.T) {
	for _, c := range []struct {
		environ []string
		ok      bool
	}{
		{nil, false},
		{[]string{"HOLDFAST_ALLOW_TEST_DISK=no"}, false},
		{[]string{"HOLDFAST_ALLOW_TEST_DISK=yes"}, true},
	} {
		s := New()
		err := s.Parse([]string{"--test-disk=powerloss"}, c.environ)
		if (err == nil) != c.ok || c.ok && s.Config.TestDisk != "powerloss" {
			t.Errorf("%q: %v, %q", c.environ, err, s.Config.TestDisk)
		}
	}
	s := New()
	if err := s.Parse(nil, []string{"HOLDFAST_ALLOW_TEST_DISK=yes", "ETCD_TEST_DISK=powerloss"}); err != nil || s.Config.TestDisk != "" {
		t.Errorf("from a variable: %v, %q", err, s.Config.TestDisk)
	}
}

func TestHelp(t *testing.T) {
	var b strings.Builder
	New().Help(&b)
	for _, want := range []string{
		"\nMember:\n  --name 'default'\n    Identifies this member in --initial-cluster,",
		"  --data-dir '${name}.etcd'\n", "\nUnsafe feature:\n",
		"Accepted without effect: there is only one logger.",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
	for line := range strings.Lines(b.String()) {
		if len(line) > helpWidth+60 { // a default that is one word can't be wrapped
			t.Errorf("long line: %s", line)
		}
	}
}

func FuzzFile(f *testing.F) {
	f.Add([]byte("name: a\nclient-transport-security:\n  cert-file: x\n"))
	f.Add([]byte(`{"log-outputs": ["a"], "heartbeat-interval": 1e3}`))
	f.Add([]byte("a: &a [*a]"))
	f.Fuzz(func(t *testing.T, content []byte) {
		s := New()
		if s.readYAML("f", content) != nil {
			return
		}
		var shown strings.Builder
		s.Show(&shown, true)
		again := New()
		if err := again.readYAML("f", []byte(shown.String())); err != nil {
			t.Fatalf("%v\n%s", err, shown.String())
		}
		for i, r := range s.rows {
			if got := again.rows[i].value.String(); !r.Secret && got != r.value.String() {
				t.Fatalf("%s: %q became %q", r.Name, r.value.String(), got)
			}
		}
	})
}

// TestProxyFallbackInFileIsIgnored: etcd's sample file asks for the v2 proxy,
// which was removed in 3.6. etcd ignores that in a file, and refuses it on the
// command line.
func TestProxyFallbackInFileIsIgnored(t *testing.T) {
	s, err := parse(t, "", "", "discovery-fallback: 'proxy'\nproxy: 'off'\nproxy-failure-wait: 5000")
	if err != nil {
		t.Fatal(err)
	}
	if w := s.Config.Warnings; len(w) == 0 || !strings.Contains(w[0], "discovery-fallback has no effect") {
		t.Errorf("warnings %q", w)
	}
}
