package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

func main() {
	out := flag.String("out", "bin/packages", "output directory for the packages; it is emptied first")
	platforms := flag.String("platforms", "linux/amd64", "space-separated GOOS/GOARCH pairs")
	flag.Parse()
	if err := run(*out, strings.Fields(*platforms)); err != nil {
		fmt.Fprintln(os.Stderr, "packaging:", err)
		os.Exit(1)
	}
}

func run(out string, platforms []string) (err error) {
	temp, err := os.MkdirTemp("", "packaging")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()
	source := filepath.Join(temp, "source")
	if err := checkout(source); err != nil {
		return err
	}
	own := filepath.Join(temp, "own") // tells its help on this machine
	if err := compile(source, own, runtime.GOOS, runtime.GOARCH); err != nil {
		return err
	}
	version, err := versionOf(own)
	if err != nil {
		return err
	}
	texts, err := textsOf(own)
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(out), os.MkdirAll(out, 0o755)); err != nil {
		return err
	}
	for _, platform := range platforms {
		system, arch, _ := strings.Cut(platform, "/")
		binary := filepath.Join(temp, system+"-"+arch)
		if err := compile(source, binary, system, arch); err != nil {
			return err
		}
		p, err := newRelease(source, binary, version, system, arch, texts)
		if err != nil {
			return err
		}
		if err := p.write(out); err != nil {
			return err
		}
	}
	return writeSums(out)
}

// checkout clones the commit that is checked out.
func checkout(to string) error {
	if out, err := exec.Command("git", "status", "--porcelain").Output(); err == nil && len(out) > 0 {
		fmt.Fprintln(os.Stderr, "packaging: uncommitted changes are not included")
	}
	root, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return fmt.Errorf("packages are built from a commit, but this directory is not a git checkout: %w", err)
	}
	return command("", nil, "git", "clone", "--quiet", strings.TrimSpace(string(root)), to)
}

// compile builds the server with nothing of this machine in it.
func compile(source, binary, system, arch string) error {
	fmt.Fprintf(os.Stderr, "building for %s on %s …\n", system, arch)
	env := []string{"CGO_ENABLED=0", "GOOS=" + system, "GOARCH=" + arch, "GOFLAGS=", "GOEXPERIMENT=", "GOAMD64=v1", "GOARM64=v8.0", "GOARM=7", "GOWORK=off"}
	return command(source, env, "go", "build", "-trimpath", "-pgo=cmd/holdfast/cpu.pgo", "-buildvcs=true", "-ldflags=-s -w", "-o", binary, "./cmd/holdfast")
}

func command(dir string, env []string, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// writeSums writes SHA256SUMS, which "sha256sum --check" reads.
func writeSums(dir string) error {
	files, err := os.ReadDir(dir) // in the order of their names
	if err != nil {
		return err
	}
	var sums bytes.Buffer
	for _, f := range files {
		content, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), f.Name())
	}
	fmt.Print(sums.String())
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), sums.Bytes(), 0o644)
}
