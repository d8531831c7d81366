package console

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"io"
	"net/http"
	"path"

	"github.com/holdfast-db/holdfast/internal/web/look"
)

//go:embed web/*.* web/lezer/lezer.js web/lezer/LICENSE.txt
var web embed.FS

// server responds to the page.
type server struct {
	cluster  *cluster
	token    string
	readOnly bool
	routes   http.ServeMux
}

// call is an operation of the API. Its result is sent as JSON.
type call func(ctx context.Context, c *session, q *request) (any, error)

// reads are the operations that change nothing.
var reads = map[string]call{
	"revision":      currentRevision,
	"rights":        folderRights,
	"list":          listFolder,
	"glance":        glance,
	"recent":        recent,
	"search":        search,
	"get":           getKey,
	"history":       history,
	"point":         resolvePoint,
	"diff":          diff,
	"plan-save":     planSave,
	"plan-delete":   planDelete,
	"plan-rollback": planRollback,
	"plan-import":   planImport,
	"export":        exportPrefix,
	"lease":         leaseTime,
	"plan-revoke":   planRevoke,
	"services":      services,
}

// writes are the operations that --read-only refuses.
var writes = map[string]call{
	"save":          save,
	"delete":        deleteKey,
	"delete-prefix": deletePrefix,
	"set-ttl":       setTTL,
	"revoke":        revokeLease,
	"rollback":      rollback,
	"import":        importFile,
}

// request has the parameters of all operations.
type request struct {
	Key      key    `json:"key"`
	Prefix   bool   `json:"prefix"`   // Key is a prefix
	From     key    `json:"from"`     // continues a list or a search
	Revision int64  `json:"revision"` // to read at, or to roll back to; 0 is the current revision
	Since    int64  `json:"since"`    // the older revision of a diff, or the last revision whose changes the page has
	Point    string `json:"point"`    // a revision, a time, or a duration ago
	Selected string `json:"selected"` // the page's key or folder in a poll; still escaped, because the user may have mistyped the name
	Seen     int64  `json:"seen"`     // the revision on which the user based a change
	Leased   bool   `json:"leased"`   // a rollback, an export or an import includes keys with leases
	Steps    bool   `json:"steps"`    // the user accepts a rollback or an import in several transactions
	Values   bool   `json:"values"`   // search in values too
	Locks    []key  `json:"locks"`    // that the page has shown recently
	Value    value  `json:"value"`
	Stored   *value `json:"stored"` // if set, Value is an edit of this value's formatted JSON
	Syntax   string `json:"syntax"` // of Value: "json", "toml", "yaml" or ""
	Lease    string `json:"lease"`
	TTL      int64  `json:"ttl"`      // seconds
	Digest   string `json:"digest"`   // of the revocation that the user has confirmed
	By       string `json:"by"`       // the grouping of clients
	Format   string `json:"format"`   // of an export
	Nested   bool   `json:"nested"`   // an export is for an application
	Name     string `json:"name"`     // of the file to import
	Content  []byte `json:"content"`  // of that file
	Parser   string `json:"parser"`   // the format of that file; "" to recognize the format
	Document int    `json:"document"` // of that file, counting from 1; 0 if the file has only one
	Whole    key    `json:"whole"`    // the key for the file's exact bytes, or "" to parse the file
	Strip    *key   `json:"strip"`    // the prefix to remove from the file's keys; nil: an export's own prefix
	Prune    bool   `json:"prune"`    // an import deletes the other keys under Key

	Shown []recentChange `json:"shown"` // the recent changes up to revision Since
}

// span returns the key or the prefix.
func (q *request) span() span {
	if q.Prefix {
		return under(q.Key)
	}
	return only(q.Key)
}

// requestBytesMax is above the largest value that a server accepts by default, with every byte escaped, and above
// the largest import in base64.
const requestBytesMax = 64 << 20

func newServer(c *cluster, token string, readOnly bool) *server {
	s := &server{cluster: c, token: token, readOnly: readOnly}
	s.routes.HandleFunc("GET /{file...}", serveFile)
	s.handle("about", func(context.Context, *request) (any, error) {
		commands := map[string]string{"put": c.commandLine("put", "greeting", "hello"), "compact": c.commandLine("compaction --keep 0")}
		return map[string]any{"read_only": readOnly, "endpoints": c.config.Endpoints, "user": c.user, "silence": c.silence().Text, "commands": commands}, nil
	})
	s.handle("cluster", func(context.Context, *request) (any, error) { return c.survey(overviewMaxAge), nil })
	s.handle("health", func(context.Context, *request) (any, error) { return c.survey(healthMaxAge), nil })
	s.handle("top", c.top)
	s.handle("du", c.usage)
	s.handle("check", func(_ context.Context, q *request) (any, error) {
		data, err := q.Value.bytes()
		if bad := checkSyntax(q.Syntax, data); bad != nil {
			return map[string]any{"error": bad}, err
		}
		return map[string]any{"error": nil, "warning": syntaxWarning(q.Syntax, data)}, err
	})
	for name, do := range reads {
		s.handle(name, func(ctx context.Context, q *request) (any, error) { return c.run(ctx, do, q) })
	}
	for name, do := range writes {
		s.handle(name, func(ctx context.Context, q *request) (any, error) {
			if readOnly {
				return nil, failf(kindDenied, "This console was started with --read-only. Start it without that flag to change keys.")
			}
			return c.run(ctx, do, q)
		})
	}
	return s
}

// handle adds an operation. Reads use POST too, so that browsers always send the Origin header. A failure of the
// operation is a regular response with the field "failure".
func (s *server) handle(name string, do func(context.Context, *request) (any, error)) {
	s.routes.HandleFunc("POST /api/"+name, func(w http.ResponseWriter, r *http.Request) {
		var q request
		var result any
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, requestBytesMax)).Decode(&q)
		if err != nil {
			err = failf(kindInvalid, "Invalid input: %v.", err)
		} else {
			result, err = do(r.Context(), &q)
		}
		if err != nil {
			failed := failureOf(err)
			if failed == errSilent {
				failed = s.cluster.silence()
			}
			if failed.Kind == kindAlarm {
				s.cluster.outdated.Store(true)
			}
			result = map[string]*failure{"failure": failed}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(result) // the page may have been closed
	})
}

// contentTypes replaces the system's table, which on Windows may map scripts to plain text.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
	".txt": "text/plain; charset=utf-8",
}

func serveFile(w http.ResponseWriter, r *http.Request) {
	name := cmp.Or(r.PathValue("file"), "index.html")
	content, err := web.ReadFile("web/" + name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", contentTypes[path.Ext(name)])
	if name == "console.css" {
		_, _ = io.WriteString(w, look.CSS) // the page may have been closed
	}
	_, _ = w.Write(content) // as above
}
