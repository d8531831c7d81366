package library

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func readPage(t *testing.T, page string) string {
	text, err := os.ReadFile(filepath.Join(root, page))
	must(t, err)
	return string(text)
}

// squeeze makes code comparable regardless of indentation.
func squeeze(code string) string { return strings.Join(strings.Fields(code), " ") }

// TestGoBlocksAreTestedCode requires each Go block of the pages to be an excerpt of code that a test runs.
func TestGoBlocksAreTestedCode(t *testing.T) {
	var tested strings.Builder
	for _, pattern := range []string{"sim/consensus/harness/example_test.go", "*/*example_test.go", "course/crashtest/example_test.go",
		"course/crashtest/engines/*/*_test.go", "server/servertest/*_test.go", "test/library/testdata/user/*_test.go"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		must(t, err)
		for _, file := range files {
			code, err := os.ReadFile(file)
			must(t, err)
			tested.WriteString(squeeze(string(code)))
		}
	}
	for _, page := range []string{"docs/reference/library.md", "docs/lab/simulate-your-code.md", "docs/lab/protocols.md", "docs/lab/crashtest.md"} {
		blocks := regexp.MustCompile("(?ms)^```go\r?\n(.*?)^```").FindAllStringSubmatch(readPage(t, page), -1)
		if len(blocks) == 0 {
			t.Fatalf("%s has no Go block", page)
		}
		for _, block := range blocks {
			if !strings.Contains(tested.String(), squeeze(block[1])) {
				t.Errorf("no example or test contains this block of %s:\n%s", page, block[1])
			}
		}
	}
}

// TestPageNamesEveryPackage requires the page to say what each importable package is for.
func TestPageNamesEveryPackage(t *testing.T) {
	cmd := exec.Command("go", "list", "-e", "-find", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	cmd.Dir = root
	out, err := cmd.Output()
	must(t, err)
	page := readPage(t, "docs/reference/library.md")
	for importPath := range strings.FieldsSeq(string(out)) {
		name := strings.TrimPrefix(importPath, "github.com/holdfast-db/holdfast/")
		if !strings.Contains(importPath+"/", "/internal/") && !namesPackage(page, name) {
			t.Errorf("docs/reference/library.md doesn't mention package %s", name)
		}
	}
}

// namesPackage reports whether a page quotes a package's path, or a pattern such as `bench/...` that matches the path.
func namesPackage(page, name string) bool {
	for tree := name; tree != "."; tree = path.Dir(tree) {
		if strings.Contains(page, "`"+tree+"/...`") {
			return true
		}
	}
	return strings.Contains(page, "`"+name+"`")
}
