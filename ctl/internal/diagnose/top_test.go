package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

func TestTopFitsSmallScreen(t *testing.T) {
	a, key := &Activity{Members: []string{"n1"}}, diagnosis.KeyOf([]byte(strings.Repeat("/registry\x1b", 10)))
	for i := range 10 {
		id := diagnosis.Identity{Host: "10.0.0.1", User: fmt.Sprint("user", i), Library: "grpc-java-netty/1.70.0"}
		rates := diagnosis.Counts{Requests: 12345, Errors: 1, BytesIn: 1e5, BytesOut: 1e8, Work: 0.5, Wait: 2, Connects: 1, Granted: 1, Renewed: 1}
		request := diagnosis.Request{Member: "n1", Client: id, Method: "Range", Key: key, Error: "request timed out", Times: diagnosis.Times{Quorum: time.Second}}
		a.Clients = append(a.Clients, diagnosis.Client{Identity: id, PerSecond: rates, Total: rates, Watchers: 1, Watched: &key})
		a.Keys = append(a.Keys, diagnosis.BusyKey{Key: key, Method: "Range", Requests: 1, Client: id})
		a.Slow, a.Failed = append(a.Slow, request), append(a.Failed, request)
	}
	page := fitted(a, diagnosis.TopRequest{Limit: 10}, 80, 24)
	lines := strings.Split(page, "\n")
	if len(lines) > 24 || !strings.Contains(page, "user2@10.0.0.1") || !strings.Contains(page, "quorum") || strings.Contains(page, "\x1b") {
		t.Error(page)
	}
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("too wide: %s", line)
		}
	}
	t.Log(page)
}
