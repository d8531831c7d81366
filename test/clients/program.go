package clients

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Program is a client program in another language.
type Program struct {
	Name    string
	Needs   []string   // commands
	Files   []string   // below testdata; copied without the first element of the path
	Install [][]string // commands, which run among the copies
}

// Jetcd returns a Java program whose source file and pom.xml are in testdata/jetcd. Its class path is ".:lib/*".
func Jetcd(name, source string) Program {
	return Program{
		Name: name, Needs: []string{"mvn", "javac", "java"}, Files: []string{"jetcd/pom.xml", "jetcd/" + source},
		Install: [][]string{
			{"mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory=lib"},
			{"javac", "-proc:none", "-Xlint:all,-classfile", "-Werror", "-cp", "lib/*", source},
		},
	}
}

// Installed returns the directory of the installed program, and installs it first
// if need be. The directory's name depends on the program's files.
func (p *Program) Installed(ctx context.Context, testdata string) (string, error) {
	for _, command := range p.Needs {
		if _, err := exec.LookPath(command); err != nil {
			return "", fmt.Errorf("%s needs %s: %w", p.Name, command, err)
		}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	contents := map[string][]byte{}
	for _, f := range p.Files {
		if contents[f], err = os.ReadFile(filepath.Join(testdata, f)); err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "%s %d ", f, len(contents[f]))
		sum.Write(contents[f])
	}
	dir := filepath.Join(cache, "holdfast-clients", fmt.Sprintf("%s-%x", p.Name, sum.Sum(nil)[:6]))
	done := filepath.Join(dir, "installed")
	if _, err := os.Stat(done); err == nil {
		return dir, nil
	}
	for f, content := range contents {
		_, below, _ := strings.Cut(f, "/")
		to := filepath.Join(dir, below)
		if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
			return "", err
		}
		if err := os.WriteFile(to, content, 0o600); err != nil {
			return "", err
		}
	}
	for _, command := range p.Install {
		if out, err := run(ctx, dir, command, 10*time.Minute); err != nil {
			return "", fmt.Errorf("%s cannot be installed: %v: %w\n%s", p.Name, command, err, out)
		}
	}
	return dir, os.WriteFile(done, nil, 0o600)
}

func run(ctx context.Context, dir string, command []string, limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	name := command[0]
	if strings.Contains(name, "/") {
		name = filepath.Join(dir, name)
	}
	cmd := exec.CommandContext(ctx, name, command[1:]...)
	cmd.Dir = dir
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}
