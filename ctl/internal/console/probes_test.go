package console

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/diagnose"
	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

// TestProbesAreOmitted has the console and another client cause the same error, and read a key each.
func TestProbesAreOmitted(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	put(t, client, "a", "1")
	ok(t)(client.Compact(t.Context(), put(t, client, "a", "2")))
	wantFailure(t, s, "get", fields{"key": "a", "revision": 1}, kindRevision, "compacted")
	if _, err := client.Get(t.Context(), "theirs", clientv3.WithRev(1)); err == nil {
		t.Fatal("revision 1 is readable")
	}
	var polls sync.WaitGroup
	done := make(chan struct{})
	polls.Go(func() {
		for {
			respond(s, pageRequest("revision", nil))
			_, _ = client.Get(t.Context(), "theirs") // the report shows the outcome
			select {
			case <-done:
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
	})
	a := ask[diagnose.Activity](t, s, "top", fields{"by": "client"})
	close(done)
	polls.Wait()
	if len(a.Failed) != 1 || a.Failed[0].Text != "theirs" || len(a.Keys) != 1 || a.Keys[0].Text != "theirs" {
		t.Errorf("failed requests: %+v\nbusy keys: %+v", a.Failed, a.Keys)
	}
	if !strings.Contains(fmt.Sprint(a.Clients), userAgent) {
		t.Errorf("the console is not among the clients: %+v", a.Clients)
	}
}

func TestTroubleOfTheConsoleIsShown(t *testing.T) {
	own := diagnosis.Identity{Library: userAgent + " grpc-go/1"}
	top := diagnosis.Top{
		Keys:   []diagnosis.BusyKey{{Client: own, Requests: 5000}},
		Failed: []diagnosis.Request{{Client: own, Error: "etcdserver: request timed out"}},
	}
	omitProbes(&top)
	if len(top.Keys) != 1 || len(top.Failed) != 1 {
		t.Errorf("%+v", top)
	}
}

// TestOpeningCausesNoFailure reads the report of "holdfast top", which omits nothing.
func TestOpeningCausesNoFailure(t *testing.T) {
	endpoint, _ := startMember(t)
	s := startConsole(t, false, endpoint)
	ask[any](t, s, "revision", nil)
	a, err := s.cluster.members().Top(t.Context(), &diagnosis.TopRequest{Interval: 100 * time.Millisecond, By: "client", Limit: 10})
	must(t, err)
	if len(a.Failed) > 0 {
		t.Errorf("%+v", a.Failed)
	}
}

func TestSpaceAndClusterShowOneSize(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	ok(t)(client.Grant(t.Context(), 3600))
	put(t, client, "a", "1")
	type size struct {
		Used int64 `json:"used_bytes"`
	}
	space, cluster := ask[size](t, s, "du", nil), ask[struct{ Members []size }](t, s, "cluster", nil)
	if space.Used == 0 || cluster.Members[0] != space {
		t.Errorf("Space shows %v, and Cluster %v", space, cluster)
	}
}
