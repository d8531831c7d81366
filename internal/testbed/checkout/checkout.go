// Package checkout finds the source tree of Holdfast, for commands and tests that build or read it.
package checkout

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ModulePath is the import path of this module.
const ModulePath = "github.com/holdfast-db/holdfast"

// Root returns the root of the checkout that contains the working directory. It skips nested modules.
func Root() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		b, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		if first, _, _ := strings.Cut(string(b), "\n"); err == nil && strings.TrimSpace(first) == "module "+ModulePath {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("run it inside a checkout of %s (%s is not in one)", ModulePath, start)
		}
	}
}
