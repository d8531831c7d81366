package options

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-db/holdfast/internal/base/userfile"
)

// A shell expands "~" only at the start of a word, so not in --data-dir=~/hf, and nothing expands it in a file. The
// path keeps its meaning, because a member may already have its data there.

func beginsWithTilde(path string) bool { return path == "~" || strings.HasPrefix(path, "~/") }

func (r *row) isPath() bool {
	return strings.HasSuffix(r.Name, "-dir") || strings.HasSuffix(r.Name, "-file") || r.Name == "log-outputs"
}

// checkLocalDir refuses a URL in place of a directory, unless a member may already have its data under that name.
func (r *row) checkLocalDir() error {
	if !strings.HasSuffix(r.Name, "-dir") {
		return nil
	}
	if _, err := os.Stat(r.text); err == nil {
		return nil
	}
	return userfile.CheckLocal(r.text)
}

func (r *row) tildeWarning() string {
	warning := fmt.Sprintf("%s: %s is in the working directory; %s", r.spelling(), r.text, tildeRemedy(r.text))
	if strings.HasSuffix(r.Name, "-dir") {
		warning += fmt.Sprintf(", and first move any data of the stopped member there from ./%s", r.text)
	}
	return warning
}

func tildeRemedy(path string) string {
	const remedy = `only a shell expands "~", so for the home directory write `
	home, err := os.UserHomeDir()
	if err != nil { // a service may have none
		return remedy + "the full path"
	}
	return remedy + filepath.Join(home, path[1:])
}
