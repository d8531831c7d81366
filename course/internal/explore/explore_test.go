package explore

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

func TestPlay(t *testing.T) {
	text, _ := sim.Story("figure-8")
	a, err := Play(&Request{Story: "figure-8"})
	if err != nil || a.Verdict != "passed" || a.Hash == "" || len(a.Film.Looks) == 0 || a.Command != "holdfast sim --scenario figure-8" {
		t.Fatalf("%v: %+v", err, a)
	}
	if b, err := Play(&Request{Text: text}); err != nil || b.Hash != a.Hash || b.Title != a.Title {
		t.Errorf("%v: as text it is another run", err)
	}
	if c, err := Play(&Request{Story: "figure-8", Do: []string{"at event 900 crash 2"}}); err != nil || c.Hash == a.Hash || !strings.HasSuffix(c.Command, " --do 'at event 900 crash 2'") {
		t.Errorf("%v: %s", err, c.Command)
	}
	for _, q := range []Request{{}, {Story: "none"}, {Text: "explode"}, {Story: "figure-8", Do: []string{"crash 2"}}} {
		if _, err := Play(&q); err == nil {
			t.Errorf("%+v was played", q)
		}
	}
}

// TestServer: it serves the page and runs, to this machine's own names only, and asks for JSON, which a form of
// another site can't send.
func TestServer(t *testing.T) {
	t.Setenv("PATH", "") // no Go
	t.Chdir(t.TempDir()) // no checkout
	s := NewServer(&rebuild.Tree{Files: holdfast.Sources()})
	defer s.Close()
	ask := func(method, url, host, kind, body string) (int, string) {
		r := httptest.NewRequest(method, url, strings.NewReader(body))
		r.Host = host
		r.Header.Set("Content-Type", kind)
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		text, _ := io.ReadAll(w.Result().Body)
		return w.Code, string(text)
	}
	const js = "application/json"
	for _, c := range []struct {
		name, method, url, host, kind, body string
		code                                int
		want                                string
	}{
		{"the page", "GET", "/", "127.0.0.1:1", "", "", 200, "app.js"},
		{"a script", "GET", "/app.js", "localhost:1", "", "", 200, "findSource"},
		{"another host", "GET", "/", "example.org", "", "", 403, "for localhost"},
		{"another address", "GET", "/", "192.0.2.1:80", "", "", 403, "for localhost"},
		{"IPv6", "GET", "/api/tales", "[::1]:1", "", "", 200, "first-minute"},
		{"Raft's code", "GET", "/code/raft/commit.go", "localhost", "", "", 200, "func (n *Node) advanceLeaderCommit"},
		{"the WAL's code", "GET", "/code/wal/replay.go", "localhost", "", "", 200, "package wal"},
		{"the store's code", "GET", "/code/mvcc/list.go", "localhost", "", "", 200, "package mvcc"},
		{"the snapshots' code", "GET", "/code/snapshot/format.go", "localhost", "", "", 200, "package snapshot"},
		{"the replica's code", "GET", "/code/member/replica/log_actor.go", "localhost", "", "", 200, "package replica"},
		{"the hunt's answers", "GET", "/code/sim/mutants/table_raft.go", "localhost", "", "", 404, "not a source file"},
		{"a missing file", "GET", "/code/raft/none.go", "localhost", "", "", 404, "not a source file"},
		{"a hunt without Go", "POST", "/api/hunt", "localhost", js, `{"seed":1}`, 422, "install Go"},
		{"a form", "POST", "/api/play", "localhost", "text/plain", `{"seed":1}`, 415, "JSON"},
		{"no JSON", "POST", "/api/play", "localhost", js, `{`, 400, ""},
		{"a mistake", "POST", "/api/play", "localhost", js, `{"text":"explode"}`, 422, "line 1, column 1"},
		{"a long story", "POST", "/api/play", "localhost", js, `{"text":"` + strings.Repeat("x", requestMax) + `"}`, 413, "too long"},
		{"a lesson without its rule", "POST", "/api/play", "localhost", js, `{"story":"figure-8","bug":"6"}`, 200, "figure-8 --without-rule"},
		{"no build", "POST", "/api/play", "localhost", js, `{"seed":1,"bug":"4"}`, 422, "install Go"},
		{"no number", "POST", "/api/play", "localhost", js, `{"story":"figure-8","bug":"../6"}`, 422, "not a mutant ID"},
	} {
		if code, text := ask(c.method, c.url, c.host, c.kind, c.body); code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%s: %d %.200s", c.name, code, text)
		}
	}
	code, text := ask("POST", "/api/play", "localhost", js, `{"text":"put x <script>"}`)
	a := &Answer{}
	if err := json.Unmarshal([]byte(text), a); code != http.StatusOK || err != nil || strings.Contains(text, "<script>") {
		t.Errorf("%d %v %.200s", code, err, text)
	}
}
