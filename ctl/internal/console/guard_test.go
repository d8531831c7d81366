package console

import (
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// TestGuard sends a valid write with one property changed. Only the unchanged request may reach the cluster.
func TestGuard(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	from := func(host, origin string) func(*http.Request) {
		return func(r *http.Request) { r.Host = host; r.Header.Set("Origin", origin) }
	}
	at := func(path string) func(*http.Request) { return func(r *http.Request) { r.URL.Path = path } }
	for _, c := range []struct {
		name    string
		change  func(*http.Request)
		refusal string
	}{
		{"own page", func(*http.Request) {}, ""},
		{"forwarded port", from("localhost:9", "http://localhost:9"), ""},
		{"IPv6", from("[::1]:4000", "http://[::1]:4000"), ""},
		{"no token", at("/api/save"), "token"},
		{"empty token", at("//api/save"), "token"},
		{"wrong token", at("/TOKEM/api/save"), "token"},
		{"short token", at("/TOKE/api/save"), "token"},
		{"rebound name", from("example.com:4000", "http://example.com:4000"), "Host"},
		{"name that starts like loopback", from("127.0.0.1.example.com", "http://127.0.0.1.example.com"), "Host"},
		{"other site", from(testHost, "http://example.com"), "Origin"},
		{"other port", from(testHost, "http://127.0.0.1:4001"), "Origin"},
		{"opaque origin", from(testHost, "null"), "Origin"},
		{"no origin", func(r *http.Request) { r.Header.Del("Origin") }, "Origin"},
	} {
		r := pageRequest("save", fields{"key": c.name, "value": value{"written", formText}})
		c.change(r)
		w := respond(s, r)
		if written := stored(t, client, c.name) == "written"; written != (c.refusal == "") {
			t.Errorf("%s: written is %v", c.name, written)
		}
		if c.refusal != "" && (w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), c.refusal)) {
			t.Errorf("%s: status %d: %s", c.name, w.Code, w.Body)
		}
	}
	for _, path := range []string{"/", "/index.html", "/main.js"} {
		if w := respond(s, httptest.NewRequest(http.MethodGet, "http://"+testHost+path, nil)); w.Code != http.StatusForbidden || strings.Contains(w.Body.String(), testToken) {
			t.Errorf("GET %s: status %d: %s", path, w.Code, w.Body)
		}
	}
}

// TestFilesAreSelfContained checks the policy of every file, and that no file names another host or parses HTML.
func TestFilesAreSelfContained(t *testing.T) {
	s := newServer(&cluster{}, testToken, false)
	forbidden := regexp.MustCompile(`(?i)[a-z]:\/\/\w|["'(]//\w|innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(`)
	var files []string
	must(t, fs.WalkDir(web, "web", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files = append(files, strings.TrimPrefix(name, "web/"))
		}
		return err
	}))
	for _, file := range files {
		w := respond(s, httptest.NewRequest(http.MethodGet, "http://"+testHost+"/"+testToken+"/"+file, nil))
		if w.Code != http.StatusOK || w.Header().Get("Content-Type") == "" || w.Header().Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: status %d, headers %v", file, w.Code, w.Header())
		}
		if found := forbidden.FindString(strings.Replace(w.Body.String(), `xmlns="http://www.w3.org/2000/svg"`, "", 1)); found != "" {
			t.Errorf("%s contains %s", file, found)
		}
		policy := w.Header().Get("Content-Security-Policy")
		for _, directive := range []string{"default-src 'none'", "frame-ancestors 'none'", "base-uri 'none'", "require-trusted-types-for 'script'"} {
			if !strings.Contains(policy, directive) {
				t.Errorf("%s: the policy %q lacks %s", file, policy, directive)
			}
		}
		if strings.ContainsAny(policy, "*:") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: the policy %q permits more than the console's files", file, policy)
		}
	}
}

// TestReadOnly calls every operation with parameters that would change a key.
func TestReadOnly(t *testing.T) {
	endpoint, client := startMember(t)
	leased := grantWith(t, client, "b")
	old := put(t, client, "a/", "1")
	seen := put(t, client, "a/", "2")
	s := startConsole(t, true, endpoint)
	q := fields{"key": "a/", "seen": seen, "revision": old, "since": old, "value": value{"3", formText}, "lease": leaseText(int64(leased)),
		"format": "json", "name": "new.yaml", "content": []byte("k: v"), "point": "1m ago"}
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(reads)), slices.Sorted(maps.Keys(writes))) {
		if writes[name] != nil {
			wantFailure(t, s, name, q, kindDenied, "--read-only")
		} else {
			ask[any](t, s, name, q)
		}
		if now := ask[struct{ Revision int64 }](t, s, "revision", nil); now.Revision != seen || stored(t, client, "a/") != "2" {
			t.Fatalf("%s changed the store", name)
		}
	}
}

func TestListensOnLoopbackOnly(t *testing.T) {
	// The port is invalid, so nothing is opened even if the check is missing; the exit code then differs.
	for _, address := range []string{":-1", "0.0.0.0:-1", "[::]:-1", "192.0.2.1:-1", "127.0.0.1"} {
		var exit *cli.ExitError
		if _, err := listen(address, true); !errors.As(err, &exit) || exit.Code != cli.ExitUsage || !strings.Contains(err.Error(), "loopback") {
			t.Errorf("%s: %v", address, err)
		}
	}
	taken, err := listen("localhost:0", true)
	must(t, err)
	defer taken.Close()
	if _, err := listen(taken.Addr().String(), true); err == nil {
		t.Error("an explicit address that is taken was replaced")
	}
	other, err := listen(taken.Addr().String(), false)
	must(t, err)
	defer other.Close()
	if !taken.Addr().(*net.TCPAddr).IP.IsLoopback() || !other.Addr().(*net.TCPAddr).IP.IsLoopback() {
		t.Errorf("listening on %v and %v", taken.Addr(), other.Addr())
	}
}
