package guarantees

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/api"
)

// methods returns every method that a member serves, by its full name.
var methods = sync.OnceValue(func() map[string]grpc.MethodInfo {
	server, all := grpc.NewServer(), map[string]grpc.MethodInfo{}
	api.Register(server, nil)
	for service, info := range server.GetServiceInfo() {
		for _, m := range info.Methods {
			all["/"+service+"/"+m.Name] = m
		}
	}
	return all
})

func TestEveryMethodHasARow(t *testing.T) {
	rows := table(&scene{})
	for method := range methods() {
		if !slices.ContainsFunc(rows, func(r row) bool { return r.method == method }) {
			t.Errorf("%s has no row: add a row to the table, and run make reference", method)
		}
	}
	for _, r := range rows {
		if _, ok := methods()[r.method]; !ok {
			t.Errorf("%s has a row, but is not served", r.method)
		}
	}
}

func (r row) name() string {
	return strings.TrimSpace("`" + path.Base(r.method) + "` " + r.variant)
}

func (r row) needsQuorum() bool { return r.data == quorum || r.permission == quorum }

// trial is one user's call of one row.
type trial struct {
	row
	user          string
	admin         *trial // root's call of the same row; nil if the row has onlyBy
	before, after string // the answers of an up-to-date member, before and after the change
}

// waits reports whether a member that lacks the change must consult a quorum.
func (c *trial) waits() bool {
	return c.needsQuorum() || c.before == denied && c.permission != memberAlone
}

// permits reports whether the row permits an answer from a member that lacked the change, and has consulted a quorum.
func (c *trial) permits(answer string) bool {
	switch {
	case answer == c.after:
		return true
	case c.data == member:
		return answer == c.admin.before || answer == c.admin.after
	case c.permission == member:
		return answer == c.admin.after
	}
	return false
}

func newTrials(rows []row) (trials []*trial) {
	for _, r := range rows {
		if r.onlyBy != nil {
			for _, user := range r.onlyBy {
				trials = append(trials, &trial{row: r, user: user})
			}
			continue
		}
		admin := &trial{row: r, user: root}
		admin.admin = admin
		trials = append(trials, admin)
		for _, user := range users[1:] {
			trials = append(trials, &trial{row: r, user: user, admin: admin})
		}
	}
	return trials
}

// inParallel calls f for all trials, and waits for the calls.
func inParallel(trials []*trial, f func(*trial)) {
	var calls sync.WaitGroup
	for _, c := range trials {
		calls.Go(func() { f(c) })
	}
	calls.Wait()
}

func TestRows(t *testing.T) {
	s := newScene(t)
	rows := table(s)
	trials := newTrials(rows)
	follower := (s.cluster.Leader() + 1) % 3
	s.recordBefore(follower, trials)
	s.cluster.Partition(follower)
	leader := s.cluster.Leader()
	s.change(leader)
	s.recordAfter(leader, trials)
	s.checkLagging(follower, trials)
	if !t.Failed() { // a wrongly accepted call may have spoiled the scene
		s.checkCutOff(s.cluster.Leader(), rows)
	}
}

func (s *scene) recordBefore(at int, trials []*trial) {
	s.do(at, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: key}) // the member catches up
	inParallel(trials, func(c *trial) {
		if c.onlyBy == nil {
			c.before = s.ask(at, c.user, c.row)
		}
	})
}

// recordAfter also checks that the change shows in the answers, because a stale answer would otherwise pass.
func (s *scene) recordAfter(at int, trials []*trial) {
	inParallel(trials, func(c *trial) { c.after = s.ask(at, c.user, c.row) })
	for _, c := range trials {
		if c.user == root && c.read != nil && c.before != served && c.after == c.before { // a member's status can be a few milliseconds old
			poll.Until(s.t, "a new answer to "+c.name(), func() bool {
				c.after = s.ask(at, root, c.row)
				return c.after != c.before
			})
		}
		switch {
		case c.before == unanswered || c.after == unanswered,
			c.user == root && (c.before == denied || c.after == denied),
			c.user == deleted && (c.after == denied) != (c.permission != none):
			s.t.Errorf("%s by %s at an up-to-date member: %q before the change, and %q after it", c.name(), c.user, c.before, c.after)
		}
	}
}

// checkLagging sends all calls to a member that lacks the change. It reconnects that member once the calls that need no
// quorum have returned.
func (s *scene) checkLagging(at int, trials []*trial) {
	var reconnected atomic.Bool
	var waiting sync.WaitGroup
	for _, c := range trials {
		if !c.waits() {
			continue
		}
		waiting.Go(func() {
			answer := s.ask(at, c.user, c.row)
			if !reconnected.Load() {
				s.t.Errorf("%s by %s at a lagging member: %q without a quorum", c.name(), c.user, answer)
			} else if !c.permits(answer) {
				s.t.Errorf("%s by %s at a lagging member: %q, but the majority answers %q", c.name(), c.user, answer, c.after)
			}
		})
	}
	inParallel(slices.DeleteFunc(slices.Clone(trials), (*trial).waits), func(c *trial) {
		if answer := s.ask(at, c.user, c.row); answer != c.before {
			s.t.Errorf("%s by %s at a lagging member: %q, but the row promises the old answer %q", c.name(), c.user, answer, c.before)
		}
	})
	reconnected.Store(true)
	s.cluster.Heal()
	waiting.Wait()
}

// checkCutOff sends all calls to a leader that has just lost its peers, and may still believe that it leads.
func (s *scene) checkCutOff(at int, rows []row) {
	s.cluster.Partition(at)
	ctx, cancel := context.WithCancel(s.t.Context())
	var calls sync.WaitGroup
	for _, r := range rows {
		calls.Go(func() {
			if !r.needsQuorum() {
				if answer := s.ask(at, root, r); answer == unanswered || answer == denied {
					s.t.Errorf("%s at a member that is cut off: %s, but the row needs no quorum", r.name(), answer)
				}
			} else if answer := s.try(ctx, at, root, r); answer != unanswered {
				s.t.Errorf("%s at a member that is cut off: %q without a quorum", r.name(), answer)
			}
		})
	}
	// Some calls wait without a limit, so they end when a put has timed out.
	s.try(ctx, at, root, row{method: pb.KV_Put_FullMethodName, probe: sends(&pb.PutRequest{Key: key})})
	cancel()
	calls.Wait()
}
