package platforms

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// build is the command for one platform.
type build struct {
	system, arch string
	emulator     string // a script that runs the program in its first argument; "" if the build cannot run here
	holdfast     string // a script that runs the build
}

func newBuild(t *testing.T, target string) *build {
	b, dir := &build{}, t.TempDir()
	b.system, b.arch, _ = strings.Cut(target, "/")
	binary := filepath.Join(dir, "holdfast.exe") // Windows needs the extension, and others don't mind it
	succeed(t, b.goCommand(t, "build", "cmd/holdfast", "-o", binary))
	switch target {
	case "linux/amd64":
		b.emulator = script(t, dir, "emulator", "exec")
	case "linux/arm":
		b.emulator = script(t, dir, "emulator", "exec "+need(t, "qemu-arm"))
	case "linux/arm64":
		b.emulator = script(t, dir, "emulator", "exec "+need(t, "qemu-aarch64"))
	case "windows/amd64":
		b.emulator = wine(t, dir)
	default:
		return b
	}
	b.holdfast = script(t, dir, "holdfast", fmt.Sprintf("exec %q %q", b.emulator, binary))
	return b
}

// goCommand has the compiler flags of `make package`, so that both use the same entries of the build cache.
func (b *build) goCommand(t *testing.T, subcommand, pkg string, args ...string) *exec.Cmd {
	root, err := checkout.Root()
	if err != nil {
		t.Fatal(err)
	}
	flags := []string{subcommand, "-trimpath", "-ldflags=-s -w"}
	if b.system == "windows" {
		flags = append(flags, "-ldflags=-s -w -checklinkname=0", "-overlay", classicDeletion(t, filepath.Join(root, pkg)))
	}
	cmd := exec.CommandContext(t.Context(), "go", slices.Concat(flags, args, []string{"./" + pkg})...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0", "GOOS="+b.system, "GOARCH="+b.arch, "GOARM=7")
	return cmd
}

func (b *build) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), b.holdfast, args...)
	cmd.Dir = t.TempDir()
	return cmd
}

// wine prepares a Wine installation of the test's own, and returns the script that runs programs in it.
func wine(t *testing.T, dir string) string {
	prefix := filepath.Join(dir, "wine")
	exports := fmt.Sprintf("export WINEPREFIX=%q WINEDEBUG=-all\nexec ", prefix)
	loader := script(t, dir, "emulator", exports+need(t, "wine64", "/usr/lib/wine/wine64", "wine"))
	server := script(t, dir, "wineserver", exports+need(t, "wineserver", "/usr/lib/wine/wineserver"))
	if err := os.Mkdir(prefix, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = exec.Command(server, "--kill").Run(), exec.Command(server, "--wait").Run() })
	// Wine's own processes start here and get no pipe: a command that gave them its output would never end.
	for _, cmd := range []*exec.Cmd{exec.Command(server, "--persistent"), exec.Command(loader, "wineboot", "--init")} {
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v", cmd, err)
		}
	}
	supplyRandom(t, filepath.Join(prefix, "drive_c", "windows", "system32", "bcryptprimitives.dll"))
	return loader
}

// supplyRandom writes the library from which Go's runtime takes random bytes, if Wine lacks it, as version 8.0 does. The
// library has no code: it forwards its one function to the older equivalent.
func supplyRandom(t *testing.T, library string) {
	if _, err := os.Stat(library); err == nil {
		return
	}
	definition := filepath.Join(t.TempDir(), "random.def")
	if err := os.WriteFile(definition, []byte("LIBRARY bcryptprimitives\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	succeed(t, exec.Command(need(t, "x86_64-w64-mingw32-ld"), "--shared", "-e", "0", "-o", library, definition))
}

// classicDeletion returns an overlay that adds one file to a package. The file makes os.RemoveAll take the path that Go
// has for file systems without POSIX deletion: Wine 8.0 lacks that, and says so with a status that Go does not expect.
func classicDeletion(t *testing.T, dir string) string {
	name := filepath.Base(dir)
	if name == "holdfast" {
		name = "main"
	}
	source := "package " + name + `
import _ "unsafe"
//go:linkname classicDeletion internal/syscall/windows.TestDeleteatFallback
var classicDeletion bool
func init() { classicDeletion = true }
`
	file, overlay := filepath.Join(t.TempDir(), "wine.go"), filepath.Join(t.TempDir(), "overlay.json")
	replace := fmt.Sprintf(`{"Replace": {%q: %q}}`, filepath.Join(dir, "wine.go"), file)
	if err := errors.Join(os.WriteFile(file, []byte(source), 0o600), os.WriteFile(overlay, []byte(replace), 0o600)); err != nil {
		t.Fatal(err)
	}
	return overlay
}

// need returns the path of the first program that is installed.
func need(t *testing.T, names ...string) string {
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatalf("%s is not installed: test/platforms/doc.go names the packages", names[0])
	return ""
}

// script writes a shell script that appends its arguments to a command.
func script(t *testing.T, dir, name, command string) string {
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+command+` "$@"`+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func succeed(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
