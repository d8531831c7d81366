package lint

import (
	"os"
	"regexp"
	"testing"
)

// Many metrics have etcd's names, so a rule without the selector would also fire for the etcd
// clusters of the same Prometheus server.
func TestAlertRulesSelectTheJob(t *testing.T) {
	rules, err := os.ReadFile("../../../deploy/prometheus/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	metric := regexp.MustCompile(`\b(up|(?:etcd|holdfast|os|grpc|process|go)_\w+)\b(\{job=~"\.\*holdfast\.\*")?`)
	expressions := regexp.MustCompile(`(?m)^ +expr: (.*)$`).FindAllSubmatch(rules, -1)
	if len(expressions) == 0 {
		t.Fatal("no rule was found")
	}
	for _, expr := range expressions {
		for _, m := range metric.FindAllSubmatch(expr[1], -1) {
			if m[2] == nil {
				t.Errorf("%s selects no job in: %s", m[1], expr[1])
			}
		}
	}
}
