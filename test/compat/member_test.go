package compat

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestMember asks a cluster and a proxy of it for everything that releases offered over HTTP.
func TestMember(t *testing.T) {
	t.Parallel()
	variables := memberVariables(t)
	metrics, web := freeURL(t), freeURL(t)
	cluster := proc.StartForTest(t, proc.Options{
		Binary: serverBinary, Members: 2, Env: variables,
		Args: []string{"--metrics=extensive", "--log-level=debug", "--enable-pprof", "--enable-v3alpha"},
		Prepare: func(m []*proc.Member) {
			m[0].SetExtra("--listen-metrics-urls", metrics)
			m[1].SetExtra("--listen-client-http-urls", web)
		},
	})
	member := cluster.Members[0]
	servers := map[string]string{
		"client": member.ClientURL, "peer": member.PeerURL, "metrics": metrics, "web": web, "proxy": startProxy(t, member.ClientURL),
	}
	t.Run("Variables", func(t *testing.T) { compareVariables(t, member, variables) })
	t.Run("Routes", func(t *testing.T) { compareRoutes(t, servers) })
	t.Run("Metrics", func(t *testing.T) { compareMetrics(t, servers) })
	t.Run("Methods", func(t *testing.T) { compareMethods(t, servers) })
}

func freeURL(t *testing.T) string {
	t.Helper()
	return "http://" + proc.UnusedAddress(t)
}

// startProxy runs "grpc-proxy start" before a member until the test ends.
func startProxy(t *testing.T, endpoint string) (url string) {
	t.Helper()
	url = freeURL(t)
	cmd := command(nil, "grpc-proxy", "start", "--endpoints", endpoint, "--listen-addr", strings.TrimPrefix(url, "http://"), "--enable-pprof")
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails only if it has ended
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("proxy:\n%s", output.String())
		}
	})
	awaitPage(t, url+"/proxy/health", "")
	return url
}

// awaitPage waits until a page has status 200 and contains the words.
func awaitPage(t *testing.T, url, words string) {
	t.Helper()
	eventually(t, func(ctx context.Context) error {
		status, text, err := ask(ctx, http.MethodGet, url, "")
		if err == nil && (status != http.StatusOK || !strings.Contains(text, words)) {
			err = fmt.Errorf("%s: status %d, want 200 with %q", url, status, words)
		}
		return err
	})
}

// memberVariables are the variables of the release, or of today's flags when lists are written. Each is empty, which
// sets nothing; a member warns of those that it doesn't know.
func memberVariables(t *testing.T) []string {
	var names []string
	if *rewrite {
		for _, m := range flagLine.FindAllStringSubmatch(section(run(t, nil, "serve", "--help"), "Flags:", "\x00"), -1) {
			names = append(names, "ETCD_"+strings.ToUpper(strings.ReplaceAll(m[2], "-", "_")))
		}
	} else {
		names = released(t, "variables.txt")
	}
	for i := range names {
		names[i] += "="
	}
	return names
}

var unknownVariable = regexp.MustCompile(`unrecognized environment variable (\w+)`)

func compareVariables(t *testing.T, member *proc.Member, set []string) {
	log, err := member.Log()
	if err != nil {
		t.Fatal(err)
	}
	unknown := map[string]bool{}
	for _, m := range unknownVariable.FindAllStringSubmatch(string(log), -1) {
		unknown[m[1]+"="] = true
	}
	var offered []string
	for _, name := range set {
		if !unknown[name] {
			offered = append(offered, strings.TrimSuffix(name, "="))
		}
	}
	compareWithRelease(t, "variables.txt", offered)
}

// ask sends a request and returns at most a megabyte of the answer.
func ask(ctx context.Context, method, url, body string) (status int, answer string, err error) {
	ctx, cancel := context.WithTimeout(ctx, poll.Limit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	if strings.HasSuffix(url, "/v3/watch") { // its answer doesn't end
		return resp.StatusCode, "", nil
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	return resp.StatusCode, string(text), err
}

// compareRoutes asks for each "SERVER METHOD PATH STATUS" of the release. What the JSON gateway gets is no JSON, which
// does nothing and tells a path that is served from one that isn't. To add a route, add a line with any status and
// rewrite.
func compareRoutes(t *testing.T, servers map[string]string) {
	routes := released(t, "routes.txt")
	offered := make([]string, len(routes))
	var asked sync.WaitGroup
	for i, line := range routes {
		asked.Go(func() {
			words := strings.Fields(line)
			server, method, path, body := words[0], words[1], words[2], ""
			if method == http.MethodPost {
				body = "x"
			}
			if path == "/v3/watch" {
				body = `{"create_request":{"key":"eA=="}}`
			}
			status, _, err := ask(t.Context(), method, servers[server]+path, body)
			// A health check fails if its read is slow: the proxy allows only a second.
			for end := time.Now().Add(poll.Limit); status == http.StatusServiceUnavailable && time.Now().Before(end); {
				time.Sleep(100 * time.Millisecond)
				status, _, err = ask(t.Context(), method, servers[server]+path, body)
			}
			if err != nil {
				t.Errorf("%s: %v", line, err)
			}
			offered[i] = fmt.Sprintf("%s %s %s %d", server, method, path, status)
		})
	}
	asked.Wait()
	compareWithRelease(t, "routes.txt", offered)
}

var (
	family = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`)
	label  = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// compareMetrics compares lines "SERVER NAME TYPE LABELS". Labels are seen only where something was counted, so first
// there is a little to count.
func compareMetrics(t *testing.T, servers map[string]string) {
	for _, request := range []string{
		`/v3/kv/put {"key":"eA==","value":"eQ=="}`, `/v3/kv/range {"key":"eA=="}`, `/v3/kv/txn {}`, `/v3/kv/deleterange {"key":"eA=="}`,
		`/v3/lease/grant {"TTL":"100"}`, `/v3/maintenance/hashkv {}`, `/v3/maintenance/defragment {}`,
	} {
		path, body, _ := strings.Cut(request, " ")
		if status, answer, err := ask(t.Context(), http.MethodPost, servers["client"]+path, body); err != nil || status != http.StatusOK {
			t.Errorf("%s: %d %s %v", request, status, answer, err)
		}
	}
	awaitPage(t, servers["client"]+"/metrics", "etcd_network_peer_round_trip_time_seconds_bucket") // sampled periodically
	var offered []string
	for server, path := range map[string]string{"client": "/metrics", "proxy": "/proxy/metrics"} {
		_, text, err := ask(t.Context(), http.MethodGet, servers[server]+path, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range family.FindAllStringSubmatch(text, -1) {
			offered = append(offered, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", server, m[1], m[2], strings.Join(labels(text, m[1], m[2]), ","))))
		}
	}
	compareWithRelease(t, "metrics.txt", offered)
}

var method = regexp.MustCompile(`(?m)^grpc_server_started_total\{grpc_method="(\w+)",grpc_service="([\w.]+)",grpc_type="(\w+)"`)

// compareMethods compares the gRPC methods, which are all counted from the start: "etcdserverpb.KV/Range unary".
func compareMethods(t *testing.T, servers map[string]string) {
	_, text, err := ask(t.Context(), http.MethodGet, servers["client"]+"/metrics", "")
	if err != nil {
		t.Fatal(err)
	}
	var offered []string
	for _, m := range method.FindAllStringSubmatch(text, -1) {
		offered = append(offered, m[2]+"/"+m[1]+" "+m[3])
	}
	compareWithRelease(t, "methods.txt", offered)
}

// labels are the names of a family's labels, all of its lines together.
func labels(text, name, kind string) []string {
	var names []string
	for line := range strings.Lines(text) {
		rest, found := strings.CutPrefix(line, name)
		if !found || !strings.HasPrefix(strings.TrimPrefix(rest, "_bucket"), "{") {
			continue
		}
		for _, l := range label.FindAllStringSubmatch(rest, -1) {
			if l[1] != "le" || kind != "histogram" {
				names = append(names, l[1])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
