package main

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/packaging/manual"
)

func TestForGenerator(t *testing.T) {
	for name, c := range map[string]struct{ page, want string }{
		"nested list":       {"- a\n  - b\n    c\n- d\n", "- a\n    - b\n        c\n- d\n"},
		"list after text":   {"text:\n- a\n- b\n", "text:\n\n- a\n- b\n"},
		"item after text":   {"1. a\n\n   b\n2. c\n", "1. a\n\n    b\n\n2. c\n"},
		"wrapped number":    {"exit code\n64. Next\n", "exit code\n64. Next\n"},
		"code in an item":   {"1. a\n   ```\n   - b\n     c\n   ```\n", "1. a\n    ```\n    - b\n      c\n    ```\n"},
		"code stays":        {"```\nx\n- `a\\|b`\n```\n", "```\nx\n- `a\\|b`\n```\n"},
		"pipes in a table":  {"| `a\\|b` | c\\|d |\n", "| `a|b` | c\\|d |\n"},
		"text after a list": {"- a\n\nb\n", "- a\n\nb\n"},
	} {
		if got := forGenerator(c.page); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSourcesAndFoldersGetPages(t *testing.T) {
	pages := pagesOf([]manual.File{
		{Path: ".github/ci.yml", Content: []byte("on: push\n")},
		{Path: "docs/a.md", Content: []byte("[1](../raft) [2](../.github/ci.yml) [3](b.md#x) [4](../sim/)\n")},
		{Path: "docs/b.md"},
		{Path: "raft/node.go", Content: []byte("// ```\n")},
		{Path: "sim/README.md"},
	})
	for page, want := range map[string]string{
		"docs/a.md":            "[1](../raft/index.md) [2](../dot-github/ci.yml.md) [3](../docs/b.md#x) [4](../sim/README.md)\n",
		"dot-github/ci.yml":    "on: push\n",
		"dot-github/ci.yml.md": "[The plain file](ci.yml)\n\n```yml\non: push\n```\n",
		"raft/index.md":        "- [`node.go`](../raft/node.go.md)\n",
		"raft/node.go.md":      "````go\n// ```\n````\n",
	} {
		if !strings.Contains(pages[page], want) {
			t.Errorf("%s is %q, which lacks %q", page, pages[page], want)
		}
	}
}

func TestNavigationHasEachPageOnce(t *testing.T) {
	files, err := manual.Collect("../../..")
	if err != nil {
		t.Fatal(err)
	}
	nav, err := json.Marshal(navigation(files))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if !f.IsPage() || !strings.HasPrefix(f.Path, "docs/") {
			continue
		}
		if got := strings.Count(string(nav), `"`+f.Path+`"`); got != 1 {
			t.Errorf("the navigation has %s %d times, want 1: begin one item or row of an index with the page's link", f.Path, got)
		}
	}
}

func TestWithTabs(t *testing.T) {
	const code, inTab = "```\n# a\n\n**Go**\n```\n\n", "    ```\n    # a\n\n    **Go**\n    ```\n\n"
	for name, c := range map[string]struct{ page, want string }{
		"bold labels, then shared text": {
			"**Go**\n\n" + code + "more\n\n**curl.** text\n\n" + code + "<!-- x -->\n" + code + "shared\n\n" + code,
			"\n===! \"Go\"\n\n" + inTab + "    more\n\n\n=== \"curl\"\n\n    text\n\n" + inTab + "    <!-- x -->\n" + inTab + "shared\n\n" + code,
		},
		"plain labels": {
			"Node, with x:\n\n" + code + "curl and jq:\n\n" + code,
			"\n===! \"Node\"\n\n    Node, with x:\n\n" + inTab + "\n=== \"curl\"\n\n    curl and jq:\n\n" + inTab,
		},
		"a repeated language": {
			strings.Repeat("**Go**\n"+code+"**Java**\n"+code, 2),
			strings.Repeat("\n===! \"Go\"\n\n"+inTab+"\n=== \"Java\"\n\n"+inTab, 2),
		},
	} {
		if got := withTabs(c.page); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	for _, page := range []string{"**Go**\n\n" + code + "## Next\n\n**Java**\n\n" + code, "**Go.** a\n\n**Java.** b\n"} {
		if got := withTabs(page); got != page {
			t.Errorf("%q became %q", page, got)
		}
	}
}

func TestAdjust(t *testing.T) {
	for html, want := range map[string]string{
		`<p>a-b <code>get --keys-only</code></p>`:              `<p>a-b <code>get <span class="name">--keys-only</span></code></p>`,
		`<table><td><a href="a-b">-w</a> - x</td></table>`:     `<table><td><a href="a-b"><span class="name">-w</span></a> - x</td></table>`,
		`<pre><span></span><code>get --prefix</code></pre>`:    `<pre><span></span><code>get --prefix</code></pre>`,
		`<p><img alt="a plot" src="../plots/wal-1.svg" /></p>`: `<p><a href="../plots/wal-1.svg"><img alt="a plot" src="../plots/wal-1.svg" /></a></p>`,
	} {
		if got := adjust(html); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestManualFollowsTheConventions finds the mistakes that the generator accepts: keywords that would be lost, and
// a language's code that would appear in another language's tab.
func TestManualFollowsTheConventions(t *testing.T) {
	files, err := manual.Collect("../../..")
	if err != nil {
		t.Fatal(err)
	}
	keywords, language := regexp.MustCompile(`(?im)^ *<!-- *search *:`), regexp.MustCompile(`^\*\*`+languages+`\b`)
	for _, f := range files {
		if !f.IsPage() {
			continue
		}
		blocks := blocksOf(string(f.Content))
		for i, b := range blocks {
			afterHeading := i > 0 && strings.HasPrefix(blocks[i-1], "#")
			if !isCode(b) && keywords.MatchString(b) && !(afterHeading && keywordComment.MatchString(b)) {
				t.Errorf("%s: write one line <!-- search: a, b --> after the heading, not %q", f.Path, b)
			}
			if f.Path == "docs/clients.md" && language.MatchString(b) && languageOf(b) == "" {
				t.Errorf("%s: the site can't make a tab of %q: put only the language in bold", f.Path, b)
			}
		}
	}
	pages := pagesOf(files)
	if !strings.Contains(pages["docs/uses/lock.md"], "`# prints soon:` means") {
		t.Errorf("the page on locks lacks the legend: end %s with the section %q", guideIndex, legendHeading)
	}
}

// The test of the manual runs the README's commands.
func TestHomePageHasACommandOfTheReadme(t *testing.T) {
	home, err := theme.ReadFile("theme/home.html")
	if err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`<code>(.+)</code>`).FindSubmatch(home)[1]
	if !strings.Contains(string(readme), "```sh\n"+string(command)+" ") {
		t.Errorf("no block of the README begins with %s", command)
	}
}
