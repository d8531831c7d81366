//go:build !js

package explore

import "net/http"

// NewPictureServer returns a server whose only page is an SVG image.
func NewPictureServer(svg []byte) *Server {
	s := &Server{bugs: newBugs(nil)}
	s.mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "image/svg+xml")
		_, _ = w.Write(svg) // the reader may have gone
	})
	return s
}
