package changeset

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The wait must not slow down the releases that have the fix, according to etcd's changelog.
func TestReleasesWithEarlyProgress(t *testing.T) {
	for version, want := range map[string]bool{
		"3.4.0": true, "3.4.24": true, "3.4.25": false, "3.5.0-rc.1": true, "3.5.7": true, "3.5.8": false, "3.5.37": false,
		"3.6.0": false, "3.7.5": false, "": false,
	} {
		if got := reportsProgressEarly(version); got != want {
			t.Errorf("%q: got %v, want %v", version, got, want)
		}
	}
}

func TestReleasesThatLoseEarlyRequests(t *testing.T) {
	for version, want := range map[string]bool{
		"3.4.24": false, "3.4.25": true, "3.4.30": true, "3.4.31": false, "3.5.7": false, "3.5.8": true, "3.5.12": true, "3.5.13": false,
		"3.6.10": false, "": false,
	} {
		if got := losesEarlyRequests(version); got != want {
			t.Errorf("%q: got %v, want %v", version, got, want)
		}
	}
}

// etcd 3.4.23 replays old events every 100 ms, and its progress responses can overtake those events. The queries
// follow each other directly, so they begin just after a replay, when a progress response is most likely to come first.
func TestHistoryWithEarlyProgress(t *testing.T) {
	t.Parallel()
	f := connect(t, clientv3.Config{Endpoints: []string{proc.StartDebianEtcd(t)}})
	f.put("kept", "a")
	f.put("deleted", "b")
	f.put("kept", "c")
	f.del("deleted")
	f.put("other", "d")
	for range 2 {
		f.wantHistory("kept", 0, 0, "4=c 2=a")
		f.awaitHistory("deleted", "5=deleted 3=b")
	}
	f.wantHistory("never", 0, 0, "")
	must(f.Client.Compact(t.Context(), 3))
	f.wantHistory("kept", 0, 0, "4=c 2=a compacted@3")
	f.awaitHistory("deleted", "5=deleted 3=b compacted@3")
}

// awaitHistory repeats a query only if its incomplete result came after the whole pause. That is the documented limit,
// which a stall of the machine can reach.
func (f fixture) awaitHistory(key, want string) {
	f.t.Helper()
	poll.Until(f.t, "the history "+want, func() bool {
		began := time.Now()
		got := f.history(key, 0, 0)
		if got != want && time.Since(began) < EarlyProgressPause {
			f.t.Fatalf("history of %q: got %q, want %q", key, got, want)
		}
		return got == want
	})
}
