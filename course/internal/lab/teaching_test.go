package lab

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/sim"
)

func teachingPage(t *testing.T) string {
	text, err := os.ReadFile("../../../docs/lab/teaching.md")
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// TestSyllabus requires the syllabus to name only lessons and labs that exist, and every lab.
func TestSyllabus(t *testing.T) {
	names, labs := regexp.MustCompile("`([^`]+)`"), map[string]bool{}
	for _, row := range regexp.MustCompile(`(?m)^\| \d+ \|.*\|(.*)\|(.*)\|$`).FindAllStringSubmatch(teachingPage(t), -1) {
		for _, m := range names.FindAllStringSubmatch(row[1], -1) {
			if text, _ := sim.Story(m[1]); !strings.Contains(text, "\nlesson ") && m[1] != explore.SearchLesson {
				t.Errorf("%s is not a lesson", m[1])
			}
		}
		for _, m := range names.FindAllStringSubmatch(row[2], -1) {
			labs[m[1]] = true
			if _, err := Find(m[1]); err != nil {
				t.Error(err)
			}
		}
	}
	if len(labs) != len(All) {
		t.Errorf("the syllabus has %d of %d labs", len(labs), len(All))
	}
}

func TestExampleLesson(t *testing.T) {
	_, text, _ := strings.Cut(teachingPage(t), "```text\n")
	text, _, _ = strings.Cut(text, "```")
	s, err := sim.ParseScenario(text)
	if err != nil || !s.Rule.BuiltIn() {
		t.Fatalf("no lesson with a built-in rule: %v", err)
	}
	for _, without := range []bool{false, true} {
		if r := sim.Run(sim.Options{Scenario: s, WithoutRule: without}); r.Failure != nil {
			t.Errorf("without the rule: %v: %v", without, r.Failure)
		}
	}
}
