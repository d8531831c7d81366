package compat

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// A leader of release 0.5 can't read unsynced messages. A current member that can't persist that leader's term must
// send its clients away, and must restart after a power loss without being fenced.
func TestHungDiskUnderReleasedLeader(t *testing.T) {
	t.Parallel()
	cluster := proc.StartForTest(t, proc.Options{Binary: releasedBinary(t, "302dcab5"), Members: 3, Env: []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}})
	current, control := cluster.Members[0], filepath.Join(t.TempDir(), "disk")
	current.SetExtra("--test-disk=powerloss,control=" + control)
	restartWith(t, current, serverBinary)
	client := connect(t, current.ClientURL, "", "")
	eventually(t, func(ctx context.Context) error { _, err := client.Put(ctx, "k", "before"); return err })

	must(t, os.WriteFile(control, []byte("stall"), 0o600))
	for _, released := range cluster.Members[1:] { // one of them leads, so a new term begins
		restartWith(t, released, releasedBinary(t, "302dcab5"))
	}
	poll.Until(t, "a rejection without effect", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), settle)
		defer cancel()
		_, err := client.Put(ctx, "k", "during")
		return err != nil && strings.Contains(err.Error(), "had no effect")
	})

	must(t, current.Kill())
	must(t, os.Remove(control))
	start(t, current)
	eventually(t, func(ctx context.Context) error { _, err := client.Put(ctx, "k", "after"); return err })
	wantNothingSetAside(t, current)
	for _, released := range cluster.Members[1:] {
		log, err := released.Log()
		must(t, err)
		if strings.Contains(string(log), "reserved byte") {
			t.Errorf("%s has received an unsynced message, which it can't read", released.Name)
		}
	}
}
