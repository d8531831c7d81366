//go:build !js

package explore

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/web/look"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

//go:embed web
var web embed.FS

// Page is the page's files.
func Page() fs.FS {
	files, err := fs.Sub(web, "web")
	if err != nil {
		panic(err) // it is embedded
	}
	return files
}

// Server answers the page and its requests. It is for the machine that it runs on.
type Server struct {
	bugs *bugs
	// solution is nil except in a lab.
	solution *Solution
	// custom, if not nil, plays every run: with a lab's solution, or with a protocol.
	custom func(context.Context, *Request) (*Answer, error)
	// one simulation at a time: each takes a core and much memory.
	playing sync.Mutex
	mux     http.ServeMux
}

// NewServer returns a server that takes code links and the bug hunt's builds from sources.
func NewServer(sources *rebuild.Tree) *Server {
	s := &Server{bugs: newBugs(sources)}
	s.mux.Handle("GET /", http.FileServerFS(Page()))
	s.mux.HandleFunc("GET /look.css", func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "look.css", time.Time{}, strings.NewReader(look.CSS))
	})
	s.mux.HandleFunc("GET /api/tales", func(w http.ResponseWriter, _ *http.Request) { reply(w, Tales()) })
	s.mux.HandleFunc("GET /code/{file...}", s.code)
	s.mux.HandleFunc("POST /api/play", ask(s.orSolution(s.answer)))
	s.mux.HandleFunc("POST /api/hunt", s.hunt)
	s.mux.HandleFunc("POST /api/hint", ask(s.orSolution(func(r *http.Request, q *Request) (any, error) { return s.bugs.hint(r.Context(), q) })))
	s.mux.HandleFunc("POST /api/reveal", ask(s.orSolution(func(r *http.Request, q *Request) (any, error) { return s.bugs.reveal(r.Context(), q.Bug) })))
	return s
}

// Shorten returns the URL suffix, after the server's root, that opens the page with a fragment. A fragment with a
// scenario's text would fill a terminal, so a short path redirects to it. Call Shorten at most once.
func (s *Server) Shorten(fragment string) string {
	const lineMax, headerMax = 100, 200_000 // Chromium refuses response headers above 256 KiB
	if len(fragment) <= lineMax || len(fragment) > headerMax {
		return fragment
	}
	s.mux.Handle("GET /open", http.RedirectHandler("/"+fragment, http.StatusFound))
	return "open"
}

// Close removes the programs that the server has built.
func (s *Server) Close() error { return s.bugs.close() }

// requestMax allows a scenario of a megabyte as JSON, and the reader's actions in that scenario.
const requestMax = 8 << 20

// ServeHTTP refuses names other than this machine's: a page of another site could
// otherwise have its name point here, and ask.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip := net.ParseIP(strings.Trim(host, "[]"))
	if host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		http.Error(w, fmt.Sprintf("this page is for localhost, not for %q", host), http.StatusForbidden)
		return
	}
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-cache")
	s.mux.ServeHTTP(w, r)
}

// answerer answers a Request.
type answerer = func(*http.Request, *Request) (any, error)

// ask makes a handler of a function that answers a Request.
func ask(answer answerer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if t := r.Header.Get("Content-Type"); t != "application/json" {
			http.Error(w, "the request must be JSON (Content-Type: application/json)", http.StatusUnsupportedMediaType)
			return // a form of another site can't send that type
		}
		q := &Request{}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, requestMax)).Decode(q); err != nil {
			if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
				http.Error(w, "the request is too long", http.StatusRequestEntityTooLarge)
				return
			}
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		value, err := answer(r, q)
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		reply(w, value)
	}
}

// answer plays a run, in another build if it needs one.
func (s *Server) answer(r *http.Request, q *Request) (any, error) {
	if q.NeedsBuild() {
		return s.bugs.play(r.Context(), q)
	}
	s.playing.Lock()
	defer s.playing.Unlock()
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return Play(q)
}

// huntStep is one line of the response to a hunt. The last line has Found or Error, and the others have Progress.
type huntStep struct {
	Progress string   `json:"progress,omitempty"`
	Found    *Request `json:"found,omitempty"`
	Error    string   `json:"error,omitempty"`
}

// hunt finds the run of a new bug hunt. The work ends when the page closes the connection.
func (s *Server) hunt(w http.ResponseWriter, r *http.Request) {
	report := func(progress string) {
		reply(w, huntStep{Progress: progress})
		_ = http.NewResponseController(w).Flush() // the reader may have gone
	}
	ask(s.orSolution(func(r *http.Request, q *Request) (any, error) {
		if err := rebuild.NeedGo("the bug hunt"); err != nil {
			return nil, err
		}
		h := &hunt{bugs: s.bugs, anyBug: q.AnyBug, report: report}
		found, err := h.find(r.Context(), q.Seed)
		if err != nil {
			return huntStep{Error: err.Error()}, nil // the first report has sent the status
		}
		return huntStep{Found: found}, nil
	}))(w, r)
}

func reply(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // the reader may have gone
}

// Serve runs until the listener is closed.
func (s *Server) Serve(l net.Listener) error {
	h := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second}
	return h.Serve(l)
}
