package profiling

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	httppprof "net/http/pprof"
	"reflect"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"
)

func TestLikeTheStandardLibrary(t *testing.T) {
	mux := http.NewServeMux()
	Handle(mux)
	standard := http.NewServeMux()
	standard.Handle("/", http.DefaultServeMux)
	standard.HandleFunc(prefix+"symbol", httppprof.Symbol) // the default mux has no route for POST
	address := fmt.Sprintf("%#x+0+x", reflect.ValueOf(Handle).Pointer())
	for _, c := range []struct {
		path, post          string
		sameBody, isProfile bool
	}{
		{path: ""}, {path: "goroutine?debug=2"}, {path: "trace?seconds=0.01"}, {path: "heap?seconds=x"}, {path: "heap?seconds=1&debug=1"},
		{path: "heap?gc=1", isProfile: true}, {path: "mutex", isProfile: true},
		{path: "cmdline", sameBody: true}, {path: "nothing", sameBody: true},
		{path: "symbol?" + address, sameBody: true}, {path: "symbol", post: address, sameBody: true},
	} {
		got, want := request(mux, c.path, c.post), request(standard, c.path, c.post)
		if got.Code != want.Code || !reflect.DeepEqual(got.Header(), want.Header()) || got.Body.Len() == 0 {
			t.Errorf("%s: %d %v, want %d %v", c.path, got.Code, got.Header(), want.Code, want.Header())
		}
		if c.sameBody && got.Body.String() != want.Body.String() {
			t.Errorf("%s: %q, want %q", c.path, got.Body, want.Body)
		}
		if _, err := profile.Parse(got.Body); c.isProfile && err != nil {
			t.Errorf("%s: %v", c.path, err)
		}
	}
	if p, err := profile.Parse(request(mux, "allocs?seconds=0.01", "").Body); err != nil || p.DurationNanos < 1e7 {
		t.Errorf("allocs: %v, %v", p, err)
	}
	// A CPU profile states a duration that begins only when the runtime's writer goroutine first runs.
	began := time.Now()
	cpu := request(mux, "profile?seconds=0.5", "")
	took := time.Since(began)
	if p, err := profile.Parse(cpu.Body); err != nil || p.PeriodType.Type != "cpu" || took < 500*time.Millisecond {
		t.Errorf("profile, after %v: %v, %v", took, p, err)
	}
}

func request(h http.Handler, path, post string) *httptest.ResponseRecorder {
	method, w := http.MethodGet, httptest.NewRecorder()
	if post != "" {
		method = http.MethodPost
	}
	h.ServeHTTP(w, httptest.NewRequest(method, prefix+path, strings.NewReader(post)))
	return w
}

var things = pprof.NewProfile("things")

func TestChange(t *testing.T) {
	things.Add(1, 0)
	delta, err := change(things, func() { things.Add(2, 0); things.Add(3, 0) })
	if err != nil {
		t.Fatal(err)
	}
	var sum int64
	for _, s := range delta.Sample {
		sum += s.Value[0]
	}
	if sum != 2 {
		t.Errorf("a change of %d, want 2", sum)
	}
	for thing := 1; thing <= 3; thing++ {
		things.Remove(thing)
	}
}
