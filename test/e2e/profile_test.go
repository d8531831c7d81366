package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// A member samples allocations only if it serves profiles. Both flags that enable profiles must also enable the sampling.
func TestHeapProfileIsSampled(t *testing.T) {
	for _, flag := range []string{"--enable-pprof", "--log-level=debug"} {
		c := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 1, Args: []string{flag}})
		r := must(http.Get(c.Members[0].ClientURL + "/debug/pprof/heap?debug=1"))(t)
		header, _, _ := strings.Cut(string(must(io.ReadAll(r.Body))(t)), "\n")
		r.Body.Close()
		if _, rate, ok := strings.Cut(header, "@ heap/"); !ok || rate == "0" {
			t.Errorf("with %s, the heap profile begins with %q", flag, header)
		}
	}
}
