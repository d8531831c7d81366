//go:build !js

package explore

import (
	"io/fs"
	"net/http"
	"regexp"
	"sync"
)

// sourceFile matches the files that an explanation may cite.
var sourceFile = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(raft|wal|mvcc|snapshot|member/replica)/[a-z0-9_]+\.go$`)
})

// code serves a file of the embedded sources.
func (s *Server) code(w http.ResponseWriter, r *http.Request) {
	file := r.PathValue("file")
	text, err := fs.ReadFile(s.bugs.sources.Files, file)
	if s.solution != nil && s.solution.Changed[file] != nil {
		text, err = s.solution.Changed[file], nil
	}
	if err != nil || !sourceFile().MatchString(file) {
		http.Error(w, file+" is not a source file of raft, wal, mvcc, snapshot or member/replica", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write(text) // the reader may have gone
}
