package lint

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// elsewhere are files that documents and comments name and that are not in the project.
var elsewhere = map[string]string{
	"cluster.yaml":                   "written by holdfast init",
	"prod/cluster.yaml":              "written by holdfast init",
	"/etc/holdfast/holdfast.yaml":    "installed by a package",
	"bin/manual/index.html":          "written by make manual",
	"api/etcdserverpb/rpc.proto":     "etcd's",
	"api/v3rpc/rpctypes/error.go":    "etcd's",
	"go.yaml":                        "the start of a module path",
	"maintenance_auth_test.go":       "etcd's",
	"server/etcdserver/v3_server.go": "etcd's",
	"server/storage/wal/decoder.go":  "etcd's",
	"snap/db.go":                     "etcd's",
	"failure.txt":                    "written by package crashtest",
	"history.txt":                    "Jepsen's",
	"known_SUITE.txt":                "SUITE stands for a name",
	"seed-7.stacks.txt":              "written by the simulator",
	"seed-N.html":                    "written by the simulator",
	"seed-N.stacks.txt":              "written by the simulator",
}

// ofOthers are documents that name functions of other systems.
var ofOthers = regexp.MustCompile(`^docs/(clients\.md|zookeeper\.md|uses/|reference/(comparison|locks)\.md)`)

var (
	placeInCode = regexp.MustCompile(`([\w./-]+\.go):([A-Za-z_][\w.]*\w)`)
	// placesInCode continues: `raft/election.go:campaign`, `becomePreCandidate` and `tally`.
	placesInCode = regexp.MustCompile("([\\w./-]+\\.go):[\\w.]+`((?:(?:,| and|, and) `[\\w.]+`)+)")
	fileName     = regexp.MustCompile(`(?:^|[\s"(\[` + "`" + `])([\w./*-]*[\w*]\.(?:go|md|txt|sh|proto|html|hex|yml|yaml|mod))\b`)
	goName       = regexp.MustCompile(`^(\w+)(?:\.(\w+))?(?:\.(\w+))?(?:\(\))?$`)
	mixedCase    = regexp.MustCompile(`[a-z][A-Z]|^[A-Z][a-z]`)
)

// TestDocumentsNameFilesAndCode looks at what Markdown documents show as code: a file exists, file.go:name is declared in
// it (a function, Type.Method, a type, a constant or a variable), and a name in the case of Go's is one.
func TestDocumentsNameFilesAndCode(t *testing.T) {
	p := readTree(t)
	for _, document := range p.files {
		if !strings.HasSuffix(document, ".md") {
			continue
		}
		text := readProject(t, document)
		folder := path.Dir(document)
		for _, m := range placeInCode.FindAllStringSubmatch(text, -1) {
			if problem := p.checkPlace(folder, m[1], m[2]); problem != "" {
				t.Errorf("%s: %s: %s", document, m[0], problem)
			}
		}
		for _, m := range placesInCode.FindAllStringSubmatch(text, -1) {
			for _, name := range inlineCode.FindAllStringSubmatch(m[2], -1) {
				if problem := p.checkPlace(folder, m[1], name[1]); problem != "" {
					t.Errorf("%s: %s in %s: %s", document, name[0], m[1], problem)
				}
			}
		}
		for _, m := range inlineCode.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			for _, name := range p.missingFiles(folder, m[1]) {
				t.Errorf("%s: there is no file %s", document, name)
			}
			if name := p.missingName(m[1]); name != "" && !ofOthers.MatchString(document) {
				t.Errorf("%s: `%s`: no Go code has the name %s", document, m[1], name)
			}
		}
	}
}

// checkPlace describes the error in the citation file.go:name, or returns "".
func (p *tree) checkPlace(folder, file, name string) string {
	files := p.find(folder, file)
	if len(files) == 0 {
		return "there is no such file"
	}
	if !slices.ContainsFunc(files, func(file string) bool { return p.declared[file][name] }) {
		return fmt.Sprintf("%s declares no %s", strings.Join(files, ", "), name)
	}
	return ""
}

func (p *tree) missingFiles(folder, text string) (missing []string) {
	for _, m := range fileName.FindAllStringSubmatch(text, -1) {
		if elsewhere[m[1]] == "" && len(p.find(folder, m[1])) == 0 {
			missing = append(missing, m[1])
		}
	}
	return missing
}

// missingName returns the part of a name in Go's case that no Go code has, "" for none and for what is no such name.
func (p *tree) missingName(code string) string {
	if m := goName.FindStringSubmatch(code); m != nil && !fileName.MatchString(code) {
		for _, name := range m[1:] {
			if mixedCase.MatchString(name) && !p.used[name] {
				return name
			}
		}
	}
	return ""
}

// vague is a citation without its file's name: (design, "Identity").
var vague = regexp.MustCompile(`\b([a-z][a-z-]+), (?:"[^"]+"\)|steps? \d|\w+\))`)

// TestCommentsNameFiles looks at comments of Go code: the files that they name are there, and a document is cited by its
// file's name.
func TestCommentsNameFiles(t *testing.T) {
	p := readTree(t)
	titles := map[string]string{}
	for _, file := range p.files {
		if title, ok := strings.CutSuffix(path.Base(file), ".md"); ok {
			titles[strings.ToLower(title)] = file
		}
	}
	for file, comments := range p.comments {
		if strings.HasPrefix(file, "test/lint/") { // examples of these very rules
			continue
		}
		for _, c := range comments {
			for _, name := range p.missingFiles(path.Dir(file), c.text) {
				t.Errorf("%s:%d: the comment names %s, which is not there", file, c.line, name)
			}
			for _, m := range vague.FindAllStringSubmatch(strings.Join(strings.Fields(c.text), " "), -1) {
				if document := titles[m[1]]; document != "" {
					t.Errorf("%s:%d: the comment cites %q: name the file, such as %s", file, c.line, m[0], document)
				}
			}
		}
	}
}

func TestWrongNamesAreSeen(t *testing.T) {
	p := &tree{files: []string{"README.md", "raft/README.md", "raft/election.go", "member/replica/core.go"}, declared: map[string]map[string]bool{}, used: map[string]bool{}, comments: map[string][]comment{}}
	if err := p.addGo("raft/election.go", []byte("package raft\nfunc (n *Node) campaign() {}\nfunc start() {}\ntype Node struct{ lastIndex int }")); err != nil {
		t.Fatal(err)
	}
	for place, want := range map[string]string{
		"raft/election.go:campaign": "", "election.go:Node.campaign": "", "raft/election.go:start": "", "election.go:Node": "",
		"raft/election.go:Node.start": "raft/election.go declares no Node.start", "raft/vote.go:start": "there is no such file",
		"raft/election.go:lastIndex": "raft/election.go declares no lastIndex",
	} {
		m := placeInCode.FindStringSubmatch("(see `" + place + "`).")
		if got := p.checkPlace("docs", m[1], m[2]); got != want {
			t.Errorf("%s: %q, want %q", place, got, want)
		}
	}
	for code, want := range map[string]string{"Node.lastIndex": "", "raft.Node": "", "raft.Core": "Core", "firstIndex()": "firstIndex", "--flag": "", "a value": "", "core.go": ""} {
		if got := p.missingName(code); got != want {
			t.Errorf("%s: %q, want %q", code, got, want)
		}
	}
	if got := p.missingFiles("raft", "election.go, ../member/replica/core.go, raft/*.go and `vote.go`, (vote.md)."); !slices.Equal(got, []string{"vote.go", "vote.md"}) {
		t.Errorf("missing %q", got)
	}
	if vague.FindString(`it is (design, "Identity")`) == "" || vague.FindString("two files, three folders") != "" {
		t.Error("citations without a file's name are not told apart")
	}
	if got := p.find("raft", "README.md"); !slices.Equal(got, []string{"README.md", "raft/README.md"}) {
		t.Errorf("found %q", got)
	}
}

// TestFileListsAreComplete requires a package comment with the section "Files by subject" to name each source file there.
func TestFileListsAreComplete(t *testing.T) {
	p, lists := readTree(t), 0
	for _, doc := range p.files {
		if path.Base(doc) != "doc.go" {
			continue
		}
		_, list, found := strings.Cut(readProject(t, doc), "// # Files by subject\n")
		if !found {
			continue
		}
		lists++
		list, _, _ = strings.Cut(list, "// # ")
		for _, file := range p.files {
			source := path.Dir(file) == path.Dir(doc) && path.Ext(file) == ".go" && !strings.HasSuffix(file, "_test.go")
			if source && file != doc && !strings.Contains(list, " "+path.Base(file)) {
				t.Errorf("%s omits %s: add the file to the section \"Files by subject\"", doc, path.Base(file))
			}
		}
	}
	if lists == 0 {
		t.Error("no package comment has the section")
	}
}
