package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"
)

func TestEnumNames(t *testing.T) {
	descending := &pb.RangeRequest{SortOrder: pb.RangeRequest_DESCEND, SortTarget: pb.RangeRequest_MOD}
	differs := &pb.TxnRequest{Compare: []*pb.Compare{{Result: pb.Compare_NOT_EQUAL, Target: pb.Compare_VALUE}}}
	filtered := &pb.WatchCreateRequest{Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NODELETE, pb.WatchCreateRequest_NOPUT, 1}}
	for text, want := range map[string]proto.Message{
		`{"compare":[{"result":"not_equal","target":"Value"}]}`:      differs,
		`{"sort_order" : "descend" , "x":"mod", "sortTarget":"MOD"}`: descending,
		`{"sort_\u006frder":"\u0064escend","sort_target":"3"}`:       descending,
		`{"sort_order":2,"sort_target":"mod"}`:                       descending,
		`{"sort_order":"","sort_target":null,"key":"bm9uZQ=="}`:      &pb.RangeRequest{Key: []byte("none")},
		`{"sort_order":7,"x":1e999}`:                                 &pb.RangeRequest{SortOrder: 7},
		`{"filters":["nodelete", "", "NoPut",1]}`:                    filtered,
		`{"action":"deactivate","alarm":"nospace"}`:                  &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, Alarm: pb.AlarmType_NOSPACE},
		`{"perm":{"permType":"write"}}`:                              &pb.AuthRoleGrantPermissionRequest{Perm: &authpb.Permission{PermType: authpb.Permission_WRITE}},
		`{"success":null,"failure":[{"requestTxn":{"compare":[{"result":"not_equal","target":3}]}}]}`: &pb.TxnRequest{
			Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: differs}}}},
	} {
		got := want.ProtoReflect().New().Interface()
		err := unmarshal([]byte(text), got, nil)
		if diff := cmp.Diff(want, got, protocmp.Transform()); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", text, err, diff)
		}
	}
}

func TestUnknownEnumNamesAreRefused(t *testing.T) {
	for _, c := range []struct{ path, body, want string }{
		{"/v3/kv/txn", `{"success":[{"request_txn":{"compare":[{"result":"!="}]}}]}`, `result has the unknown value \"!=\": use one of EQUAL, GREATER, LESS, NOT_EQUAL`},
		{"/v3/kv/range", `{"sort_order":"3"}`, `sort_order has the unknown value \"3\"`},
		{"/v3/kv/range", `{"sort_order":"` + strings.Repeat("x", 1000) + `"}`, `\"` + strings.Repeat("x", nameBytesMax) + `…\"`},
		{"/v3/watch", `{"create_request":{"filters":["put"]}}`, `{"error":{"code":3,`},
	} {
		if code, body := post(t, New(newConn(&echo{})), c.path, strings.NewReader(c.body)); code != http.StatusBadRequest || !strings.Contains(body, c.want) {
			t.Errorf("%.60s: %d %s, want %s", c.body, code, body, c.want)
		}
	}
}

// The client of an open stream learns of the refusal, and doesn't wait for a watch that was never created.
func TestUnknownEnumNameEndsOpenStream(t *testing.T) {
	server := httptest.NewServer(New(newConn(&echo{})))
	defer server.Close()
	body, requests := io.Pipe()
	defer requests.Close()
	go func() { _, _ = io.WriteString(requests, `{"create_request":{"filters":["noput"]}}`) }() // Post fails if this does
	resp, err := server.Client().Post(server.URL+"/v3/watch", "application/json", body)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.WriteString(requests, `{"create_request":{"filters":["put"]}}`); err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil || !strings.HasPrefix(string(text), `{"result":`) || !strings.Contains(string(text), "use one of NOPUT, NODELETE") {
		t.Errorf("%s, %v", text, err)
	}
}

func TestUnknownFieldsAreReported(t *testing.T) {
	var reports []string
	conn := newConn(&echo{})
	conn.UnknownField = func(message, field string) { reports = append(reports, message+"."+field) }
	many := `"key":"aw=="`
	for i := range 100 {
		many += fmt.Sprintf(`,"f%d":0`, i)
	}
	for _, c := range []struct {
		path, body string
		code       int
		want       []string
	}{
		{"/v3/kv/put", `{"key":"aw==","prevKv":true,"ignore_value":false}`, 200, nil},
		{"/v3/kv/put", `{"ttl":{"inner":["x"]},"key":"aw=="}`, 200, []string{"PutRequest.ttl"}},
		{"/v3/kv/txn", `{"compares":[],"compare":[],"success":[{"request_put":{"Key":"","key":""}}]}`, 501, []string{"PutRequest.Key", "TxnRequest.compares"}},
		{"/v3/kv/range", `{"key":"aw==","limits":1}`, 501, []string{"RangeRequest.limits"}},
		{"/v3/watch", `{"create_request":{}}{"create_request":{"prefix":true}}`, 200, []string{"WatchCreateRequest.prefix"}},
		{"/v3/kv/put", "{" + many + "}", 200, strings.Fields(strings.ReplaceAll("f0 f1 f2 f3 f4 f5 f6 f7", "f", "PutRequest.f"))},
	} {
		reports = nil
		if code, body := post(t, New(conn), c.path, strings.NewReader(c.body)); code != c.code || !slices.Equal(reports, c.want) {
			t.Errorf("%.60s: %d %s, with the reports %q; want %d and %q", c.body, code, body, reports, c.code, c.want)
		}
	}
}

// Without the misspelled field, each of these requests would be a valid write with another effect.
func TestMisspelledWritesAreRefused(t *testing.T) {
	for _, c := range []struct{ path, body, want string }{
		{"/v3/kv/txn", `{"compares":[{"key":"aw=="}],"success":[]}`, `TxnRequest has no field \"compares\", and the request was not applied: write \"compare\"`},
		{"/v3/kv/txn", `{"compare":[{"target":"MOD","mod_revison":7}]}`, `write \"mod_revision\"`},
		{"/v3/kv/txn", `{"failure":[{"request_txn":{"success":[{"requestPut":{"key":"aw==","vlaues":""}}]}}]}`, `write \"value\"`},
		{"/v3/kv/put", `{"key":"aw==","IgnoreValues":true}`, `write \"ignore_value\"`},
		{"/v3/kv/put", `{"a1":0,"a2":0,"a3":0,"a4":0,"a5":0,"a6":0,"a7":0,"a8":0,"key":"aw==","leaseID":7}`, `write \"lease\"`},
		{"/v3/kv/deleterange", `{"key":"aw==","range-end":"bA=="}`, `write \"range_end\"`},
		{"/v3/lease/grant", `{"ttl":600}`, `write \"TTL\"`},
		{"/v3/lock/lock", `{"name":"aw==","leases":7}`, `write \"lease\"`},
		{"/v3/auth/user/add", `{"name":"u","pasword":"secret"}`, `write \"password\"`},
		{"/v3/cluster/member/add", `{"peerURLs":["http://a:1"],"is_learner":true}`, `write \"isLearner\"`},
	} {
		if code, body := post(t, New(newConn(&echo{})), c.path, strings.NewReader(c.body)); code != http.StatusBadRequest || !strings.Contains(body, c.want) {
			t.Errorf("%s: %d %s, want 400 and %s", c.body, code, body, c.want)
		}
	}
}
