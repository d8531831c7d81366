package main

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
)

//go:embed requirements.txt
var requirements []byte

// scripts are the npm packages that the theme would otherwise load from the Internet, each time that a page opens.
var scripts = []struct{ name, version, file string }{
	{"mermaid", "12.4.1", "dist/mermaid.min.js"}, // Mermaid 13 ignores the theme's colors, so its arrows vanish on the dark page
	{"iframe-worker", "1.0.4", "shim/index.js"},
}

// addScripts copies each script and its license to a folder in dir. The downloads stay in tools for the next build.
func addScripts(tools, dir string) error {
	for _, s := range scripts {
		archive := s.name + "-" + s.version + ".tgz"
		if _, err := os.Stat(filepath.Join(tools, archive)); err != nil {
			if err := run(tools, "npm", "pack", "--loglevel=error", s.name+"@"+s.version); err != nil {
				return err
			}
		}
		for _, file := range []string{s.file, "LICENSE"} {
			content, err := exec.Command("tar", "-xzOf", filepath.Join(tools, archive), "package/"+file).Output()
			if err != nil {
				return fmt.Errorf("tar can't read %s from %s: delete %s, and try again: %w", file, archive, tools, err)
			}
			if err := writeFile(filepath.Join(dir, s.name, path.Base(file)), content); err != nil {
				return err
			}
		}
	}
	return nil
}

// generate installs the generator in a virtual environment in tools, and runs it. pip needs no network once the pinned
// versions are installed.
func generate(tools, project string) error {
	if err := writeFile(filepath.Join(tools, "requirements.txt"), requirements); err != nil {
		return err
	}
	programs := filepath.Join(tools, "python", "bin")
	if _, err := os.Stat(filepath.Join(programs, "pip")); err != nil {
		if err := run(tools, "python3", "-m", "venv", "python"); err != nil {
			return fmt.Errorf("the generator needs Python 3.15 or later, with the module venv: %w", err)
		}
	}
	if err := run(tools, filepath.Join(programs, "pip"), "install", "--quiet", "--disable-pip-version-check", "--requirement", "requirements.txt"); err != nil {
		return err
	}
	return run(project, filepath.Join(programs, "zensical"), "build", "--strict")
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	return nil
}
