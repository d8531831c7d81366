package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// Windows returns ENOENT and ENOTDIR, under other names.
	posixErrno = regexp.MustCompile(`errors\.Is\([^,]+, syscall\.E(?:[^N]|N[^O]|NO[^ET])\w*\)`)
	inexact    = regexp.MustCompile(`\bmath\.(Log\w*|Exp\w*|Pow|Sin|Cos|Tan|Cbrt)\(|\.(Exp|Norm)Float64\(`)
	unixOnly   = regexp.MustCompile(`_(linux|unix)\.go$`)
)

// TestPortableCode finds code that compiles for every platform and behaves differently on some.
func TestPortableCode(t *testing.T) {
	for _, p := range list(t) {
		for _, name := range p.GoFiles {
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if found := posixErrno.Find(text); found != nil && !unixOnly.MatchString(name) {
				t.Errorf("%s/%s: %s is never true on Windows; use platform.Is", p.name(), name, found)
			}
			if found := inexact.Find(text); found != nil && (p.name() == "sim" || strings.HasPrefix(p.name(), "sim/internal") || strings.HasPrefix(p.name(), "sim/consensus") || strings.HasPrefix(p.name(), "sim/operator") || p.name() == "sim/laboratory/value") {
				t.Errorf("%s/%s: the result of %s) depends on the processor; see sim/internal/random", p.name(), name, found)
			}
		}
	}
}
