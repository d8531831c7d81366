package console

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	holdfast "github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

const (
	testToken = "TOKEN"
	testHost  = "127.0.0.1:4000" // only a header: the tests call the handler directly
)

type fields = map[string]any

// startMember starts a cluster of one member, and returns its endpoint and a client.
func startMember(t testing.TB, configure ...func(*holdfast.Config)) (string, *clientv3.Client) {
	c := servertest.Start(t, 1, configure...)
	return c.Endpoints()[0], c.Client()
}

// startConsole returns the console that these connection flags configure.
func startConsole(t testing.TB, readOnly bool, endpoint string, args ...string) *server {
	t.Helper()
	var flags conn.ClientFlags
	cmd := &cobra.Command{Use: "holdfast"}
	flags.Bind(cmd)
	must(t, cmd.ParseFlags(append(args, "--endpoints", endpoint, "--timeout", "1m")))
	config, err := flags.Config(t.Context())
	must(t, err)
	s := newServer(newCluster(t.Context(), cmd, &flags, config, io.Discard), testToken, readOnly)
	t.Cleanup(s.cluster.close)
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ok returns a function that fails the test on a request's error, and discards the response.
func ok(t testing.TB) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		must(t, err)
	}
}

// put writes pairs of keys and values in one transaction, and returns the revision.
func put(t testing.TB, c *clientv3.Client, pairs ...string) int64 {
	t.Helper()
	var ops []clientv3.Op
	for i := 0; i < len(pairs); i += 2 {
		ops = append(ops, clientv3.OpPut(pairs[i], pairs[i+1]))
	}
	r, err := c.Txn(context.Background()).Then(ops...).Commit()
	must(t, err)
	return r.Header.Revision
}

// pageRequest is a request as the console's own page sends it.
func pageRequest(operation string, q fields) *http.Request {
	body, _ := json.Marshal(q) // maps of strings and numbers
	r := httptest.NewRequest(http.MethodPost, "http://"+testHost+"/"+testToken+"/api/"+operation, bytes.NewReader(body))
	r.Header.Set("Origin", "http://"+testHost)
	return r
}

func respond(s *server, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// try calls an operation, and returns its result or its failure.
func try[T any](t testing.TB, s *server, operation string, q fields) (result T, _ *failure) {
	t.Helper()
	w := respond(s, pageRequest(operation, q))
	var failed struct{ Failure *failure }
	if err := json.Unmarshal(w.Body.Bytes(), &failed); err != nil {
		t.Fatalf("%s: status %d: %s", operation, w.Code, w.Body)
	}
	must(t, json.Unmarshal(w.Body.Bytes(), &result))
	return result, failed.Failure
}

func ask[T any](t testing.TB, s *server, operation string, q fields) T {
	t.Helper()
	result, failed := try[T](t, s, operation, q)
	if failed != nil {
		t.Fatalf("%s %v: %v", operation, q, failed)
	}
	return result
}

func wantFailure(t *testing.T, s *server, operation string, q fields, kind, text string) {
	t.Helper()
	if _, failed := try[any](t, s, operation, q); failed == nil || failed.Kind != kind || !strings.Contains(failed.Text, text) {
		t.Errorf("%s: got the failure %#v, want %s with %q", operation, failed, kind, text)
	}
}

// stored returns a key's value, or "(absent)".
func stored(t *testing.T, c *clientv3.Client, k string) string {
	t.Helper()
	r, err := c.Get(t.Context(), k)
	must(t, err)
	if len(r.Kvs) == 0 {
		return "(absent)"
	}
	return string(r.Kvs[0].Value)
}
