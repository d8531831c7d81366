package e2e

import (
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// user is a scenario's environment: a cluster that it shares with other scenarios, a client of all members, and its own
// key prefix.
type user struct {
	*testing.T
	cluster *proc.Cluster
	client  *clientv3.Client
	prefix  string
}

func (u *user) key(s string) string { return u.prefix + s }

var scenarios = []struct {
	name string
	run  func(*user)
}{
	{"put get delete", putGetDelete},
	{"range options", rangeOptions},
	{"old revisions", oldRevisions},
	{"put options", putOptions},
	{"errors are etcd's", clientErrors},
	{"every member serves", everyMemberServes},
	{"txn compare", txnCompare},
	{"txn is atomic", txnAtomic},
	{"txn nested", txnNested},
	{"counter by compare and swap", casCounter},
	{"watch now", watchNow},
	{"watch past", watchPast},
	{"watch filters and prev_kv", watchFilters},
	{"watch future", watchFuture},
	{"watch progress", watchProgress},
	{"many watchers", manyWatchers},
	{"lease revoke", leaseRevokeDeletesKeys},
	{"lease expiry", leaseExpiry},
	{"lease keep-alive", leaseKeepAlive},
	{"lease errors", leaseErrors},
	{"session", sessionKeepsLease},
	{"mutex", mutexExcludes},
	{"election", electionHandsOver},
	{"stm", stmTransfers},
	{"members and status", membersAndStatus},
	{"hash is equal", hashIsEqual},
}

func TestScenariosOnOneMember(t *testing.T)    { runScenarios(t, 1) }
func TestScenariosOnThreeMembers(t *testing.T) { runScenarios(t, 3) }

// runScenarios runs all scenarios at the same time on one cluster. Afterwards it runs the one that compacts, since that
// removes the history that others read.
func runScenarios(t *testing.T, members int) {
	t.Parallel()
	cluster := startCluster(t, members)
	t.Run("together", func(t *testing.T) {
		for i, s := range scenarios {
			t.Run(s.name, func(t *testing.T) {
				t.Parallel()
				s.run(newUser(t, cluster, i))
			})
		}
	})
	t.Run("compaction", func(t *testing.T) { compaction(newUser(t, cluster, len(scenarios))) })
	if err := cluster.Stop(poll.Limit); err != nil {
		t.Error(err)
	}
}

func newUser(t *testing.T, cluster *proc.Cluster, i int) *user {
	return &user{T: t, cluster: cluster, client: connect(t, cluster.Endpoints()...), prefix: fmt.Sprintf("s%02d/", i)}
}
