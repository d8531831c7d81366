package front

import (
	"runtime"
	"testing"

	"github.com/holdfast-db/holdfast/server/settings"
)

// Another listener may share the address only with --socket-reuse-port.
func TestSocketReusePort(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("Linux only, as the flag says")
	}
	for _, reuse := range []bool{false, true} {
		s := &settings.Settings{Config: settings.Config{SocketReusePort: reuse}}
		first, err := bind(s, "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		second, err := bind(s, "tcp", first.Addr().String())
		if (err == nil) != reuse {
			t.Errorf("reuse %t: %v", reuse, err)
		}
		if second != nil {
			second.Close()
		}
		first.Close()
	}
}
