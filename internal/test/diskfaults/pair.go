package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// pair is a cluster with two disks at fault. One member has a bad sector where the newer half of the keys begins, another
// has the older half only. These two start first: together they are a majority, and neither has what was acknowledged. Then
// the third comes, whose disk is sound.
type pair struct {
	server *server
	// restored: the second member's disk was exchanged for an older copy; else it was down while the others wrote.
	restored bool
}

const (
	halfKeys = 275
	// alone is how long the two members have to do harm before the third comes.
	alone = 5 * time.Second
)

func (p *pair) name() string {
	if p.restored {
		return "a sector zeroed on one member, an older copy of its disk on another"
	}
	return "a sector zeroed on one member, another was down for half of the writes"
}

func (p *pair) trial() result {
	return result{Server: p.server.Name, Where: twoDisks, Fault: p.name(), Killed: true}
}

func (p *pair) run(ctx context.Context, dir string, report func(result)) (err error) {
	s := series{server: p.server, where: last}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := p.prepare(ctx, &s, dir); err != nil {
		return err
	}
	sound, damaged, behind := s.others[0], s.others[1], s.victim
	place, err := p.server.locate(damaged.DataDir, keyName(halfKeys))
	if err != nil {
		return err
	}
	if err := zero(place.file, place.value/sectorBytes*sectorBytes, sectorBytes); err != nil {
		return err
	}
	manager := serviceManager{starts: map[*proc.Member]int{}}
	if err := manager.keep(ctx, alone, func() bool { return false }, damaged, behind); err != nil {
		return err
	}
	r := p.trial()
	r.Acknowledged = s.keys.next
	err = manager.keep(ctx, recoveryTime, func() bool {
		r.Missing, r.Complete = s.keys.lost(ctx, s.cluster.Members)
		return r.good()
	}, sound, damaged, behind)
	report(r)
	return errors.Join(err, ctx.Err())
}

// prepare writes all keys, leaves one follower behind and ends all members.
func (p *pair) prepare(ctx context.Context, s *series, dir string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if s.cluster, err = proc.Start(ctx, proc.Options{Binary: p.server.binary, Members: 3, Dir: dir}); err != nil {
		return err
	}
	if err := s.chooseVictim(ctx); err != nil {
		return err
	}
	if err := s.keys.write(ctx, s.cluster.Members, halfKeys); err != nil {
		return err
	}
	if err := s.victim.Stop(patience); err != nil {
		return err
	}
	copied := filepath.Join(dir, "copy")
	if p.restored {
		if err := errors.Join(os.CopyFS(copied, os.DirFS(s.victim.DataDir)), s.victim.Restart(ctx)); err != nil {
			return err
		}
	}
	if err := s.keys.write(ctx, s.others, halfKeys); err != nil {
		return err
	}
	time.Sleep(idle)
	if err := s.cluster.KillAll(); err != nil || !p.restored {
		return err
	}
	return errors.Join(s.victim.Wipe(), os.CopyFS(s.victim.DataDir, os.DirFS(copied)))
}

// serviceManager starts members that aren't running, each as often as systemd does by default.
type serviceManager struct{ starts map[*proc.Member]int }

// keep keeps the members running until done, at most for so long.
func (s serviceManager) keep(ctx context.Context, atMost time.Duration, done func() bool, members ...*proc.Member) error {
	for end := time.Now().Add(atMost); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		for _, m := range members {
			if m.Running() || s.starts[m] == 5 {
				continue
			}
			s.starts[m]++
			if err := m.Start(); err != nil {
				return err
			}
		}
		if done() {
			return nil
		}
	}
	return nil
}
