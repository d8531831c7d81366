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

	"github.com/holdfast-db/holdfast/sim/internal/site"
)

// fileCounters are the variables that `go tool cover` adds to a file. A block has three elements in positions: its first
// line, its last line, and its two columns.
type fileCounters struct {
	file              string
	counts, positions []uint32
}

// counters is empty unless the engine is instrumented. The counters of `go build -cover` can't be read after each run.
var counters []fileCounters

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

// instrument writes the engine's files with counters, and a file that sets the variable counters.
func instrument(dir string) (overlay string, err error) {
	files, err := engineFiles()
	if err != nil {
		return "", err
	}
	list, code := filepath.Join(dir, "counters.go"), "package main\n"
	replace := map[string]string{home + "/counters.go": list}
	for _, pkg := range site.Engine {
		code += fmt.Sprintf("import %q\n", site.Module+pkg)
	}
	for i, file := range files {
		name := fmt.Sprint("Cover", i)
		replace[file] = filepath.Join(dir, name+".go")
		if err := goCommand("tool", "cover", "-mode=set", "-var", name, "-o", replace[file], file); err != nil {
			return "", err
		}
		code += fmt.Sprintf("func init() { c := &%s.%s; counters = append(counters, fileCounters{%q, c.Count[:], c.Pos[:]}) }\n",
			path.Base(path.Dir(file)), name, file)
	}
	overlay = filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	return overlay, errors.Join(err, os.WriteFile(list, []byte(code), 0o600), os.WriteFile(overlay, text, 0o600))
}

func goCommand(args ...string) error {
	c := exec.Command("go", args...)
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	return c.Run()
}
