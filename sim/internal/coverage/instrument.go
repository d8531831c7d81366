package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/holdfast-db/holdfast/sim/internal/site"
)

// registration is the text of a file that adds another file's counters to counters.Files. Its arguments are the package,
// the other file's name, and the variable with the counters.
const registration = `package %s

import registry "github.com/holdfast-db/holdfast/sim/laboratory/counters"

func init() {
	registry.Files = append(registry.Files, registry.File{Name: %q, Counts: %[3]s.Count[:], Positions: %[3]s.Pos[:]})
}
`

func engineFiles() (files []string, err error) {
	for _, dir := range site.Engine {
		pkg, err := build.ImportDir(dir, 0)
		if err != nil {
			return nil, err
		}
		for _, name := range pkg.GoFiles {
			files = append(files, path.Join(dir, name))
		}
	}
	return files, nil
}

// runInstrumented repeats this command with an instrumented engine, or writes that program to a file.
func runInstrumented(binary string) error {
	dir, err := os.MkdirTemp("", "holdfast-coverage-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := instrument(dir)
	if err != nil {
		return err
	}
	if binary != "" {
		return goCommand("build", "-overlay", overlay, "-o", binary, "./"+home)
	}
	return goCommand(append([]string{"run", "-overlay", overlay, "./" + home}, os.Args[1:]...)...)
}

// instrument writes the engine's files with counters, and a registration for each file.
func instrument(dir string) (overlay string, err error) {
	files, err := engineFiles()
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for i, file := range files {
		name := fmt.Sprint("Cover", i)
		replace[file] = filepath.Join(dir, name+".go")
		if err := goCommand("tool", "cover", "-mode=set", "-var", name, "-o", replace[file], file); err != nil {
			return "", err
		}
		added := strings.TrimSuffix(file, ".go") + "_counters.go"
		replace[added] = filepath.Join(dir, name+"_counters.go")
		code := fmt.Appendf(nil, registration, path.Base(path.Dir(file)), file, name)
		if err := os.WriteFile(replace[added], code, 0o600); err != nil {
			return "", err
		}
	}
	overlay = filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	return overlay, errors.Join(err, os.WriteFile(overlay, text, 0o600))
}

func goCommand(args ...string) error {
	c := exec.Command("go", args...)
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	return c.Run()
}
