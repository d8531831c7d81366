package gateway

import (
	"io"
	"net/http"
	"net/http/httptest"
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
		`{"compare":[{"result":"not_equal","target":"Value"}]}`:   differs,
		`{"sort_order" : "descend" , "x":"", "sortTarget":"MOD"}`: descending,
		`{"sort_\u006frder":"\u0064escend","sort_target":"3"}`:    descending,
		`{"sort_order":2,"sort_target":"mod"}`:                    descending,
		`{"sort_order":"","sort_target":null,"key":"bm9uZQ=="}`:   &pb.RangeRequest{Key: []byte("none")},
		`{"sort_order":7,"x":null}`:                               &pb.RangeRequest{SortOrder: 7},
		`{"filters":["nodelete", "", "NoPut",1]}`:                 filtered,
		`{"action":"deactivate","alarm":"nospace"}`:               &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, Alarm: pb.AlarmType_NOSPACE},
		`{"perm":{"permType":"write"}}`:                           &pb.AuthRoleGrantPermissionRequest{Perm: &authpb.Permission{PermType: authpb.Permission_WRITE}},
		`{"success":null,"failure":[{"requestTxn":{"compare":[{"result":"not_equal","target":3}]}}]}`: &pb.TxnRequest{
			Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: differs}}}},
	} {
		got := want.ProtoReflect().New().Interface()
		err := unmarshal([]byte(text), got)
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
func TestUnknownNameEndsOpenStream(t *testing.T) {
	expectEndOfWatch(t, `{"create_request":{"filters":["put"]}}`, "use one of NOPUT, NODELETE")
	expectEndOfWatch(t, `{"create_request":{"prefix":true}}`, "WatchCreateRequest has no field")
}

func expectEndOfWatch(t *testing.T, request, want string) {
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
	if _, err := io.WriteString(requests, request); err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil || !strings.HasPrefix(string(text), `{"result":`) || !strings.Contains(string(text), want) {
		t.Errorf("%s, %v", text, err)
	}
}

// Without the unknown field, each of these requests would be a valid request with another effect.
func TestUnknownFieldsAreRefused(t *testing.T) {
	for _, c := range []struct{ path, body, want string }{
		{"/v3/kv/txn", `{"conditions":[{"key":"aw=="}],"success":[]}`,
			`TxnRequest has no field \"conditions\", and the request was not applied: remove the field, or use one of compare, success, failure"`},
		{"/v3/kv/txn", `{"compare":[{"target":"MOD","revision":7}]}`, `Compare has no field \"revision\"`},
		{"/v3/kv/txn", `{"failure":[{"request_txn":{"success":[{"requestPut":{"key":"aw==","data":"eg=="}}]}}]}`, `PutRequest has no field \"data\"`},
		{"/v3/kv/put", `{"key":"aw==","prev_exist":false}`, `\"prev_exist\"`},
		{"/v3/kv/put", `{"key":"aw==","prev_index":0}`, `\"prev_index\"`},
		{"/v3/kv/put", `{"empty":[ ],"key":"aw==","lease_id":"7"}`, `\"lease_id\"`},
		{"/v3/kv/put", `{"key":"aw==","options":[[]]}`, `\"options\"`},
		{"/v3/kv/put", `{"` + strings.Repeat("x", 1000) + `":1}`, `\"` + strings.Repeat("x", nameBytesMax) + `…\"`},
		{"/v3/kv/range", `{"key":"aw==","rev":2}`, `RangeRequest has no field \"rev\"`},
		{"/v3/watch", `{"create_request":{"key":"aw==","revision":2}}`, `start_revision`},
		{"/v3/lease/grant", `{"ttl":600}`, `use one of TTL, ID`},
		{"/v3/lock/lock", `{"name":"aw==","leases":7}`, `use one of name, lease`},
		{"/v3/auth/disable", `{"user":"bob"}`, `not applied: remove the field"`},
		{"/v3/cluster/member/add", `{"peerURLs":["http://a:1"],"is_learner":true}`, `isLearner`},
	} {
		if code, body := post(t, New(newConn(&echo{})), c.path, strings.NewReader(c.body)); code != http.StatusBadRequest || !strings.Contains(body, c.want) {
			t.Errorf("%.80s: %d %s, want 400 and %s", c.body, code, body, c.want)
		}
	}
}

func TestEmptyUnknownFieldsAreIgnored(t *testing.T) {
	var got pb.PutRequest
	err := unmarshal([]byte(`{"a": null ,"b":"","c":[ ],"d":{`+"\n"+`},"key":"aw=="}`), &got)
	if err != nil || !proto.Equal(&got, &pb.PutRequest{Key: []byte("k")}) {
		t.Errorf("%v, %v", &got, err)
	}
}
