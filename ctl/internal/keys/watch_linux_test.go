package keys

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestWildcardHintOnlyAtTerminal(t *testing.T) {
	hints := func(screen, stderr *os.File) bool {
		defer screen.Close()
		root := holdfast.Root()
		root.SetErr(stderr)
		root.SetArgs([]string{"watch", "app/*", "--endpoints", "unix://" + t.TempDir() + "/none", "--", "/no/such/program"})
		if err := root.Execute(); !strings.Contains(fmt.Sprint(err), "/no/such/program") { // ends before it connects
			t.Errorf("got %v", err)
		}
		stderr.Close()
		text, _ := io.ReadAll(screen) // a terminal's text ends with EIO
		return strings.Contains(string(text), "holdfast watch --prefix app/")
	}
	screen := must(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))
	must(0, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number := must(unix.IoctlGetUint32(int(screen.Fd()), unix.TIOCGPTN))
	if !hints(screen, must(os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0))) {
		t.Error("no hint at a terminal")
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	if hints(r, w) {
		t.Error("a hint in a pipe")
	}
}
