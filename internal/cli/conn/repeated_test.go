package conn

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestEarlierEndpointsThatCount(t *testing.T) {
	// The first URL is the responding member's own.
	member := func(cluster, lineage string, urls ...string) *identity {
		list := &pb.MemberListResponse{Header: &pb.ResponseHeader{MemberId: 1}}
		for i, url := range urls {
			list.Members = append(list.Members, &pb.Member{ID: uint64(i + 1), ClientURLs: []string{"http://" + url}})
		}
		return &identity{History{cluster, lineage}, urls[0], func() (*pb.MemberListResponse, error) { return list, nil }}
	}
	found := map[string]*identity{
		"a": member("1", "1", "a", "b", "down"), "b": member("1", "1", "b", "a", "down"),
		"restored": member("1", "2", "restored", "down"), "etcd": member("1", "", "etcd"),
		"other": member("2", "3", "other"), "tunnel": member("3", "4", "localhost", "localhost"),
		"by-address": member("4", "5", "127.0.0.1:1", "127.0.0.1:2"), "by-name": member("5", "6", "localhost:1", "localhost:2"),
		"shared-name": member("6", "7", "localhost:2", "127.0.0.1:2"), // the name resolves to another member too
	}
	for flags, want := range map[string]string{
		"a other restored etcd down unknown b": "a down",
		"a other b down":                       "a b",
		"a b unknown":                          "",
		"a restored down":                      "",
		"other a unknown,b":                    "a",
		"localhost tunnel":                     "",
		"tunnel localhost":                     "",
		"by-address localhost:2":               "by-address",
		"by-address localhost:1":               "",
		"by-address localhost:3":               "",
		"by-name http://127.0.0.1:2/":          "by-name",
		"shared-name 127.0.0.1:2":              "shared-name",
	} {
		all := strings.Fields(flags)
		earlier := all[:len(all)-1]
		target := lastCluster(found, earlier, strings.Split(all[len(all)-1], ","))
		kept := slices.DeleteFunc(earlier, func(e string) bool { return whyExcluded(e, found[e], target) != "" })
		if got := strings.Join(kept, " "); got != want {
			t.Errorf("%s: kept %q, want %q", flags, got, want)
		}
	}
}

func TestUnspecifiedHostStandsForThePeerHost(t *testing.T) {
	for _, c := range []struct {
		responding, client, peer, down string // client and peer belong to the member that doesn't respond
		listed                         bool
	}{
		{"192.0.2.1:2379", "http://0.0.0.0:2379", "http://192.0.2.2:2380", "192.0.2.2:2379", true},
		{"192.0.2.1:2379", "https://[::]:2379", "https://[2001:db8::2]:2380", "https://[2001:db8::2]:2379/", true},
		{"192.0.2.1:2379", "http://[::]:2379", "http://192.0.2.2:2380", "192.0.2.2:2379", true},
		{"192.0.2.1:2379", "http://:2379", "http://192.0.2.2:2380", "192.0.2.2:2379", true},
		{"127.0.0.1:2379", "http://0.0.0.0:2", "http://127.0.0.1:3", "localhost:2", true},
		{"unix:///run/client", "http://0.0.0.0:2", "http://localhost:3", "127.0.0.1:2", true},

		{"192.0.2.1:2379", "http://0.0.0.0:2379", "http://192.0.2.2:2380", "192.0.2.9:2379", false},
		{"192.0.2.1:2379", "http://0.0.0.0:2379", "http://192.0.2.2:2380", "192.0.2.2:2380", false},
		{"192.0.2.1:2379", "http://0.0.0.0:2379", "http://192.0.2.2:2380", "localhost:2379", false},
		{"192.0.2.1:2379", "http://0.0.0.0:2379", "http://192.0.2.2:2380", "0.0.0.0:2379", false},
		{"192.0.2.1:2379", "http://192.0.2.3:2379", "http://192.0.2.2:2380", "192.0.2.2:2379", false},
		{"192.0.2.1:2379", "http://0.0.0.0:2379", "unix://192.0.2.2:2380", "192.0.2.2:2379", false},
		// The responding member has that address too.
		{"192.0.2.1:1", "http://0.0.0.0:2379", "http://192.0.2.1:2381", "192.0.2.1:2379", false},
		// The cluster is on another machine, and the endpoint is on this machine.
		{"192.0.2.1:2379", "http://0.0.0.0:2", "http://127.0.0.1:3", "127.0.0.1:2", false},
		{"192.0.2.1:2379", "http://0.0.0.0:2", "http://localhost:3", "localhost:2", false},
	} {
		list := &pb.MemberListResponse{Header: &pb.ResponseHeader{MemberId: 1}, Members: []*pb.Member{
			{ID: 1, ClientURLs: []string{"http://0.0.0.0:2379"}, PeerURLs: []string{"http://192.0.2.1:2380"}},
			{ID: 2, ClientURLs: []string{c.client}, PeerURLs: []string{c.peer}},
		}}
		id := &identity{endpoint: c.responding, members: func() (*pb.MemberListResponse, error) { return list, nil }}
		if got := id.listsAnother(c.down); got != c.listed {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestStartingMemberIsNotAnotherCluster(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"name": "n1", "cluster_id": "1", "serving": false}`)
	}))
	defer member.Close()
	f := Flags{Timeout: time.Minute}
	if got := f.occupantAt(t.Context(), clientv3.Config{Endpoints: []string{member.URL}}, f.Timeout).History; got != (History{}) {
		t.Errorf("got %+v, want no identity, so that the list of members decides", got)
	}
}
