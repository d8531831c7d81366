package identity

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/settings"
)

func TestCheckListed(t *testing.T) {
	const alone, differs = "a cluster of one", `members="2=https://10.0.0.2:1,n1=https://10.0.0.1:1"`
	members := []state.Member{{ID: 1, Name: "n1", PeerURLs: []string{"https://10.0.0.1:1"}}, {ID: 2, PeerURLs: []string{"https://10.0.0.2:1"}}}
	for _, tt := range []struct {
		name, listed, srv string
		members           int
		want              string
	}{
		{"the same", "https://10.0.0.2:1 https://10.0.0.1:1", "", 2, ""},
		{"by host name", "https://10.0.0.1:1 https://b:1", "", 2, ""},
		{"a sole member at a new address", "https://10.0.0.9:1", "", 1, ""},
		{"discovery", "https://10.0.0.1:1", "example.com", 2, ""},
		{"started alone", "https://10.0.0.1:1 https://10.0.0.2:1", "", 1, alone},
		{"before TLS", "https://10.0.0.1:1 http://10.0.0.2:1", "", 2, differs},
		{"before an addition", "https://10.0.0.1:1", "", 2, differs},
		{"before a removal", "https://10.0.0.1:1 https://10.0.0.2:1 https://10.0.0.3:1", "", 2, differs},
		{"a name without an address", "https://10.0.0.1:1 https://gone:1", "", 2, differs},
	} {
		set := &settings.Settings{Config: settings.Config{DiscoverySRV: tt.srv}, PeerURLs: map[string][]string{}}
		set.Seams.Names = &fakeDNS{hosts: map[string][]string{"b": {"10.0.0.2"}}}
		for u := range strings.FieldsSeq(tt.listed) {
			set.PeerURLs[u] = []string{u}
		}
		var log strings.Builder
		Finder{Settings: set, Log: slog.New(slog.NewTextHandler(&log, nil))}.CheckListed(members[:tt.members])
		if got := log.String(); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: logged %q, want %q", tt.name, got, tt.want)
		}
	}
}
