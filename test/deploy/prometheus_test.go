package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

// build returns the path of a program, built into the project's folder bin.
func build(t *testing.T, dir, pkg string) string {
	t.Helper()
	path, err := filepath.Abs("../../bin/" + filepath.Base(pkg))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-tags", "remove_all_sd", "-o", path, pkg) // without the clients of all clouds
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return path
}

func TestRules(t *testing.T) {
	promtool := build(t, ".", "github.com/prometheus/prometheus/cmd/promtool")
	for _, args := range [][]string{{"check", "rules", "rules.yaml", "archive-rules.yaml"}, {"test", "rules", "rules_test.yaml", "archive-rules_test.yaml"}} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = "../../deploy/prometheus"
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %q: %v\n%s", args, err, out)
		}
	}
}

// start runs a program until the end of the test.
func start(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	log, err := os.Create(filepath.Join(dir, filepath.Base(program)+".log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		log.Close()
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("%s: …%s", program, text[max(0, len(text)-3000):])
		}
	})
}

// freeAddresses returns n addresses of this machine that nobody uses.
func freeAddresses(t *testing.T, n int) (list []string) {
	t.Helper()
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		list = append(list, l.Addr().String())
	}
	return list
}

// startMembers starts a cluster and returns its client addresses.
func startMembers(t *testing.T, dir, holdfast string) (clients []string) {
	t.Helper()
	addresses := freeAddresses(t, 6)
	var cluster []string
	for i, peer := range addresses[3:] {
		cluster = append(cluster, fmt.Sprintf("n%d=http://%s", i, peer))
	}
	for i, client := range addresses[:3] {
		own := filepath.Join(dir, fmt.Sprintf("n%d", i))
		if err := os.Mkdir(own, 0o700); err != nil {
			t.Fatal(err)
		}
		peer := "http://" + addresses[3+i]
		start(t, own, holdfast, "serve", "--name", fmt.Sprintf("n%d", i), "--data-dir", filepath.Join(own, "data"), "--initial-cluster", strings.Join(cluster, ","),
			"--listen-client-urls", "http://"+client, "--advertise-client-urls", "http://"+client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	}
	return addresses[:3]
}

// startPrometheus starts a server that scrapes the members each second and returns its address.
func startPrometheus(t *testing.T, dir string, clients []string) string {
	t.Helper()
	rules, err := filepath.Abs("../../deploy/prometheus/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	config, err := yaml.Marshal(map[string]any{
		"global":         map[string]string{"scrape_interval": "1s", "evaluation_interval": "1s"},
		"rule_files":     []string{rules},
		"scrape_configs": []any{map[string]any{"job_name": "holdfast", "static_configs": []any{map[string]any{"targets": clients}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "prometheus.yaml")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	address := freeAddresses(t, 1)[0]
	start(t, dir, build(t, ".", "github.com/prometheus/prometheus/cmd/prometheus"),
		"--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "tsdb"), "--web.listen-address", address)
	return address
}

// ask returns the series that answer a query.
func ask(address, query string) ([]any, error) {
	answer, err := http.Get("http://" + address + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var body struct {
		Error string
		Data  struct{ Result []any }
	}
	if err := json.NewDecoder(answer.Body).Decode(&body); err != nil {
		return nil, err
	}
	if body.Error != "" {
		return nil, fmt.Errorf("%s", body.Error)
	}
	return body.Data.Result, nil
}

// quiet are the queries of panels that show nothing while all is well.
var quiet = regexp.MustCompile(`^holdfast_disk_full`)

// TestQueries: each query of the dashboard returns data from a cluster with some load, and no alert's condition is true.
func TestQueries(t *testing.T) {
	text, err := os.ReadFile("../../deploy/grafana/holdfast.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	holdfast := build(t, "../..", "./cmd/holdfast")
	clients := startMembers(t, dir, holdfast)
	address := startPrometheus(t, dir, clients)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	variables := strings.NewReplacer("$__rate_interval", "10s", "$job", "holdfast")
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			for found := []any{}; len(found) == 0 && !quiet.MatchString(target.Expr); time.Sleep(100 * time.Millisecond) {
				load := exec.CommandContext(ctx, holdfast, "put", "a", "1", "--endpoints", strings.Join(clients, ","))
				if out, putErr := load.CombinedOutput(); putErr != nil {
					err = fmt.Errorf("%w: %s", putErr, out)
				} else {
					found, err = ask(address, variables.Replace(target.Expr))
				}
				if ctx.Err() != nil {
					t.Fatalf("%s: no data for %s (%v)", p.Title, target.Expr, err)
				}
			}
		}
	}
	if alerts, err := ask(address, "ALERTS"); len(alerts) > 0 || err != nil { // those that wait to be raised, too
		t.Errorf("alerts about a healthy cluster: %v (%v)", alerts, err)
	}
}
