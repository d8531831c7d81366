package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// suitePackages begins the suites' import paths.
const suitePackages = "go.etcd.io/etcd/tests/v3/"

// suite is etcd's test binary with the files that it needs:
//
//	DIR/bin/{etcd,etcdctl,etcdutl}   etcd is Holdfast, unless -etcd
//	DIR/SUITE.test
//	DIR/work/SUITE                   its working folder
//	DIR/work/fixtures                certificates and keys, which it expects there
type suite struct {
	options
}

func (s *suite) binary() string { return s.path(s.suite + ".test") }

func (s *suite) workDir() string { return s.path("work", s.suite) }

func (s *suite) path(elements ...string) string {
	return filepath.Join(append([]string{s.dir}, elements...)...)
}

func (s *suite) build() error {
	for _, dir := range []string{s.path("bin"), s.workDir(), s.logs} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	server := []string{"build", "-C", "../..", "-o", s.path("bin", "etcd"), "./cmd/holdfast"}
	if s.etcd {
		server = []string{"build", "-o", s.path("bin", "etcd"), "go.etcd.io/etcd/server/v3"}
	}
	tags := "e2e"
	if s.proxy {
		tags += ",cluster_proxy"
	}
	tests := []string{"test", "-c", "-tags", tags, "-o", s.binary(), suitePackages + s.suite}
	if s.suite == "integration" {
		overlay, err := s.integrationOverlay()
		if err != nil {
			return err
		}
		tests = append(tests[:len(tests)-1], "-vet=off", "-overlay", overlay, "./integration")
	}
	for _, args := range [][]string{
		server,
		{"build", "-o", s.path("bin", "etcdctl"), "go.etcd.io/etcd/etcdctl/v3"},
		{"build", "-o", s.path("bin", "etcdutl"), "go.etcd.io/etcd/etcdutl/v3"},
		tests,
	} {
		if _, err := run("go", slices.Insert(args, len(args)-1, "-ldflags=-w")...); err != nil { // linking DWARF is slow
			return err
		}
	}
	return errors.Join(s.copyFixtures(), s.copySample())
}

// rootModule has etcd's sample configuration file, with which the suite of the process starts a
// server. The Go module proxy doesn't offer each release of this module, so it has a version of its
// own.
const rootModule = "go.etcd.io/etcd/v3@v3.7.5"

// copySample copies that file to where the suite expects it.
func (s *suite) copySample() error {
	text, err := run("go", "mod", "download", "-json", rootModule)
	if err != nil {
		return err
	}
	var module struct{ Dir string }
	if err := json.Unmarshal([]byte(text), &module); err != nil {
		return err
	}
	const name = "etcd.conf.yml.sample"
	content, err := os.ReadFile(filepath.Join(module.Dir, name))
	if err != nil {
		return err
	}
	return os.WriteFile(s.path(name), content, 0o644)
}

// sourceDir returns the suite's directory in the module cache.
func (s *suite) sourceDir() (string, error) {
	dir, err := run("go", "list", "-find", "-f", "{{.Dir}}", suitePackages+s.suite)
	return strings.TrimSpace(dir), err
}

// copyFixtures copies certificates and keys, since the suite writes beside them and the module
// cache is read-only.
func (s *suite) copyFixtures() error {
	dir, err := s.sourceDir()
	if err != nil {
		return err
	}
	from, to := filepath.Join(filepath.Dir(dir), "fixtures"), s.path("work", "fixtures")
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(from), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(from, path))
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, path), content, 0o600)
	})
}

// list returns the names of the top-level tests that match.
func (s *suite) list(pattern *regexp.Regexp) (tests []string, err error) {
	out, err := run(s.binary(), "-test.list", ".")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(out) {
		if name := strings.TrimSpace(line); strings.HasPrefix(name, "Test") && pattern.MatchString(name) {
			tests = append(tests, name)
		}
	}
	return tests, nil
}

func run(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, stderr.String())
	}
	return string(out), nil
}
