package doctor

import (
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/server"
)

func TestOpenPeerURLsWithoutReport(t *testing.T) {
	d := &doctor{config: server.Config{Name: "local", ListenPeerURLs: "https://0.0.0.0:1", PeerTLS: server.TLS{Auto: true}}}
	expect := func(name, listed string, want ...string) {
		t.Helper()
		if got := d.openPeerURLs(&status.Row{Name: name, Member: &pb.Member{PeerURLs: []string{listed}}}); !slices.Equal(got, want) {
			t.Errorf("%s at %s: %q, want %q", name, listed, got, want)
		}
	}
	expect("local", "https://a:1", "https://0.0.0.0:1")
	expect("other", "https://b:1")
	expect("other", "http://b:1", "http://b:1")
	d.config.PeerTLS = server.TLS{TrustedCAFile: "ca.crt"}
	expect("local", "https://a:1")
}
