package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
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

func TestHealthWarnsOfSeveralClusters(t *testing.T) {
	pair, other := servertest.Start(t, 2), servertest.Start(t, 1)
	withoutReport := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer withoutReport.Close()
	for third, warns := range map[string]bool{other.Addr(0): true, withoutReport.URL: false} {
		var stdout, stderr strings.Builder
		cmd := newHealth()
		cmd.SetOut(&stdout)
		cmd.SetErr(&stderr)
		cmd.SetArgs([]string{"--live", "--timeout", "1m", "--endpoints", strings.Join(append(pair.Endpoints(), third), ",")})
		err := cmd.Execute()
		if err != nil || stdout.Len() > 0 || warns != (stderr.Len() > 0) || warns && !strings.Contains(stderr.String(), third+": cluster ") {
			t.Errorf("with %s: %v\n%s%s", third, err, &stdout, &stderr)
		}
	}
}
