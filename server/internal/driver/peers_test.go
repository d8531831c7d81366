package driver

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// withOnePeer is a member as its metrics see it.
type withOnePeer struct{}

func (withOnePeer) Status() api.Status       { return api.Status{} }
func (withOnePeer) Figures() metrics.Figures { return metrics.Figures{} }
func (withOnePeer) Links() []tcp.PeerStats   { return []tcp.PeerStats{{ID: 0xb}} }

func TestMalformedFrameIsCounted(t *testing.T) {
	counts := metrics.New(time.Second)
	counts.Observe(&settings.Settings{}, withOnePeer{}, func() int64 { return 0 })
	h := &peerHandler{driver: &driver{metrics: counts}}
	if err := h.OnFrame(0xb, 1, transport.Frame{Kind: transport.KindRaft}); err == nil {
		t.Fatal("an empty message was accepted")
	}
	page := httptest.NewRecorder()
	counts.Handler().ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if want := `etcd_network_peer_received_failures_total{From="b"} 1`; !strings.Contains(page.Body.String(), want) {
		t.Errorf("/metrics lacks %s", want)
	}
}
