package status

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestHealth asks a member that lives and has lost its majority, and one that isn't there.
func TestHealth(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" {
			http.Error(w, "[-]linearizable_read failed: no leader", http.StatusServiceUnavailable)
		}
	}))
	defer member.Close()
	gone := httptest.NewServer(nil)
	gone.Close()
	address := strings.TrimPrefix(member.URL, "http://")
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"--live", "--endpoints", member.URL}, 0, ""},
		{[]string{"--live", "--endpoints", address}, 0, ""},
		{[]string{"--endpoints", member.URL}, cli.ExitUnavailable, "no leader\n  → start more of the other members"},
		{[]string{"--live", "--endpoints", address + "," + gone.URL}, cli.ExitUnavailable, "connection refused by"},
	} {
		_, err := holdfast(t, append([]string{"health"}, c.args...)...)
		code := 0
		if err != nil {
			code = cli.ExitCode(err)
		}
		if code != c.code || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q: exit code %d, %v; want %d", c.args, code, err, c.code)
		}
	}
}

func TestHealthFailsForSeveralClusters(t *testing.T) {
	pair, other := servertest.Start(t, 2), servertest.Start(t, 1)
	withoutReport := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer withoutReport.Close()
	health := "health --timeout 1m --endpoints " + strings.Join(pair.Endpoints(), ",") + ","
	poll.Within(t, poll.Limit, func() error {
		_, own := holdfast(t, strings.Fields(health+withoutReport.URL)...)
		_, others := holdfast(t, "health", "--endpoints", other.Addr(0))
		return errors.Join(own, others)
	})
	expectRun(t, health+other.Addr(0), cli.ExitUnavailable, "don't form one cluster", other.Addr(0)+": cluster ")
	expectRun(t, health+other.Addr(0)+" --live", 0)
}
