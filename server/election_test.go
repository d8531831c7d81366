package server

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// Members elect a leader with and without pre-votes. Without
// --initial-election-tick-advance, none campaigns before a whole election timeout.
func TestElectionFlags(t *testing.T) {
	t.Parallel()
	for _, preVote := range []bool{true, false} {
		var log syncBuffer
		began := time.Now()
		newCluster(t, 3, func(c *Config) {
			c.PreVote, c.ElectionTickAdvance, c.ElectionMS = preVote, false, 1500
			c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		})
		if took := time.Since(began); took < 1500*time.Millisecond {
			t.Errorf("pre-vote %t: ready after %v", preVote, took)
		}
		if strings.Count(log.String(), "raft: became candidate") == 0 || (strings.Count(log.String(), "raft: became pre-candidate") > 0) != preVote {
			t.Errorf("pre-vote %t: %d pre-candidates, %d candidates", preVote,
				strings.Count(log.String(), "raft: became pre-candidate"), strings.Count(log.String(), "raft: became candidate"))
		}
	}
}

// Timeouts below etcd's minimum are raised, and the log says so. The timeout
// for snapshots is never shorter than the others.
func TestShortRaftTimeoutsAreRaised(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ read, write, wantRead, wantWrite, snapshot time.Duration }{
		{0, time.Second, 5 * time.Second, 5 * time.Second, 30 * time.Second},
		{6 * time.Second, 5 * time.Second, 6 * time.Second, 5 * time.Second, 30 * time.Second},
		{time.Minute, 7 * time.Second, time.Minute, 7 * time.Second, time.Minute},
	} {
		var log syncBuffer
		c := newCluster(t, 1, func(c *Config) {
			c.RaftReadTimeout, c.RaftWriteTimeout = tt.read, tt.write
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		got := c.members[0].settings
		if got.RaftReadTimeout != tt.wantRead || got.RaftWriteTimeout != tt.wantWrite || got.SnapshotTimeout() != tt.snapshot {
			t.Errorf("%v and %v become %v and %v, of snapshots %v", tt.read, tt.write, got.RaftReadTimeout, got.RaftWriteTimeout, got.SnapshotTimeout())
		}
		for name, raised := range map[string]bool{"read": tt.read < tt.wantRead, "write": tt.write < tt.wantWrite} {
			if logged := strings.Count(log.String(), "raft-"+name+"-timeout increased to minimum value: 5s") == 1; logged != raised {
				t.Errorf("%v and %v: the log says that the %s timeout is raised: %t", tt.read, tt.write, name, logged)
			}
		}
	}
}
