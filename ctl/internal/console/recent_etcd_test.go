package console

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// startDebianEtcd starts etcd 3.4.23, whose progress responses can overtake events; see changeset.Progress.
func startDebianEtcd(t *testing.T) (string, *clientv3.Client) {
	endpoint := proc.StartDebianEtcd(t)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return endpoint, client
}

func TestRecentWithEarlyProgress(t *testing.T) {
	endpoint, client := startDebianEtcd(t)
	put(t, client, "a", "1")
	s := startConsole(t, true, endpoint)
	for range 5 {
		poll.Until(t, "the change", func() bool {
			began := time.Now()
			found := len(ask[recentChanges](t, s, "recent", nil).Changes) == 1
			if !found && time.Since(began) < changeset.EarlyProgressPause { // only a stall of the machine may hide the change
				t.Fatal("the replay ended before the pause, without the change")
			}
			return found
		})
	}
}

// A replay of two ranges can end only with a progress response. New events must not postpone the pause before that end.
func TestReplayEndsDuringWrites(t *testing.T) {
	_, client := startDebianEtcd(t)
	until := put(t, client, "a", "1")
	r := (&session{Client: client, timeout: poll.Limit}).newReplay(spans{{"a", "b"}, {"c", "d"}}, until)
	ended := make(chan error, 1)
	go func() {
		_, err := r.watch(t.Context(), until)
		ended <- err
	}()
	for {
		select {
		case err := <-ended:
			must(t, err)
			return
		case <-time.After(changeset.ProgressEvery):
			put(t, client, "a", "later")
		}
	}
}
