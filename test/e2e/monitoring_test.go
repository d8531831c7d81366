package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// expression is a query in PromQL with the texts that are made of its answer.
type expression struct{ by, text, shown string }

// ownQueries returns the queries of the alert rules and the dashboard in deploy.
func ownQueries(t *testing.T) (list []query) {
	t.Helper()
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations map[string]string
			}
		}
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	readDeployed(t, "prometheus/rules.yaml", &rules)
	readDeployed(t, "grafana/holdfast.json", &dashboard)
	var expressions []expression
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			expressions = append(expressions, expression{r.Alert, r.Expr, r.Annotations["summary"] + r.Annotations["description"]})
		}
	}
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			expressions = append(expressions, expression{"our panel " + p.Title, target.Expr, target.LegendFormat})
		}
	}
	if len(expressions) < 30 {
		t.Fatalf("%d expressions", len(expressions))
	}
	for _, e := range expressions {
		list = append(list, e.queries()...)
	}
	return list
}

func readDeployed(t *testing.T, name string, into any) {
	t.Helper()
	text := must(os.ReadFile(filepath.Join("../../deploy", name)))(t)
	if strings.HasSuffix(name, ".yaml") {
		text = must(yaml.YAMLToJSON(text))(t)
	}
	if err := json.Unmarshal(text, into); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

var (
	groupLabels = regexp.MustCompile(`\b(?:by|on|without|ignoring|group_left|group_right)\s*\(([^)]*)\)`)
	shownLabel  = regexp.MustCompile(`\{\{\s*(?:\$labels\.)?(\w+)\s*\}\}`)
	timeRange   = regexp.MustCompile(`\[[^\]]*\]`)
	selector    = regexp.MustCompile(`\b([a-zA-Z_][\w:]*)\b\s*(\(|\{[^}]*\})?`)
	matcher     = regexp.MustCompile(`(\w+)(=~|!=|!~|=)"([^"]*)"`)
	word        = regexp.MustCompile(`\w+`)
)

// added are the names that don't come from a member: Prometheus adds them.
var added = []string{"up", "job", "instance", "namespace", "app_kubernetes_io_name", "holdfast:member_up", "holdfast:cluster_size"}

// queries returns the series that an expression selects, with the labels that it selects, groups by or shows.
func (e expression) queries() (list []query) {
	var grouped []string
	for _, m := range groupLabels.FindAllStringSubmatch(e.text, -1) {
		grouped = append(grouped, word.FindAllString(m[1], -1)...)
	}
	for _, m := range shownLabel.FindAllStringSubmatch(e.shown, -1) {
		grouped = append(grouped, m[1])
	}
	rest := timeRange.ReplaceAllString(groupLabels.ReplaceAllString(e.text, ""), "")
	for _, m := range selector.FindAllStringSubmatch(rest, -1) {
		if m[2] == "(" || slices.Contains([]string{"and", "or", "unless", "bool"}, m[1]) || slices.Contains(added, m[1]) {
			continue // a function, an operator
		}
		labels := slices.Clone(grouped)
		for _, l := range matcher.FindAllStringSubmatch(m[2], -1) {
			if l[2] == "=" && !slices.Contains(added, l[1]) {
				l[1] += "=" + l[3]
			}
			labels = append(labels, l[1])
		}
		labels = slices.DeleteFunc(labels, func(l string) bool { return slices.Contains(added, l) })
		list = append(list, query{by: e.by, name: m[1], labels: strings.Join(labels, " "), least: -1})
	}
	return list
}

func TestQueriesOfAnExpression(t *testing.T) {
	got := expression{"a", `sum by (job, le) (rate(x_total{job="$job", a="b", c!="d"}[5m])) / on (job) group_right () y_z > 0.5 and up{job=~"h"} == 1`, "{{ $labels.e }} {{ $value | humanize }} {{instance}}"}.queries()
	want := []query{{"a", "x_total", "le e a=b c", -1, false}, {"a", "y_z", "le e", -1, false}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}
