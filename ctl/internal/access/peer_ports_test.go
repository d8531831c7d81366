package access

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

func TestOpenPeerPorts(t *testing.T) {
	members := []*pb.Member{
		{Name: "unreachable", PeerURLs: []string{"http://a:1"}},
		{Name: "released", PeerURLs: []string{"https://b:1", "http://b:2"}},
		{Name: "auto", PeerURLs: []string{"https://c:1"}},
		{Name: "verifying", PeerURLs: []string{"https://d:1"}},
		{PeerURLs: []string{"http://unstarted:1"}},
	}
	reports := []*reason.Report{nil, {Name: "released"}, {Name: "auto", OpenPeerURLs: []string{"https://0.0.0.0:1"}}, {Name: "verifying"}}
	if got, want := openPeerPorts(members, reports), "auto (https://0.0.0.0:1)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := openPeerPorts(members, reports[:1]), "released (http://b:2), unreachable (http://a:1)"; got != want {
		t.Errorf("without a report: %s, want %s", got, want)
	}
}
