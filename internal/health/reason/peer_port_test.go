package reason

import (
	"slices"
	"strings"
	"testing"
)

func TestOpenPeerURLs(t *testing.T) {
	local := strings.Fields("http://localhost:1 https://LOCALHOST:1 http://127.0.0.2:1 http://[::1]:1 http://[::ffff:127.0.0.1]:1 unix://n1:1 unixs:///s %")
	plain := strings.Fields("http://0.0.0.0:1 http://:1 http://[::]:1 http://192.0.2.1:1 http://[fe80::1%25eth0]:1 http://n1:1 http://localhost.example:1")
	secure := []string{"https://192.0.2.1:1"}
	all := slices.Concat(local, plain, secure)
	for verifies, want := range map[bool][]string{true: plain, false: slices.Concat(plain, secure)} {
		if got := OpenPeerURLs(all, verifies); !slices.Equal(got, want) {
			t.Errorf("verifies %t: %q, want %q", verifies, got, want)
		}
	}
}
