package peerhttp

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// Release 0.1 handles a GET, but logs a line for each POST, so the client must not send it a POST.
func TestFirstReleaseGetsNoPost(t *testing.T) {
	first := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("%s %s", r.Method, r.URL.Path)
		}
		http.NotFound(w, r)
	}))
	defer first.Close()
	c := &Client{Settings: &settings.Settings{}, DialTLS: func(string) (*tls.Config, error) { return nil, nil }}
	if err := c.Readmit(t.Context(), first.URL, recovery.Readmission{Member: 1, Incarnation: 1}); !errors.Is(err, recovery.ErrOldVersion) {
		t.Errorf("readmission: %v", err)
	}
	if _, err := c.Entries(t.Context(), first.URL, wal.Wanted{First: 1, Last: 2}); !errors.Is(err, recovery.ErrOldVersion) {
		t.Errorf("entries: %v", err)
	}
	if _, err := c.sendWanted(t.Context(), time.Second, first.URL, snapshotPath, wal.Wanted{First: 1, Last: 2}); !errors.Is(err, recovery.ErrOldVersion) {
		t.Errorf("snapshot: %v", err)
	}
}
