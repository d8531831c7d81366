package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// quorumFault leaves a cluster with one running member whose disk is intact. No quorum can
// readmit the damaged members, so they must repair their disks from that member.
type quorumFault struct {
	Name  string
	where where // selects how much data the cluster gets first
	// harm returns the members that have to restore the service.
	harm func(context.Context, *series) ([]*proc.Member, error)
	// setAside is the number of members that must have kept damaged snapshots.
	setAside int
}

var quorumFaults = []quorumFault{
	{"a bit flipped in every snapshot of two members", snapshot, damageSnapshots, 2},
	{"a bit flipped in a former leader's uncommitted entry, another member is down", last, damageUncommitted, 0},
}

func (f quorumFault) trial(s *server) result {
	return result{Server: s.Name, Where: noQuorum, Fault: f.Name, Killed: true}
}

func (f quorumFault) run(ctx context.Context, server *server, dir string, report func(result)) (err error) {
	s := &series{server: server, where: f.where, killed: true}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.prepare(ctx, dir); err != nil {
		return err
	}
	limit, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	running, err := f.harm(limit, s)
	if err != nil {
		return err
	}
	r, manager := f.trial(server), serviceManager{starts: map[*proc.Member]int{}}
	r.Acknowledged = s.keys.next
	for _, members := range [][]*proc.Member{running, s.cluster.Members} {
		err = manager.keep(ctx, recoveryTime, func() bool {
			r.Missing, r.Complete = s.keys.lost(ctx, members)
			return r.Missing == 0 && r.Complete == len(members)
		}, members...)
		if err != nil || r.Missing > 0 {
			break
		}
	}
	report(r)
	kept, _ := filepath.Glob(filepath.Join(dir, "*", "data", "set-aside", "1", "snap")) // the pattern is valid
	if r.good() && len(kept) != f.setAside {
		err = errors.Join(err, fmt.Errorf("%d members have set snapshots aside, want %d", len(kept), f.setAside))
	}
	return errors.Join(err, ctx.Err())
}

func damageSnapshots(_ context.Context, s *series) ([]*proc.Member, error) {
	if err := s.cluster.KillAll(); err != nil {
		return nil, err
	}
	for _, m := range s.others { // only these two have the last acknowledged keys
		files, err := snapshots(m.DataDir)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			info, err := os.Stat(file)
			if err == nil {
				err = flip(file, info.Size()/2, 0)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return s.cluster.Members, nil
}

// damageUncommitted lets the leader append an entry alone, and the followers continue without it.
func damageUncommitted(ctx context.Context, s *series) ([]*proc.Member, error) {
	const key = "uncommitted"
	leader, follower := s.others[0], s.others[1]
	if moved, err := leads(ctx, follower); err != nil {
		return nil, err
	} else if moved {
		leader, follower = follower, leader
	}
	c, err := connect(leader)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := follower.Kill(); err != nil {
		return nil, err
	}
	attempt, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := c.Put(attempt, key, value(0)); err == nil {
		return nil, errors.New("a put was acknowledged without a quorum")
	}
	if err := errors.Join(leader.Kill(), follower.Start(), s.victim.Restart(ctx), follower.WaitReady(ctx), s.victim.Kill()); err != nil {
		return nil, err
	}
	place, err := s.server.locate(leader.DataDir, key)
	if err != nil {
		return nil, err
	}
	return []*proc.Member{leader, follower}, flip(place.file, place.value, 0)
}
