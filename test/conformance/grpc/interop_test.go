package interop

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// cases are those of gRPC's interoperability tests, except the ones for Google's credentials, and
// orca_per_rpc, for which a server has to add load reports to each answer.
var cases = []string{
	"empty_unary", "large_unary", "client_streaming", "server_streaming", "ping_pong", "empty_stream",
	"timeout_on_sleeping_server", "cancel_after_begin", "cancel_after_first_response",
	"status_code_and_message", "special_status_message", "custom_metadata",
	"unimplemented_method", "unimplemented_service", "pick_first_unary", "rpc_soak", "channel_soak", "orca_oob",
}

// balancer makes the client ask for load reports (orca_oob).
const balancer = `{"loadBalancingConfig": [{"test_backend_metrics_load_balancer": {}}]}`

func TestClient(t *testing.T) {
	for name, secure := range map[string]bool{"cleartext": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			s := start(t, secure)
			for _, c := range cases {
				t.Run(c, func(t *testing.T) {
					out, err := run(t, tools.client, "--server_host="+s.host, "--server_port="+s.port, "--test_case="+c,
						flagOf("use_tls", s.secure()), "--use_test_ca", "--ca_file="+s.caFile, "--service_config_json="+balancer, "--soak_request_size=1000", "--soak_response_size=1000")
					if err != nil {
						t.Errorf("%v\n%s", err, out)
					}
				})
			}
		})
	}
}

// givenUp ends the names of h2spec's two tests, for HEADERS and PRIORITY, of a rule that RFC 9113
// no longer has: priorities mean nothing (§5.3).
const givenUp = "frame that depend on itself"

// h2specReport is the part of its report that matters.
type h2specReport struct {
	Suites []struct {
		Package string `xml:"package,attr"`
		Cases   []struct {
			Name    string `xml:"classname,attr"`
			Failure *struct {
				Text string `xml:",innerxml"`
			} `xml:"failure"`
			Error *struct {
				Text string `xml:",innerxml"`
			} `xml:"error"`
			Skipped *struct{} `xml:"skipped"`
		} `xml:"testcase"`
	} `xml:"testsuite"`
}

func TestH2spec(t *testing.T) {
	for name, secure := range map[string]bool{"cleartext": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			s := start(t, secure)
			file := filepath.Join(t.TempDir(), "report.xml")
			out, _ := run(t, tools.h2spec, "--host="+s.host, "--port="+s.port, "--strict", "--timeout=3", "--junit-report="+file, flagOf("tls", s.secure()), "--insecure") // the report has the verdicts
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			var report h2specReport
			if err := xml.Unmarshal(text, &report); err != nil {
				t.Fatal(err)
			}
			passed, failed, skipped := 0, 0, 0
			for _, suite := range report.Suites {
				for _, c := range suite.Cases {
					switch {
					case c.Skipped != nil:
						skipped++
					case c.Failure == nil && c.Error == nil:
						passed++
					case strings.HasSuffix(c.Name, givenUp):
					case c.Failure != nil:
						failed++
						t.Errorf("%s: %s: %s", suite.Package, c.Name, c.Failure.Text)
					default:
						failed++
						t.Errorf("%s: %s: %s", suite.Package, c.Name, c.Error.Text)
					}
				}
			}
			t.Logf("%d passed, %d failed, %d skipped", passed, failed, skipped)
			if passed < 140 {
				t.Error("h2spec has 145 tests")
			}
		})
	}
}
