package console

import (
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	holdfast "github.com/holdfast-db/holdfast/server"
)

func TestAttributionOfExpiry(t *testing.T) {
	endpoint, client := startMember(t)
	lease, err := client.Grant(t.Context(), 1)
	must(t, err)
	ok(t)(client.Put(t.Context(), "brief", "1", clientv3.WithLease(lease.ID)))
	poll.Until(t, "the expiry", func() bool { return stored(t, client, "brief") == "(absent)" })
	s := startConsole(t, true, endpoint)
	row := ask[recentChanges](t, s, "recent", nil).Changes[0].By
	event := ask[keyHistory](t, s, "history", fields{"key": "brief"}).Events[0].By
	if row == nil || event == nil || *row != *event || row.Expired != leaseText(int64(lease.ID)) {
		t.Errorf("the row has %+v and the history %+v, want the lease %x", row, event, lease.ID)
	}
}

// A restricted user gets the attribution of a current value, also after a compaction, and of an earlier value.
func TestAttributionOfValues(t *testing.T) {
	endpoint, client := startMember(t, func(c *holdfast.Config) { c.BcryptCost = 4 })
	put(t, client, "app/a", "1")
	compacted := put(t, client, "secret/a", "1")
	ok(t)(client.Compact(t.Context(), compacted))
	restrictAlice(t, client)
	s := startConsole(t, false, endpoint, "--user", "alice:secret")
	want := func(revision int64, user string) {
		t.Helper()
		q := fields{"key": "app/a", "revision": revision}
		got, listed := ask[record](t, s, "get", q).By, ask[listing](t, s, "glance", q).Entries[0].By
		if got == nil || listed == nil || *got != *listed || got.Time == "" || got.User != user {
			t.Errorf("at revision %d, the key has %+v and its row %+v, want the user %q", revision, got, listed, user)
		}
	}
	want(0, "")
	ask[saved](t, s, "save", fields{"key": "app/a", "seen": 2, "value": valueOf([]byte("2"))})
	want(0, "alice")
	want(compacted, "")
}

func TestPoints(t *testing.T) {
	endpoint, client := startMember(t)
	put(t, client, "a", "1")
	latest := put(t, client, "a", "2")
	ok(t)(client.Compact(t.Context(), latest))
	s := startConsole(t, true, endpoint)
	for point, want := range map[string]moment{"041": {41, 41, false, ""}, "0s ago": {latest, latest, false, ""}, "1h ago": {latest, latest, true, ""}} {
		got := ask[moment](t, s, "point", fields{"prefix": true, "point": point})
		got.Time = ""
		if got != want {
			t.Errorf("%s is %+v, want %+v", point, got, want)
		}
	}
	for point, text := range map[string]string{
		"2026-03-01 15:30:00": "neither a revision nor a time", "9007199254740992": "neither a revision nor a time",
		time.Now().Add(time.Hour).Format(time.RFC3339): "in the future",
	} {
		wantFailure(t, s, "point", fields{"prefix": true, "point": point}, kindInvalid, text)
	}
}

func TestNoAttributionsFromEtcd(t *testing.T) {
	endpoint, client := startDebianEtcd(t)
	put(t, client, "a", "1")
	s := startConsole(t, true, endpoint)
	for _, operation := range []string{"revision", "get", "glance", "history", "recent"} {
		body := respond(s, pageRequest(operation, fields{"key": "a"})).Body.String()
		if strings.Contains(body, `"by"`) || strings.Contains(body, `"timed":true`) || strings.Contains(body, `"failure"`) {
			t.Errorf("%s: %s", operation, body)
		}
	}
	wantFailure(t, s, "point", fields{"prefix": true, "point": "1m ago"}, kindUnsupported, "Enter a revision")
}
