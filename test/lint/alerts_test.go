package lint

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// Many metrics have etcd's names, so a rule without the selector would also fire for the etcd
// clusters of the same Prometheus server. Each rule must select the same metrics by job and by pod label.
func TestAlertRulesSelectTheJob(t *testing.T) {
	rules, err := os.ReadFile("../../deploy/prometheus/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	metric := regexp.MustCompile(`\b(up|(?:etcd|holdfast|os|grpc|process|go)_\w+)\b(\{[^,}]*)?`)
	expressions := regexp.MustCompile(`(?m)^ +expr: (.*)$`).FindAllSubmatch(rules, -1)
	if len(expressions) == 0 {
		t.Fatal("no rule was found")
	}
	for _, expr := range expressions {
		var byJob, byLabel []string
		for _, m := range metric.FindAllSubmatch(expr[1], -1) {
			switch string(m[2]) {
			case `{job=~".*holdfast.*"`:
				byJob = append(byJob, string(m[1]))
			case `{app_kubernetes_io_name="holdfast"`:
				byLabel = append(byLabel, string(m[1]))
			default:
				t.Errorf("%s selects no job in: %s", m[1], expr[1])
			}
		}
		if !slices.Equal(byJob, byLabel) {
			t.Errorf("%q are selected by job, but %q by pod label, in: %s", byJob, byLabel, expr[1])
		}
	}
}
