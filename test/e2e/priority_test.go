package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// neverCampaigns has the flags of a member that becomes the leader only by a transfer, even on a busy machine.
var neverCampaigns = []string{"--election-timeout=50000", "--initial-election-tick-advance=false"}

func restartGracefully(t *testing.T, m *proc.Member, args ...string) {
	t.Helper()
	if err := m.Stop(poll.Limit); err != nil {
		t.Fatal(err)
	}
	if err := m.Restart(patient(t), args...); err != nil {
		t.Fatal(err)
	}
}

func TestLeadershipReturnsToPreferredMember(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--heartbeat-interval=30", "--election-timeout=300")
	preferred := c.Members[2]
	// If the preferred member won an election after a pause of the leader, no transfer would follow.
	restartGracefully(t, preferred, append(neverCampaigns, "--leader-priority=1")...)
	id := memberID(t, preferred)
	poll.Until(t, "a change of leader for priority", func() bool {
		return slices.ContainsFunc(c.Members[:2], func(m *proc.Member) bool {
			return strings.Contains(string(must(m.Log())(t)), fmt.Sprintf(`"to":"%x","reason":"priority"`, id))
		})
	})
}

// Among equals, the voter with the lowest ID would succeed a leader that stops.
func TestMemberWithLongTimeoutSucceedsLast(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	distant := c.Members[0]
	for _, m := range c.Members {
		if memberID(t, m) < memberID(t, distant) {
			distant = m
		}
	}
	restartGracefully(t, distant, "--election-timeout=10000")
	for range 2 {
		catchUp(t, c.Members...)
		former := leaderOf(t, c)
		restartGracefully(t, former)
		if leaderOf(t, c) == distant {
			t.Fatalf("%s has succeeded %s", distant.Name, former.Name)
		}
	}
}
