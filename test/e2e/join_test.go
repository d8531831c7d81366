package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestMemberThatCannotJoinEnds starts members that the cluster can't take, beside a healthy cluster: of Holdfast, and
// of etcd where it ends them as well. The member ends with the reason, and the others' logs name it.
func TestMemberThatCannotJoinEnds(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		start  func(j *joiner) *proc.Member
		reason string // in the member's log, and in the others'
		code   int    // Holdfast's
		etcd   bool
	}{
		{"not in the list of members", (*joiner).startUnlisted, "member count is unequal", 78, true},
		{"disk lost", func(j *joiner) *proc.Member { return j.startEmpty() }, "has already been bootstrapped", 78, true},
		{"disk lost, and told to join", func(j *joiner) *proc.Member { return j.startEmpty("--initial-cluster-state=existing") },
			"has already been bootstrapped", 78, false},
		{"another token", func(j *joiner) *proc.Member { return j.startEmpty("--initial-cluster-token=other") }, "--initial-cluster-token=other give", 78, false},
		{"disk lost while the others were down", (*joiner).startEmptyFirst, "is registered with a different disk", 65, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			j := &joiner{t, startCluster(t, 3), []string{"--rejoin=never"}}
			catchUp(t, j.cluster.Members...) // each member knows that the others have started
			m := tt.start(j)
			if code := j.exitCode(m); code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
			j.expectLine(m, tt.reason)
			j.expectLine(j.cluster.Members[0], tt.reason)
			if _, err := connect(t, j.cluster.Members[0].ClientURL).Put(patient(t), "k", "v"); err != nil {
				t.Errorf("the others: %v", err)
			}
		})
		if tt.etcd {
			t.Run(tt.name+", etcd", func(t *testing.T) {
				t.Parallel()
				j := &joiner{t, startBinary(t, etcdBinary, 3), nil}
				catchUp(t, j.cluster.Members...)
				m := tt.start(j)
				if code := j.exitCode(m); code == 0 {
					t.Error("exit code 0")
				}
				j.expectLine(m, tt.reason)
			})
		}
	}
}

// TestMemberWaitsForOthers: a member whose cluster is down says what it waits for, and serves when the others are back.
func TestMemberWaitsForOthers(t *testing.T) {
	t.Parallel()
	j := &joiner{t, startCluster(t, 3), nil}
	killAfterSync(t, j.cluster, j.cluster.Members[2])
	first := j.cluster.Members[0]
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	j.expectLine(first, "waiting for the other members: none can be reached")
	j.cluster.StartAllForTest(t)
}

// TestMemberRejoinsByItself empties a member's disk. Nobody types anything, and it is a voter again: also if it was
// started while nobody could tell it that it had been there before.
func TestMemberRejoinsByItself(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*joiner) *proc.Member{
		"the others run":      func(j *joiner) *proc.Member { return j.startEmpty() },
		"the others are down": (*joiner).startEmptyFirst,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := &joiner{t, startCluster(t, 3), nil}
			if _, err := connect(t, j.cluster.Members[0].ClientURL).Put(patient(t), "k", "before"); err != nil {
				t.Fatal(err)
			}
			m := start(j)
			j.expectLine(m, "this member has recovered and is participating again")
			if err := j.cluster.Members[0].Kill(); err != nil {
				t.Fatal(err)
			}
			got, err := connect(t, m.ClientURL).Get(patient(t), "k")
			if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "before" {
				t.Errorf("with one other member: %v, %v", got, err)
			}
		})
	}
}

// joiner starts members that may not be able to join a cluster.
type joiner struct {
	*testing.T
	cluster *proc.Cluster
	args    []string
}

func (j *joiner) start(m *proc.Member, args ...string) *proc.Member {
	j.Helper()
	if err := m.Start(append(args, j.args...)...); err != nil {
		j.Fatal(err)
	}
	return m
}

func (j *joiner) startUnlisted() *proc.Member {
	return j.start(must(j.cluster.Join())(j))
}

// startEmpty starts the last member without its data.
func (j *joiner) startEmpty(args ...string) *proc.Member {
	m := j.cluster.Members[2]
	if m.Running() {
		if err := m.Kill(); err != nil {
			j.Fatal(err)
		}
	}
	if err := os.RemoveAll(m.DataDir); err != nil {
		j.Fatal(err)
	}
	return j.start(m, args...)
}

// startEmptyFirst does so while the others are down, and can't say anything.
func (j *joiner) startEmptyFirst() *proc.Member {
	killAfterSync(j.T, j.cluster, j.cluster.Members[2])
	m := j.startEmpty()
	j.expectLine(m, "peer is unreachable")
	for _, other := range j.cluster.Members[:2] {
		j.start(other)
	}
	return m
}

func (j *joiner) exitCode(m *proc.Member) int {
	j.Helper()
	select {
	case <-m.Exited():
	case <-time.After(poll.Limit):
		j.Fatalf("%s still runs", m.Name)
	}
	return m.ExitCode()
}

// expectLine waits until a member has logged these words since its last start.
func (j *joiner) expectLine(m *proc.Member, words string) {
	j.Helper()
	poll.Until(j, fmt.Sprintf("%q in the log of %s", words, m.Name), func() bool {
		return strings.Contains(string(must(m.Log())(j)), words)
	})
}
