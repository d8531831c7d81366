package migration

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// A JSON client finds each field that its version of etcd has in an error, with the same value.
func TestJSONErrorsOfEachVersion(t *testing.T) {
	t.Parallel()
	ours := newCluster(t, holdfast, "3.7")
	ours.start()
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			etcd := startEtcd(t, version)
			for path, body := range map[string]string{
				"/v3/kv/put": `{"key":"aw==","lease":"5"}`,
				"/v3/watch":  `{"create_request":{"key":"` + strings.Repeat("AAAA", 1<<20) + `"}}`, // too large
			} {
				want, got := errorFields(t, etcd, path, body), errorFields(t, ours, path, body)
				maps.DeleteFunc(got, func(name string, _ any) bool { return want[name] == nil })
				if diff := cmp.Diff(want, got); diff != "" || len(want) < 3 {
					t.Errorf("%s: etcd's error is %v (-etcd +Holdfast):\n%s", path, want, diff)
				}
			}
		})
	}
}

// errorFields returns the HTTP status and the fields of the error of a call or a stream.
func errorFields(t *testing.T, c *cluster, path, body string) map[string]any {
	t.Helper()
	request := must(http.NewRequestWithContext(patient(t), http.MethodPost, c.Members[0].ClientURL+path, strings.NewReader(body)))(t)
	response := must(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	var fields map[string]any
	check(t, json.NewDecoder(response.Body).Decode(&fields))
	if streamed, ok := fields["error"].(map[string]any); ok {
		fields = streamed
	}
	fields["HTTP status"] = response.StatusCode
	return fields
}

// After a move in either direction, a token of the previous cluster is refused, so that its client logs in again.
// etcd holds a request until its log reaches the index in the token, and the log of a restored cluster is short.
func TestTokensAreRefusedAfterMove(t *testing.T) {
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			c := startEtcd(t, version)
			c.enableAuth()
			for _, server := range []string{holdfast, program(t, version, "etcd")} {
				token := c.lateToken()
				c = c.restored(server, c.snapshot())
				c.expectRefused(token)
			}
		})
	}
}

// lateToken logs in after more entries than the log of a restored cluster has.
func (c *cluster) lateToken() string {
	ctx, client := patient(c.t), c.root(c.Members[0])
	defer client.Close()
	for range 50 {
		must(client.Put(ctx, "k", "v"))(c.t)
	}
	return must(client.Authenticate(ctx, "root", password("root")))(c.t).Token
}

func (c *cluster) expectRefused(token string) {
	anonymous := *c
	anonymous.auth = false
	client := anonymous.root(c.Members[0])
	defer client.Close()
	ctx := metadata.AppendToOutgoingContext(patient(c.t), rpctypes.TokenFieldNameGRPC, token)
	_, err := pb.NewKVClient(client.ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
	if !errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		c.t.Errorf("the token %s got %v, want %v", token, err, rpctypes.ErrGRPCInvalidAuthToken)
	}
}
