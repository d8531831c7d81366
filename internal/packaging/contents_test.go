package main

import (
	"archive/zip"
	"flag"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var binary = flag.String("binary", "", "absolute path of a holdfast to put in the test's packages, in place of an empty program")

const repository = "../.."

// A reader of an archive or a package has no checkout, so every link and every path that the program prints must lead
// to a file in there.
func TestManualIsComplete(t *testing.T) {
	t.Setenv("SOURCE_DATE_EPOCH", "1700000000")
	program, printed := programToPack(t), printedPaths(t)
	for name, unpack := range map[string]func(*testing.T, string) fs.FS{"tar": unpackedTar, "zip": unpackedZip, "deb": unpackedDeb} {
		t.Run(name, func(t *testing.T) {
			root := unpack(t, program)
			checkLinks(t, root)
			checkRunbooks(t, root)
			for file, printer := range printed {
				if _, err := fs.Stat(root, file); err != nil {
					t.Errorf("%s names %s, which isn't shipped: correct the path, or add it to the roots of package manual", printer, file)
				}
			}
			if _, err := fs.Stat(root, "deploy/grafana/holdfast.json"); err != nil {
				t.Error(err)
			}
		})
	}
}

func programToPack(t *testing.T) string {
	if *binary != "" {
		return *binary
	}
	program := filepath.Join(t.TempDir(), "empty")
	must(t, command("", nil, "go", "build", "-buildvcs=false", "-o", program, "./testdata/empty"))
	return program
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func releaseFor(t *testing.T, system, program string) *release {
	r, err := newRelease(repository, program, "1.2.3", system, "amd64", nil)
	must(t, err)
	return r
}

func unpackedTar(t *testing.T, program string) fs.FS {
	r, dir := releaseFor(t, "linux", program), t.TempDir()
	must(t, r.writeArchive(filepath.Join(dir, "a.tar.gz")))
	must(t, command(dir, nil, "tar", "-xzf", "a.tar.gz"))
	return os.DirFS(filepath.Join(dir, r.name()))
}

func unpackedZip(t *testing.T, program string) fs.FS {
	r, file := releaseFor(t, "windows", program), filepath.Join(t.TempDir(), "a.zip")
	must(t, r.writeZip(file))
	archive, err := zip.OpenReader(file)
	must(t, err)
	t.Cleanup(func() { archive.Close() })
	root, err := fs.Sub(archive, r.name())
	must(t, err)
	return root
}

func unpackedDeb(t *testing.T, program string) fs.FS {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("NOT SEEN: the contents of the .deb, for which this needs dpkg-deb")
	}
	dir := t.TempDir()
	must(t, releaseFor(t, "linux", program).writePackage(dir, "deb"))
	must(t, command(dir, nil, "dpkg-deb", "--extract", "holdfast_1.2.3-1_amd64.deb", "root"))
	return os.DirFS(filepath.Join(dir, "root/usr/share/doc/holdfast"))
}

func textOf(t *testing.T, root fs.FS, name string) string {
	t.Helper()
	text, err := fs.ReadFile(root, name)
	must(t, err)
	return string(text)
}

var (
	fencedBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	// anyLink also matches the forms that package manual doesn't follow, so that a page that begins to use them fails.
	anyLink = regexp.MustCompile(`(?m)(?:\]\(|\bsrc="|\bhref="|^\[[^]^]+\]: )([^\s)"#]+)`)
)

func checkLinks(t *testing.T, root fs.FS) {
	links := 0
	must(t, fs.WalkDir(root, ".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(page) != ".md" {
			return err
		}
		for _, m := range anyLink.FindAllStringSubmatch(fencedBlock.ReplaceAllString(textOf(t, root, page), ""), -1) {
			links++
			if _, err := fs.Stat(root, path.Join(path.Dir(page), m[1])); err != nil && !strings.Contains(m[1], ":") {
				t.Errorf("%s links to %s, which isn't shipped", page, m[1])
			}
		}
		return nil
	}))
	if links < 1000 {
		t.Errorf("only %d links were found", links)
	}
}

// checkRunbooks checks that each alert links the section of the installed manual that has the alert's name.
func checkRunbooks(t *testing.T, root fs.FS) {
	runbooks := textOf(t, root, "docs/monitoring.md")
	for _, file := range []string{"deploy/prometheus/rules.yaml", "deploy/prometheus/archive-rules.yaml"} {
		alerts := strings.Split(textOf(t, root, file), "- alert: ")[1:]
		if len(alerts) == 0 {
			t.Errorf("no alert was found in %s", file)
		}
		for _, rule := range alerts {
			name, _, _ := strings.Cut(rule, "\n")
			if want := "runbook_url: file://" + docDir + "/docs/monitoring.md#" + strings.ToLower(name) + "\n"; !strings.Contains(rule, want) {
				t.Errorf("%s: %s lacks the annotation %s", file, name, want)
			}
			if !strings.Contains(runbooks, "\n### "+name+"\n") {
				t.Errorf("docs/monitoring.md has no section %s", name)
			}
		}
	}
}

// manualPath matches a path in the manual's own folders, and a page in the folders of the code.
var manualPath = regexp.MustCompile(`(?:^|[^\w/.-]|\\n|` + docDir + `/)((?:docs|deploy|examples)/[\w./-]*\w|(?:sim|bench|course|internal|test)/[\w/-]+\.md|(?:DESIGN|CONTRIBUTING|SECURITY)\.md)`)

// printedPaths returns the paths in the program's strings, embedded files and deployment files, each with a file that names it.
func printedPaths(t *testing.T) map[string]string {
	const format = `{{if and .Module .Module.Main}}{{range .GoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}`
	out, err := exec.Command("go", "list", "-C", repository, "-deps", "-f", format, "./cmd/holdfast").Output()
	must(t, err)
	files, err := filepath.Glob(repository + "/deploy/*/*")
	must(t, err)
	paths := map[string]string{}
	for _, file := range append(files, strings.Split(strings.TrimSpace(string(out)), "\n")...) {
		text, err := os.ReadFile(file)
		must(t, err)
		if filepath.Ext(file) == ".go" {
			text = stringsOf(text)
		}
		for _, m := range manualPath.FindAllSubmatch(text, -1) {
			paths[string(m[1])] = file
		}
	}
	if len(paths) < 15 {
		t.Fatalf("only %d printed paths were found", len(paths))
	}
	t.Logf("%d printed paths", len(paths))
	return paths
}

// stringsOf returns the string literals of a Go file, one after the other.
func stringsOf(source []byte) (literals []byte) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for {
		switch _, kind, text := s.Scan(); kind {
		case token.EOF:
			return literals
		case token.STRING:
			literals = append(literals, text...)
		}
	}
}
