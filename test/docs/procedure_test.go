package docs

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// productionPages have the numbered procedures that TestSecuredCluster and TestAddTLS run.
var productionPages = []string{"install.md", "operate.md", "members.md", "tls.md", "upgrade.md"}

var (
	headingLine  = regexp.MustCompile(`(?m)^##+ (.*)\n`)
	notInAnchor  = regexp.MustCompile(`[^a-z0-9 -]`)
	numberedStep = regexp.MustCompile(`(?m)^\d+\. .*\n(?:   .*\n)*`)
	diffBlock    = regexp.MustCompile("(?s)```diff\n.*?```")
	linkedStep   = regexp.MustCompile(`^\d+\. \[[^]]+\]\((\w+\.md)?#([^)]+)\)`)
)

// editCommand turns a diff block into an sh block that edits the description.
func editCommand(diff string) string {
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] == ' ' || line[0] == '-' {
			before += line[1:]
		}
		if line[0] == ' ' || line[0] == '+' {
			after += line[1:]
		}
	}
	return "```sh\nedit '\n" + before + "' '\n" + after + "'\n```"
}

// sections returns the text below each heading of the production pages, by PAGE#ANCHOR.
func sections(t *testing.T) map[string]string {
	all := map[string]string{}
	for _, page := range productionPages {
		text, err := os.ReadFile(filepath.Join(root, "docs", page))
		if err != nil {
			t.Fatal(err)
		}
		bodies := headingLine.Split(string(text), -1)[1:]
		for i, m := range headingLine.FindAllStringSubmatch(string(text), -1) {
			all[page+"#"+strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")] = bodies[i]
		}
	}
	return all
}

// procedure returns the blocks of each numbered step of a section, given as PAGE#ANCHOR. A step that has no block, and
// begins with a link to a section of the production pages, has the blocks of that section. In a section without
// numbered steps, the first block is the only step.
func procedure(t *testing.T, name string) (steps [][]step) {
	t.Helper()
	all := sections(t)
	for _, text := range numberedStep.FindAllString(all[name], -1) {
		blocks := blocksOf(diffBlock.ReplaceAllStringFunc(strings.ReplaceAll(text, "\n   ", "\n"), editCommand))
		if link := linkedStep.FindStringSubmatch(text); link != nil && blocks == nil {
			page, _, _ := strings.Cut(name, "#")
			blocks = slices.Concat(procedure(t, cmp.Or(link[1], page)+"#"+link[2])...)
		}
		steps = append(steps, blocks)
	}
	if steps != nil {
		return steps
	}
	blocks := blocksOf(all[name])
	if blocks == nil {
		t.Fatalf("docs/%s doesn't exist, or has no block", name)
	}
	return [][]step{blocks[:1]}
}

func TestEveryProcedureIsRun(t *testing.T) {
	run := []string{startCluster, resetMember, useJWTs, addTLS, upgradeStopped, rollingUpgrade, rollBack, raiseFormat, installFiles, installPackage}
	for _, st := range securedStages {
		run = append(run, st.section)
	}
	for name, text := range sections(t) {
		if strings.Contains(text, "\n   ```sh\n") && !slices.Contains(run, name) {
			t.Errorf("no test runs the numbered steps of docs/%s: add the section to securedStages", name)
		}
	}
}
