package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
)

var licenseFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([.-].*)?$`)

// licensesOf puts together the licences of Holdfast, of Go, and of each module in the binary: most ask to go along with
// their code.
func licensesOf(source string, info *debug.BuildInfo) ([]byte, error) {
	goRoot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	if err := addLicenses(&out, info.Main.Path, source); err != nil {
		return nil, err
	}
	if err := addLicenses(&out, "Go "+info.GoVersion, string(bytes.TrimSpace(goRoot))); err != nil {
		return nil, err
	}
	if err := addLicenses(&out, "Lezer, in the console", filepath.Join(source, "ctl/internal/console/web/lezer")); err != nil {
		return nil, err
	}
	for _, m := range info.Deps {
		m = used(m)
		list := exec.Command("go", "mod", "download", "-json", m.Path+"@"+m.Version)
		list.Dir = source
		answer, err := list.Output()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", list, err)
		}
		var found struct{ Dir string }
		if err := json.Unmarshal(answer, &found); err != nil {
			return nil, err
		}
		if err := addLicenses(&out, m.Path+" "+m.Version, found.Dir); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}

func addLicenses(out *bytes.Buffer, name, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	found := false
	for _, e := range entries {
		if e.IsDir() || !licenseFile.MatchString(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		found = true
		fmt.Fprintf(out, "==== %s: %s\n\n%s\n\n", name, e.Name(), bytes.TrimSpace(text))
	}
	if !found {
		return fmt.Errorf("module %s has no licence file in %s", name, dir)
	}
	return nil
}
