// Package profiling serves Go's profiles under /debug/pprof/, with the routes and parameters of net/http/pprof.
// Importing net/http/pprof would also publish them on http.DefaultServeMux of every program that embeds a member.
package profiling

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

const (
	prefix     = "/debug/pprof/"
	secondsMax = 24 * 60 * 60
	// symbolBytesMax bounds the list of addresses in one request.
	symbolBytesMax = 4 << 20
)

// Handle adds the routes to mux.
func Handle(mux *http.ServeMux) {
	handle := func(name string, serve http.HandlerFunc) {
		mux.HandleFunc(prefix+name, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Content-Type-Options", "nosniff")
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			serve(w, r)
		})
	}
	handle("", serveNamed)
	handle("cmdline", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, strings.Join(WithoutSecrets(os.Args), "\x00"))
	})
	handle("symbol", serveSymbols)
	handle("profile", recorder{"profile", 30 * time.Second, pprof.StartCPUProfile, pprof.StopCPUProfile}.serve)
	handle("trace", recorder{"trace", time.Second, trace.Start, trace.Stop}.serve)
}

// recorder records the process for the requested time.
type recorder struct {
	name   string
	preset time.Duration
	start  func(io.Writer) error
	stop   func()
}

func (rec recorder) serve(w http.ResponseWriter, r *http.Request) {
	duration, ok := seconds(r)
	if !ok {
		duration = rec.preset
	}
	asDownload(w, rec.name)
	if err := rec.start(w); err != nil {
		fail(w, http.StatusInternalServerError, "cannot start the "+rec.name+": "+err.Error())
		return
	}
	defer rec.stop()
	ctxtime.Sleep(r.Context(), duration)
}

// serveNamed serves the index, or a profile of package runtime/pprof.
func serveNamed(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, prefix)
	p := pprof.Lookup(name)
	debug, _ := strconv.Atoi(r.FormValue("debug")) // 0 unless it is a number
	switch {
	case name == "":
		serveIndex(w)
	case p == nil:
		fail(w, http.StatusNotFound, "Unknown profile")
	case r.FormValue("seconds") != "":
		serveDelta(w, r, p, debug)
	default:
		if gc, _ := strconv.Atoi(r.FormValue("gc")); gc > 0 && name == "heap" {
			runtime.GC()
		}
		if debug == 0 {
			asDownload(w, name)
		}
		_ = p.WriteTo(w, debug) // fails only if the client has left
	}
}

func serveIndex(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	fmt.Fprint(w, "<html>\n<head><title>/debug/pprof/</title></head>\n<body>\n<p>Types of profiles available:</p>\n<ul>\n")
	for _, p := range pprof.Profiles() {
		fmt.Fprintf(w, "<li><a href=\"./%s?debug=1\">%s</a> (%d)</li>\n", html.EscapeString(url.PathEscape(p.Name())), html.EscapeString(p.Name()), p.Count())
	}
	for _, link := range []string{"cmdline", "profile?seconds=30", "trace?seconds=1", "goroutine?debug=2"} {
		fmt.Fprintf(w, "<li><a href=\"%s\">%[1]s</a></li>\n", link)
	}
	fmt.Fprint(w, "</ul>\n</body>\n</html>\n")
}

// serveDelta serves the change of a profile during the requested time.
func serveDelta(w http.ResponseWriter, r *http.Request, p *pprof.Profile, debug int) {
	duration, ok := seconds(r)
	if !ok || debug != 0 {
		fail(w, http.StatusBadRequest, "seconds must be a positive number, and can't be combined with debug")
		return
	}
	delta, err := change(p, func() { ctxtime.Sleep(r.Context(), duration) })
	if err != nil {
		fail(w, http.StatusInternalServerError, "cannot read the profile: "+err.Error())
		return
	}
	asDownload(w, p.Name()+"-delta")
	_ = delta.Write(w) // fails only if the client has left
}

func change(p *pprof.Profile, meanwhile func()) (*profile.Profile, error) {
	before, err := read(p)
	if err != nil {
		return nil, err
	}
	meanwhile()
	after, err := read(p)
	if err != nil {
		return nil, err
	}
	before.Scale(-1)
	delta, err := profile.Merge([]*profile.Profile{before, after})
	if err == nil {
		delta.TimeNanos, delta.DurationNanos = after.TimeNanos, after.TimeNanos-before.TimeNanos
	}
	return delta, err
}

func read(p *pprof.Profile) (*profile.Profile, error) {
	var encoded bytes.Buffer
	if err := p.WriteTo(&encoded, 0); err != nil {
		return nil, err
	}
	return profile.Parse(&encoded)
}

// serveSymbols names the functions at the addresses in the query or the body, which are separated by +.
func serveSymbols(w http.ResponseWriter, r *http.Request) {
	addresses := r.URL.RawQuery
	if r.Method == http.MethodPost {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, symbolBytesMax))
		if err != nil {
			fail(w, http.StatusBadRequest, "cannot read the addresses: "+err.Error())
			return
		}
		addresses = string(body)
	}
	fmt.Fprint(w, "num_symbols: 1\n") // pprof only checks that the number isn't 0
	for word := range strings.SplitSeq(addresses, "+") {
		if pc, err := strconv.ParseUint(word, 0, 64); err == nil {
			if f := runtime.FuncForPC(uintptr(pc)); f != nil {
				fmt.Fprintf(w, "%#x %s\n", pc, f.Name())
			}
		}
	}
}

func seconds(r *http.Request) (time.Duration, bool) {
	s, err := strconv.ParseFloat(r.FormValue("seconds"), 64)
	return time.Duration(min(s, secondsMax) * float64(time.Second)), err == nil && s > 0
}

func asDownload(w http.ResponseWriter, name string) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name))
}

// fail sends an error with the header that makes go tool pprof print its text.
func fail(w http.ResponseWriter, status int, text string) {
	w.Header().Del("Content-Disposition")
	w.Header().Set("X-Go-Pprof", "1")
	http.Error(w, text, status)
}
