package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
)

// position is a point in the old cluster's log. A confirmation covers the entries up to Index.
type position struct {
	Term   uint64            `json:"term"`
	Index  uint64            `json:"index"`
	Leader uint64            `json:"leader_id,string"`
	Names  map[uint64]string `json:"member_names"`
}

// position returns a point that precedes all later reads.
func (c *cluster) position() (position, error) {
	m := c.members[0]
	status, err := ask(m, func(ctx context.Context) (*clientv3.StatusResponse, error) { return m.Status(ctx, m.endpoint) })
	if err != nil {
		return position{}, err
	}
	p := position{Term: status.RaftTerm, Index: status.RaftAppliedIndex, Leader: status.Leader, Names: map[uint64]string{}}
	for _, m := range c.members {
		p.Names[m.id] = m.name
	}
	return p, nil
}

// lastLeader returns the leader of the last term in a member's log, or 0 if that leader is unknown.
func (p position) lastLeader(tail datadir.Tail) uint64 {
	switch {
	case uint64(tail.Last.Term) == p.Term && p.Leader != 0:
		return p.Leader
	case tail.Last.Term == tail.Hard.Term: // a leader has voted for itself
		return uint64(tail.Hard.Vote)
	}
	return 0
}

func (p position) name(id uint64) string { return cmp.Or(p.Names[id], "another member") }

// stoppedChoice is the operator's choice of evidence that the old cluster hasn't changed since the confirmation.
const stoppedChoice = "--old-data-dir with the stopped leader's data directory or a copy, or --users-unchanged if you know that nobody has changed users, roles or passwords since confirm"

// checkStopped refuses an old cluster whose last leader has logged a change since the confirmation. A follower's log
// may lack an acknowledged change.
func (s *finishStep) checkStopped() error {
	j := s.journal
	tail, err := s.readTail()
	if err != nil {
		return fmt.Errorf("%s's data directory can't be checked: %w; check --old-data-dir, and pass the member's --wal-dir, if any, as --old-wal-dir", j.From, err)
	}
	at := j.ConfirmedUpTo
	switch leader := at.lastLeader(tail); {
	case strconv.FormatUint(tail.Cluster, 16) != j.OldCluster.ID || uint64(tail.Last.Index) < at.Index:
		return fmt.Errorf("%s doesn't hold the old cluster's log up to the confirmation: pass the directory of %s, or a copy that was made after that member had stopped", s.old.Data, at.name(at.Leader))
	case tail.Changed:
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%s has logged a request to change users or roles, or to disarm the fence, since the confirmation, and %s lacks the result: "+
			"stop %[2]s, start %[1]s again, and repeat `%[3]s`; if %[1]s has refused that request, or you will repeat the request after this step, pass --users-unchanged instead of --old-data-dir", j.From, j.to(), s.command("prepare")))
	case leader != tail.Member:
		return fmt.Errorf("%s may lack the last changes, because the last leader was %s: pass that member's directory", s.old.Data, at.name(leader))
	}
	return nil
}

func (s *finishStep) readTail() (datadir.Tail, error) {
	j := s.journal
	if j.From == etcd {
		return datadir.At(disk.ReadOnly{}, s.old.Data, s.old.Log).ReadEtcdTail(j.ConfirmedUpTo.Index)
	}
	found, err := offline.ReadWhole(s.old)
	if err != nil {
		return datadir.Tail{}, err
	}
	view := found.View()
	same := view.Revision() == j.New.Revision && view.Auth().Revision() == j.New.AuthRevision && view.Auth().Enabled() == j.New.AuthEnabled
	fenced := slices.Contains(view.Alarms(), state.Alarm{Kind: state.AlarmCorrupt})
	return datadir.Tail{Member: uint64(found.Member), Cluster: found.Cluster, Last: found.Last, Hard: found.Log.HardState, Changed: !same || !fenced}, nil
}
