package server

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// jsonClientRequests has each form of request that these clients build, according to their sources. A line has the path,
// the body, and a part of the response. The key is "k", the values are "a" and "b", and the lease is 7.
var jsonClientRequests = map[string]string{
	"Patroni 4.1.6 and 5.0.0": `
cluster/member/list | {} | clientURLs
lease/grant | {"TTL": 30} | "TTL":"30"
lease/keepalive | {"ID": "7"} | "TTL":"600"
kv/txn | {"compare": [{"target": "CREATE", "create_revision": "0", "key": "aw=="}], "success": [{"request_put": {"key": "aw==", "value": "YQ==", "lease": "7"}}]} | succeeded
kv/txn | {"compare": [{"key": "aw==", "target": "VALUE", "value": "Yg=="}], "success": [{"request_put": {"key": "aw==", "value": "Yg==", "lease": "7"}}], "failure": [{"request_txn": {"compare": [{"key": "aw==", "target": "CREATE", "create_revision": "0"}], "success": [{"request_put": {"key": "aw==", "value": "Yg==", "lease": "7"}}]}}]} | response_txn
kv/range | {"key": "aw==", "range_end": "bA==", "serializable": true} | YQ==
watch | {"create_request": {"key": "aw==", "range_end": "bA==", "start_revision": "1", "filters": []}} | "created":true
kv/put | {"key": "aw==", "value": "Yg==", "lease": "7"} | revision
kv/txn | {"compare": [{"target": "MOD", "mod_revision": "1", "key": "aw=="}], "success": [{"request_delete_range": {"key": "aw=="}}]} | revision
kv/deleterange | {"key": "aw==", "range_end": "bA=="} | "deleted":"1"
auth/authenticate | {"name": "u", "password": "p"} | authentication is not enabled`,

	"lua-resty-etcd, commit 5c511fb": `
lease/grant | {"TTL":30,"ID":0} | "TTL":"30"
lease/keepalive | {"ID":"7"} | "TTL":"600"
kv/txn | {"compare":[{"target":"CREATE","key":"aw==","createRevision":0}],"success":[{"requestPut":{"key":"aw==","value":"YQ=="}}]} | succeeded
kv/txn | {"compare":[{"target":"CREATE","key":"aw==","createRevision":0}],"failure":[{"requestPut":{"key":"aw==","value":"Yg=="}}]} | response_put
kv/put | {"value":"YQ==","key":"aw==","lease":"7","prev_kv":true} | Yg==
kv/range | {"key":"aw==","range_end":"bA==","limit":0,"revision":0,"sort_order":0,"sort_target":0,"serializable":false,"keys_only":false,"count_only":false,"min_mod_revision":0,"max_mod_revision":0,"min_create_revision":0,"max_create_revision":0} | YQ==
watch | {"create_request":{"key":"aw==","range_end":"bA==","prev_kv":true,"start_revision":1,"watch_id":1,"progress_notify":true,"fragment":true}} | "created":true
kv/lease/timetolive | {"ID":"7","keys":true} | aw==
lease/leases |  | "ID":"7"
kv/deleterange | {"key":"aw==","range_end":"bA==","prev_kv":true} | YQ==`,

	"etcd3gw 2.8.0": `
maintenance/status | {} | version
lease/grant | {"TTL": 30, "ID": 0} | "TTL":"30"
kv/txn | {"compare": [{"key": "aw==", "result": "EQUAL", "target": "CREATE", "create_revision": 0}], "success": [{"request_put": {"key": "aw==", "value": "YQ==", "lease": 7}}], "failure": [{"request_range": {"key": "aw=="}}]} | succeeded
kv/range | {"key": "aw==", "sort_order": 0, "sort_target": 0, "range_end": "bA==", "limit": 1} | YQ==
watch | {"create_request": {"key": "aw==", "filters": ["NOPUT"], "prev_kv": true}} | "created":true
kv/lease/timetolive | {"ID": 7, "keys": true} | aw==
kv/txn | {"compare": [{"key": "aw==", "result": "EQUAL", "target": "VALUE", "value": "YQ=="}], "success": [{"request_delete_range": {"key": "aw=="}}]} | succeeded`,

	"etcd-php, commit 8d16ee7": `
lease/grant | {"TTL":30,"ID":0} | "TTL":"30"
kv/put | {"key":"aw==","value":"YQ==","lease":7} | revision
kv/range | {"key":"AA==","range_end":"AA=="} | YQ==
kv/compaction | {"revision":2,"physical":false} | revision
kv/deleterange | {"key":"aw=="} | "deleted":"1"
auth/role/add | {"name":"r"} | header
auth/role/grant | {"name":"r","perm":{"permType":2,"key":"aw==","range_end":"bA=="}} | header
auth/role/list | {"php-etcd-client":1} | ["r"]
auth/user/list | {"php-etcd-client":1} | header
auth/enable | {"php-etcd-client":1} | root user does not exist
auth/disable | {"php-etcd-client":1} | header`,

	"a fork of etcd-php that adds the placeholder to requests with fields": `
kv/range | {"key":"aw==","php-etcd-client":1} | revision`,
}

func TestRequestsOfJSONClients(t *testing.T) {
	t.Parallel()
	url := newCluster(t, 1).configs[0].ListenClientURLs
	for client, requests := range jsonClientRequests {
		script := `lease/grant | {"ID":7,"TTL":600} | "ID":"7"` + requests + "\n" + `kv/lease/revoke | {"ID":7} | revision`
		for line := range strings.SplitSeq(script, "\n") {
			parts := strings.Split(line, " | ")
			if got := firstResponse(t, url+"/v3/"+parts[0], parts[1]); !strings.Contains(got, parts[2]) {
				t.Errorf("%s: %s\ngot %s", client, line, got)
			}
		}
	}
}

// etcd would report that the lease 0 has expired.
func TestKeepAliveWithUnknownField(t *testing.T) {
	t.Parallel()
	url := newCluster(t, 1).configs[0].ListenClientURLs
	if got := firstResponse(t, url+"/v3/lease/keepalive", `{"id":7}`); !strings.Contains(got, "use one of ID") {
		t.Errorf("got %s", got)
	}
}

// firstResponse posts a body, and returns the first line of the response.
func firstResponse(t *testing.T, url, body string) string {
	request, err := http.NewRequestWithContext(within(t, poll.Limit), http.MethodPost, url, strings.NewReader(body))
	noError(t, err)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	noError(t, err)
	defer response.Body.Close()
	line, _ := bufio.NewReader(response.Body).ReadString('\n') // only a stream ends its lines
	return line
}
